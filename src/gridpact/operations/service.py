"""Runs the loop of a node's folder: on its own embedded engine, or beside its validator."""

import asyncio
import signal
import threading
import time
from collections.abc import Coroutine, Iterator, Sequence
from contextlib import AsyncExitStack, contextmanager, nullcontext, suppress
from functools import partial
from pathlib import Path
from typing import Any

from gridpact.core.errors import GridpactError
from gridpact.core.log import get_logger
from gridpact.core.model import Role
from gridpact.core.registry import MARKETS
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.keys import CLOCK
from gridpact.node.client.submission import open_embedded, runs_by_itself
from gridpact.node.duty_key import open_duty_author
from gridpact.node.engine.clock import compute_market_time_s, is_stepped
from gridpact.node.engine.embedded import EmbeddedEngine
from gridpact.node.engine.port import EnginePort
from gridpact.node.membership.layout import LEDGER
from gridpact.node.rpc import LocalApi, RemoteEngine, rpc_socket_path
from gridpact.node.rpc.server import build_status, is_listening
from gridpact.operations.agents.contract import load_agent
from gridpact.operations.clocks import MarketClock, RunningClock, SteppedClock
from gridpact.operations.duty import Assignment, OverdueWork
from gridpact.operations.duty_key_rotation import DutyRoster
from gridpact.operations.loop import Loop, Timeouts, log_failure
from gridpact.operations.overdue import read_market_time_s, read_overdue_work, save_failures
from gridpact.operations.planner import Reader, Roster
from gridpact.operations.standby import Standby
from gridpact.operations.view import LedgerView, StateView, read_ledger

REOPEN_S = 5.0
"""Pause before a ledger is opened again after a failure, such as a full disk."""
IDLE_ROUND_S = 600.0
"""Interval of idle rounds. They are only a precaution, since duties announce their next work."""

_log = get_logger(__name__)


