"""The command that publishes the records of a challenge."""

from rrdns.config.scalars import duration
from rrdns.features.acme import COMPONENT
from rrdns.features.acme.model import LONGEST_SECONDS
from rrdns.model.errors import RrdnsError
from rrdns.web.backend import Site
from rrdns.web.domains import read_object
from rrdns.web.overrides import read_seconds
from rrdns.web.replies import Response, error_reply, json_reply
from rrdns.web.routes import Request, Routes

_read_short = duration(1, LONGEST_SECONDS)


def add_routes(routes: Routes, site: Site) -> None:
    """Add `/api/v1/acme/HOST` to the control socket."""

    async def set_texts(request: Request) -> Response:
        try:
            body = read_object(await request.read(), ("texts", "for"))
            texts, seconds = body.get("texts"), read_seconds(body.get("for", "10m"), _read_short)
            if not isinstance(texts, list) or not all(isinstance(text, str) for text in texts):
                raise ValueError('`texts` must be a list of strings, as in {"texts": ["..."]}')
            acme = await site.backend.features.require(COMPONENT)
            outcome = await acme.set_texts(request.parts["host"], texts, seconds)
        except (ValueError, RrdnsError) as error:
            return error_reply(400, error)
        return json_reply({"ok": True, **outcome})

    if site.is_control:
        routes["PUT", "/api/v1/acme/{host}"] = set_texts
