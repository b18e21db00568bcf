"""The composition root: the parts of a server, the order of their start, and what pages see of all.

A new part is a module of its own in this room, and a line in the list below.
"""

import asyncio
import contextlib
import logging
import signal
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

from rrdns.config.files.loader import Loaded
from rrdns.features.acme.service import AcmeTexts
from rrdns.features.alerts.service import Alerts
from rrdns.features.alerts.store import AlertFile
from rrdns.features.audit.service import Audits
from rrdns.features.audit.store import AuditFile
from rrdns.features.cluster.service import ClusterMember
from rrdns.features.cluster.store import SharedOverridesFile
from rrdns.features.dane.service import TlsaAges
from rrdns.features.dnssec.presigning_service import PresigningService
from rrdns.features.dnssec.rollover_service import Rollovers
from rrdns.features.dnssec.service import Signing
from rrdns.features.peers.model import OtherServer
from rrdns.features.peers.service import Others
from rrdns.features.peers.store import OthersFile
from rrdns.features.primaries import service as primaries
from rrdns.features.primaries.service import Primaries
from rrdns.features.secondaries.service import Secondaries
from rrdns.features.whole_zones.service import ZoneCache
from rrdns.model.settings import Config, Endpoint
from rrdns.model.state_files import StateFileProblem
from rrdns.prober.spawn import CheckerProcess, spawn_checker
from rrdns.process.descriptors import Capacity
from rrdns.process.memory import give_back_large_blocks
from rrdns.process.shutdown import ending_in_time
from rrdns.process.signals import acting_on_signals
from rrdns.process.systemd import SystemdNotifier
from rrdns.selection.overrides import OverrideRequest, OverrideResult
from rrdns.service import serials
from rrdns.service.accepted import AcceptedConfiguration
from rrdns.service.answers import Answers
from rrdns.service.checks import NodeChecks
from rrdns.service.conditions import TargetConditions
from rrdns.service.descriptors import Descriptors
from rrdns.service.digest import SharedDigest
from rrdns.service.domains import Domains
from rrdns.service.first_address_counts import RecentLeads
from rrdns.service.lists import DomainLists
from rrdns.service.moment import view_of
from rrdns.service.overrides import OperatorOverrides
from rrdns.service.parts import Component
from rrdns.service.privileges import Privileges
from rrdns.service.publisher import Inputs, Publisher
from rrdns.service.reloads import EVERYTHING, Reloads
from rrdns.service.serials import ZoneSerials
from rrdns.service.state_directory import StateDirectory
from rrdns.service.state_watcher import StateWatcher
from rrdns.service.web import ControlSocket, Pages
from rrdns.store.lists import ListFiles
from rrdns.store.overrides import OverrideFile
from rrdns.store.verdicts import VerdictFile
from rrdns.web.view import Reloaded, View

_log = logging.getLogger("rrdns")

# After this time a background thread gives the interpreter to a waiting query.
_SWITCH_SECONDS = 0.0005
# With a second for the last lines of the log, the process ends within five.
_STOP_SECONDS = 3.5


async def serve(
    loaded: Loaded,
    *,
    spawn: Callable[[], CheckerProcess] = spawn_checker,
    notify: bool = True,
    announce: Callable[[str], None] | None = None,
) -> None:
    """Run the server until SIGTERM or SIGINT; SIGHUP reloads.

    `announce` is called with the line that tells the addresses once answers are served. `spawn`
    returns the process that checks the nodes. Raises StartError where the server cannot start.
    """
    sys.setswitchinterval(_SWITCH_SECONDS)
    give_back_large_blocks()
    with ending_in_time(_STOP_SECONDS) as end_soon, ThreadPoolExecutor() as threads:
        # Threads that hang on a disk or a resolver would be waited for after this function.
        asyncio.get_running_loop().set_default_executor(threads)
        service = Service(loaded, SystemdNotifier() if notify else None, spawn, end_soon)
        # Keep no reference here, so that a reload can free the old configuration.
        del loaded
        async with contextlib.AsyncExitStack() as stack:
            ready_line = await service.start(stack)
            if announce is not None:
                announce(ready_line)
            await service.stopping.wait()
            _log.info("event=stopping")