class NodeService:
    """The duties of a folder's party, and the agents that run with them."""

    def __init__(self, folder: Path, *agents: Roster) -> None:
        self.folder, self._agents = folder, agents
        self.outage: OverdueWork | None = None
        """The failure that keeps the loop from running, which a full disk could not record."""

    def list_overdue(self) -> list[dict[str, object]]:
        """Return the overdue work as JSON objects, without the details of errors.

        The details can name files or members' settings, and `/health` needs no sign-in.
        """
        items = [] if self.outage is None else [self.outage]
        try:
            items += [item for item in read_overdue_work(self.folder) if item not in items]
        except GridpactError:
            items.append(OverdueWork("read the ledger", int(time.time()), "operator"))
        return [item._asdict() | {"what": item.what.partition(": ")[0]} for item in items]

    async def run_until(self, until_s: int | None) -> None:
        """Run the loop once, until a market time or until cancelled.

        Raises:
            InputError: the duty key does not fit the ledger.
            StoreError: the ledger is in use, or cannot be read or written.
        """
        if runs_by_itself(self.folder / LEDGER):
            await self._run_beside_validator(until_s)
        else:
            await self._run_embedded(until_s)

    async def run_forever(self) -> None:
        """Run the loop until cancelled, and start it again after a failure."""
        while True:
            # If another process runs this ledger, take over only when that one has ended.
            if runs_by_itself(self.folder / LEDGER) or not is_listening(
                rpc_socket_path(self.folder)
            ):
                try:
                    await self.run_until(None)
                except Exception as error:  # noqa: BLE001 - an unattended node keeps trying
                    self._report_outage(error)
            await asyncio.sleep(REOPEN_S)

    @contextmanager
    def in_background(self) -> Iterator[None]:
        """Run forever in a thread, so that duties never delay a validator or a web server."""
        stop = asyncio.Event()
        with asyncio.Runner(loop_factory=asyncio.new_event_loop) as runner:
            work = _run_until_set(self.run_forever(), stop)
            event_loop = runner.get_loop()
            thread = threading.Thread(
                target=event_loop.run_until_complete, args=[work], name="node"
            )
            thread.start()
            try:
                yield
            finally:
                event_loop.call_soon_threadsafe(stop.set)
                thread.join()

    def _report_outage(self, error: Exception) -> None:
        what = f"run the node: {error}"
        if self.outage is None or self.outage.what != what:
            log_failure("node", error)
            now_s = int(time.time())
            with suppress(GridpactError), read_ledger(self.folder / LEDGER) as view:
                now_s = read_market_time_s(view)
            self.outage = OverdueWork(what, now_s, "operator")
            save_failures(self.folder, [self.outage])

    async def _run_embedded(self, until_s: int | None) -> None:
        async with AsyncExitStack() as stack:
            engine = await open_embedded(self.folder / LEDGER)
            stack.push_async_callback(engine.close)
            application = engine.application
            genesis = application.genesis
            entries = application.state.entries
            parties = {key: entries[key] for key in entries.list_keys("party/")}
            author = open_duty_author(self.folder, parties)
            server = LocalApi(engine, partial(build_status, engine, author.party))
            stack.push_async_callback(server.close)
            await server.start(rpc_socket_path(self.folder))
            clock: MarketClock = RunningClock(engine.read_time_s, _get_speed(genesis))
            if is_stepped(genesis):
                clock = SteppedClock(engine.read_time_s(), engine.jump_to)
            view = StateView(genesis, application.state)
            loop = self._build_loop(engine, lambda: nullcontext(view), clock, genesis, author.party)
            await self._run_loop(loop, engine, until_s)

    async def _run_beside_validator(self, until_s: int | None) -> None:
        # This waits for the validator, which creates the ledger at its first start.
        engine = await RemoteEngine.connect([rpc_socket_path(self.folder)])
        try:
            # This read waits until a restarted replica has caught up. Before that, the duties would
            # repeat work that the others have done.
            await engine.values([CLOCK])
            # Later reads come from the store, because a read over RPC takes a round of consensus.
            read = partial(read_ledger, self.folder / LEDGER)
            with read() as view:
                genesis = view.genesis
                author = open_duty_author(self.folder, dict(view.store.read_entries(only="party")))
                is_operator = author.party in view.holders(Role.OPERATOR)
            clock = RunningClock(
                lambda: compute_market_time_s(genesis, time.time()), _get_speed(genesis)
            )
            standby = Standby(author.party, is_operator=is_operator)
            loop = self._build_loop(engine, read, clock, genesis, author.party, standby)
            await self._run_loop(loop, engine, until_s)
        finally:
            await engine.close()

    def _build_loop(
        self,
        engine: EnginePort,
        read: Reader,
        clock: MarketClock,
        genesis: Genesis,
        party: str,
        standby: Standby | None = None,
    ) -> Loop:
        duties = DutyRoster(self.folder, party)

        def list_duties(view: LedgerView) -> Sequence[Assignment]:
            if standby is not None:
                standby.follow_roles(view)
            return duties(view)

        # Agents come first, so that their orders precede a gate that closes in the same round.
        rosters = (*self._agents, list_duties)
        on_failures = partial(save_failures, self.folder)
        mechanisms = {market.mechanism for market in genesis.markets} if self._agents else set()
        # An agent that polls may depend on the time without announcing it.
        polls = any(MARKETS[name].agent and load_agent(name).polls for name in mechanisms)
        timeouts = Timeouts() if polls else Timeouts(idle_s=IDLE_ROUND_S)
        return Loop(
            engine,
            read,
            clock,
            *rosters,
            standby=standby,
            timeouts=timeouts,
            on_failures=on_failures,
        )

    async def _run_loop(
        self, loop: Loop, engine: EmbeddedEngine | RemoteEngine, until_s: int | None
    ) -> None:
        self.outage = None
        save_failures(self.folder, [])

        async def follow_blocks() -> None:
            height = 0
            while True:
                height = await engine.wait_for_block(height)
                loop.notify()

        _log.info("duties started", folder=str(self.folder))
        await _run_first(loop.run(until_s), follow_blocks())


async def run_until_signal(work: Coroutine[Any, Any, None]) -> None:
    """Run a coroutine in the main thread until it ends, or until SIGTERM or SIGINT."""
    stop = asyncio.Event()
    if threading.current_thread() is threading.main_thread():
        for number in (signal.SIGTERM, signal.SIGINT):
            asyncio.get_running_loop().add_signal_handler(number, stop.set)
    await _run_until_set(work, stop)


async def _run_until_set(work: Coroutine[Any, Any, None], stop: asyncio.Event) -> None:
    await _run_first(work, stop.wait())


async def _run_first(*coroutines: Coroutine[Any, Any, Any]) -> None:
    """Run coroutines until the first one ends, cancel the others, and raise any error."""
    tasks = [asyncio.create_task(coroutine) for coroutine in coroutines]
    try:
        await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    finally:
        for task in tasks:
            task.cancel()
        results = await asyncio.gather(*tasks, return_exceptions=True)
    for result in results:
        if isinstance(result, Exception):
            raise result


def _get_speed(genesis: Genesis) -> int:
    return 1 if genesis.rehearsal is None else genesis.rehearsal.speed
