"""The command that sends a test message on each notification channel."""

from rrdns.features.alerts import COMPONENT
from rrdns.web.backend import Site
from rrdns.web.replies import Response, json_reply
from rrdns.web.routes import Request, Routes


def add_routes(routes: Routes, site: Site) -> None:
    """Add `/api/v1/alerts/test` to the control socket."""

    async def send_test(_: Request) -> Response:
        alerts = site.backend.features.get(COMPONENT)
        return json_reply({"hooks": {} if alerts is None else dict(await alerts.test())})

    if site.is_control:
        routes["POST", "/api/v1/alerts/test"] = send_test