class Service:
    """One running server, put together from its parts; the backend of the HTTP pages.

    `on_stop` is called in another thread at a signal that ends the server. Its other attributes are
    the parts, of which `moment.py` makes a view.
    """

    def __init__(
        self,
        loaded: Loaded,
        notifier: SystemdNotifier | None,
        spawn: Callable[[], CheckerProcess] = spawn_checker,
        on_stop: Callable[[], None] = lambda: None,
    ) -> None:
        self._on_stop = on_stop
        self.stopping = asyncio.Event()
        self.is_answering = False
        self.started_at = time.time()
        self._notifier = notifier
        self._unadopted: list[str] = []
        config, zones = primaries.resumed(loaded.config)
        config, known = serials.resumed(config)
        # The parts that it asks are made below: they need the publisher themselves.
        inputs = Inputs(
            healths=lambda: self.cluster_member.healths(),
            conditions=lambda: self.cluster_member.conditions(),
            unfit=lambda: self.checking.checks.unfit(),
            overrides=lambda: self.operator_overrides.current,
            settle=lambda config, served: zone_serials.settled(config, served),
            number=lambda snapshot, served: zone_serials.numbered(snapshot, served),
            sign=lambda config, index, snapshot: self.signing.sign(config, index, snapshot),
            signed=lambda snapshot: self.signing.signed(snapshot),
        )
        self.publisher = publisher = Publisher(config, inputs, self._adopt)
        zone_serials = ZoneSerials(publisher, known, zones.left_seconds)
        self.primaries = Primaries(publisher, zones)
        self._state_directory = state_directory = StateDirectory(publisher)
        self.domain_lists = DomainLists(loaded, publisher, lambda: state_directory.file(ListFiles))
        self.domain_lists.complete = lambda config: self.acme_texts.completed(
            zones.completed(config)
        )
        self.reloads = Reloads(
            loaded, publisher, self.domain_lists, self._tell, lambda: self.signing.troubles()
        )
        self.domains = Domains(self.domain_lists, self.reloads, publisher, self.primaries)
        self.operator_overrides = OperatorOverrides(
            publisher, lambda: state_directory.file(OverrideFile)
        )
        self.checking = NodeChecks(
            publisher, lambda: state_directory.file(VerdictFile), self.stopping, spawn
        )
        self.conditions = TargetConditions(publisher)
        self.checking.checks.observe = self.conditions.observe
        self.answers = Answers(publisher, on_progress=lambda: self._tell("WATCHDOG=1"))
        self.secondaries = Secondaries(publisher, zone_serials.note_held)
        self.answers.tell_transfers(self.secondaries.note_transfer)
        self.acme_texts = AcmeTexts(publisher, self.secondaries)
        self.answers.tell_updates(self.acme_texts.take)
        self.answers.tell_notifies(self.primaries.notice)
        self.signing = Signing(
            publisher, state_directory, lambda signed: self.presigning.usable(signed)
        )
        self.presigning = PresigningService(publisher, self.signing, state_directory)
        self.signed_zones = Rollovers(publisher, self.signing)
        self.tlsa_ages = TlsaAges(publisher, state_directory)
        self.pages = Pages(publisher, self)
        self.cluster_member = ClusterMember(
            publisher,
            self.checking,
            self.conditions,
            self.operator_overrides,
            lambda: state_directory.file(SharedOverridesFile),
        )
        self.audits = Audits(publisher, lambda: state_directory.file(AuditFile))
        self.recent_leads = RecentLeads(self.answers.traffic)
        self.others = Others(
            publisher, self.secondaries.take_over, lambda: state_directory.file(OthersFile)
        )
        self.digest = SharedDigest()
        self.alerts = Alerts(
            publisher,
            self.view,
            lambda: state_directory.file(AlertFile),
            self.cluster_member.tell,
        )
        # They start in this order, adopt a configuration in this order, and end in the reverse one.
        self._parts: tuple[Component, ...] = (
            Descriptors(publisher, self._share, self.answers.shed),
            self.answers.binding,
            self.pages,
            # All ports are bound before this part, and all files are written after it.
            Privileges(publisher, self.reloads),
            state_directory,
            self.domain_lists,
            zone_serials,
            self.operator_overrides,
            self.signing,
            self.presigning,
            self.signed_zones,
            self.tlsa_ages,
            ControlSocket(publisher, self),
            self.conditions,
            self.cluster_member,
            self.checking,
            self.domain_lists.first,
            self.answers,
            self.secondaries,
            self.acme_texts,
            self.primaries,
            self.reloads,
            AcceptedConfiguration(publisher, state_directory, self.reloads, self.domain_lists),
            ZoneCache(loaded.known.kept, publisher, state_directory, self.reloads),
            self.recent_leads,
            self.audits,
            self.others,
            self.alerts,
            StateWatcher(state_directory),
        )

    async def start(self, stack: contextlib.AsyncExitStack) -> str:
        """Start all parts; `stack` ends them.

        Returns the line that tells the listening addresses. Raises StartError.
        """
        actions = {
            signal.SIGTERM: self.stopping.set,
            signal.SIGINT: self.stopping.set,
            signal.SIGHUP: self.reloads.request,
        }
        stack.enter_context(acting_on_signals(actions, self._hear))
        if self._notifier is not None:
            stack.callback(self._notifier.close)
        for part in self._parts:
            await part.start(stack)
        stack.callback(self._tell, "STOPPING=1")
        self.is_answering = True
        binding, control = self.answers.binding, self.publisher.config.server.control
        line = (
            f"listen={','.join(str(pair.endpoint) for pair in binding.bound)}"
            f" http={self.pages.where} control={control}"
            f" executor={self.answers.executor} udp_workers={binding.udp_sockets}"
        )
        _log.info("event=ready %s", line)
        self._tell("READY=1")
        return f"ready {line}"

    def _hear(self, number: int) -> None:
        if number != signal.SIGHUP:
            self._on_stop()

    def _adopt(self, config: Config) -> None:
        self._unadopted = []
        for part in self._parts:
            try:
                part.adopt(config)
            except Exception:
                # The other parts, and the answers, follow all the same.
                _log.exception("event=adopt_failed part=%s", type(part).__name__)
                self._unadopted.append(type(part).__name__)

    def _share(self, capacity: Capacity) -> None:
        self.checking.concurrency = capacity.probes
        self.answers.set_capacity(capacity.connections)

    def _tell(self, state: str) -> None:
        if self._notifier is not None:
            self._notifier.tell(state)

    # --- for the pages ------------------------------------------------------------------------

    async def reload(self, *, accept: bool = False) -> Reloaded:
        """Load the configuration again; a refused one changes nothing.

        With `accept` it may have lost zones and domains.
        """
        done = await self.reloads.reload(EVERYTHING if accept else ())
        if accept and not done.refused:
            await self.domain_lists.accept_all()
        return done

    async def override(self, request: OverrideRequest) -> OverrideResult:
        """Carry out an operator's request; once this returns, answers follow it.

        Raises NoSuchNodeError.
        """
        done = await self.operator_overrides.override(request)
        if not done.changes:
            return done
        is_shared = self.cluster_member.cluster is not None and done.not_shared is None
        if is_shared:
            done = replace(done, warnings=(*done.warnings, *await self.cluster_member.missing()))
        return await self.others.after(done, is_shared=is_shared)

    async def compare(self, servers: Sequence[Endpoint]) -> Sequence[OtherServer]:
        """Ask other name servers what they answer: these, or those of the configuration."""
        return await self.others.compare(servers)

    async def set_texts(self, host: str, texts: list[str], seconds: float) -> list[str]:
        """Answer ACME challenges for a host; return who lacks the texts. Raises RrdnsError."""
        return await self.acme_texts.set_texts(host, texts, seconds)

    async def try_alerts(self) -> Mapping[str, str | None]:
        """Send a message about nothing to those who are told of alerts."""
        return await self.alerts.test()

    def troubles(self) -> tuple[str, ...]:
        """Describe what is stuck in the server itself. Nodes that are down do not count."""
        found = [trouble for part in self._parts for trouble in part.troubles()]
        found += [f"{name} goes by an older configuration: see the log" for name in self._unadopted]
        return (*found, *self.publisher.troubles())

    @property
    def ready(self) -> bool:
        """Whether answers are served, with the domains of all lists."""
        return self.is_answering and self.domain_lists.first.were_complete

    def state_files(self) -> tuple[StateFileProblem, ...]:
        """Return the problems with state files; any thread may call this."""
        return (*self._state_directory.problems(), *self.signing.current.unreadable_keys)

    def view(self) -> View:
        """Return a view of the present state."""
        return view_of(self)
