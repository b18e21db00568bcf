"""Serves MTA-STS policies (RFC 8461) over HTTP, behind a reverse proxy that terminates TLS."""

import asyncio
import logging
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path

from rrdns.config.files.reading import read_bytes
from rrdns.config.lists.domains import MAX_REPORTED
from rrdns.features.audit.model import AUDIT
from rrdns.features.mta_sts.model import HOST, PATH, POLICIES, MtaSts
from rrdns.model.default_profile import default_profile
from rrdns.model.names import Name, from_text
from rrdns.model.rrtypes import MX
from rrdns.model.settings import Config
from rrdns.process.threads import run_in_thread
from rrdns.web.backend import Site
from rrdns.web.replies import Response, text_reply
from rrdns.web.routes import Request, Routes

_log = logging.getLogger("rrdns.audit")

ASK_PATH = "/api/v1/mta-sts/ask"
_PATIENCE_SECONDS = 5.0


class _Policies:
    """Finds the MTA-STS policy for a domain that is served here or listed in `audit.file`.

    While that file is unreadable or its disk hangs, its last contents are used.
    """

    def __init__(self, config: Callable[[], Config]) -> None:
        self._config = config
        self._stamp: object = None
        self._listed: Mapping[Name, str | None] = {}
        self._reading: asyncio.Future[None] | None = None

    async def find(self, host: str) -> MtaSts | None:
        config = self._config()
        try:
            name = from_text(host.lower())
        except ValueError:
            return None
        domain = name.removeprefix(HOST)
        policies = POLICIES.of(config)
        if domain == name or not policies:
            return None
        if (profile := config.profile_of(domain)) is not None:
            policy = policies.get(profile.name)
            return policy if policy is not None and _names_an_mx(policy, config, domain) else None
        if AUDIT.of(config).domains_file is None:
            return None
        if self._reading is None or self._reading.done():
            self._reading = asyncio.ensure_future(run_in_thread(self._read, config))
        await asyncio.wait([self._reading], timeout=_PATIENCE_SECONDS)
        # A domain that is listed without a profile gets the default profile.
        named = self._listed.get(domain, "") or default_profile(config.profiles) or ""
        return policies.get(named) if domain in self._listed else None

    def _read(self, config: Config) -> None:
        """Read the list of customers if it has changed."""
        from rrdns.features.audit.input_files import read_domains

        file = Path(AUDIT.of(config).domains_file or "")
        with suppress(OSError):
            about = file.stat()
            stamp = file, about.st_ino, about.st_size, about.st_mtime_ns, tuple(config.profiles)
            if stamp != self._stamp:
                self._listed, problems = read_domains(read_bytes(file), str(file), config.profiles)
                self._stamp = stamp
                for problem in problems[:MAX_REPORTED]:
                    _log.warning("event=audit_file %s", problem)


def _names_an_mx(policy: MtaSts, config: Config, domain: Name) -> bool:
    """Return whether the policy allows an MX host that is returned for a filtered domain."""
    zone = config.zones.get(domain)
    if zone is None:
        return True
    mx = zone.contents.rrsets.get(b"", {}).get(MX)
    return mx is not None and any(rdata[2:].lower() in policy.exchanges for rdata in mx.rdatas)


def add_routes(routes: Routes, site: Site) -> None:
    """Add two routes: one serves the policy for the Host header, one says whether it exists."""
    policies = _Policies(lambda: site.backend.view().config)

    async def policy(request: Request) -> Response:
        host = request.headers.get("host", "").partition(":")[0]
        mta_sts = await policies.find(host)
        if mta_sts is None:
            # Echo the host name, so that the operator sees if a reverse proxy replaced the Host
            # header.
            return text_reply(f"there is no policy for the name {host!a}\n", status=404)
        return text_reply(mta_sts.policy)

    async def ask(request: Request) -> Response:
        is_ours = await policies.find(request.parameter("domain") or "") is not None
        return text_reply("yes\n") if is_ours else text_reply("no\n", status=404)

    routes["GET", PATH] = policy
    routes.public.add(PATH)
    routes["GET", ASK_PATH] = ask
