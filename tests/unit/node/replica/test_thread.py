"""The network thread: forwarding between the two loops, and shutdown."""

import asyncio
import threading
from collections.abc import Awaitable, Callable
from pathlib import Path

import pytest
from tests.support.waiting import HANG_S
from tests.unit.node.replica.hosts import Station, leadership

from gridpact.consensus.raft.messages import Append, VoteRequest
from gridpact.consensus.state_machine import Propose, Refused
from gridpact.core.errors import StoreError
from gridpact.node.replica.host import ReplicaOutput
from gridpact.node.replica.thread import NetworkThread, StartedHost


class Rig:
    """A thread around one host, with the callbacks received on the application's loop."""

    def __init__(self, folder: Path) -> None:
        self.told: list[ReplicaOutput] = []
        self.said: list[tuple[str, int, bytes]] = []
        self.sent: list[tuple[str, int, bytes]] = []
        self.failures: list[Exception] = []
        self.closed_in = ""
        self.error: Exception | None = None
        """Error that prevents the thread from starting."""
        self._heard = asyncio.Event()
        self._folder = folder
        self.thread = NetworkThread(self.make, self.emit, self.received, self.failed)

    async def make(self, thread: NetworkThread) -> StartedHost:
        if self.error is not None:
            raise self.error
        self.station = Station(self._folder)
        self.station.host._emit = thread.emit
        self.station.host.start()
        return self.station.host, self.send, self.close_links

    async def close_links(self) -> None:
        self.closed_in = threading.current_thread().name
        self.station.close()

    def send(self, peer: str, channel: int, data: bytes) -> None:
        self.sent.append((peer, channel, data))
        self.thread.receive(peer, channel, data)

    def emit(self, told: ReplicaOutput) -> None:
        self.told.append(told)
        self._heard.set()

    def received(self, peer: str, channel: int, data: bytes) -> None:
        self.said.append((peer, channel, data))
        self._heard.set()

    def failed(self, error: Exception) -> None:
        self.failures.append(error)
        self._heard.set()

    async def until(self, condition: Callable[[], bool]) -> None:
        async with asyncio.timeout(HANG_S):
            while not condition():
                self._heard.clear()
                await self._heard.wait()

    def hear(self, message: Append | VoteRequest) -> None:
        """Deliver a peer's message inside the thread."""
        self.thread._loop.call_soon_threadsafe(self.station.hear, "b", message)


Run = Callable[[Callable[[Rig], Awaitable[None]]], None]


@pytest.fixture
def run(tmp_path: Path) -> Run:
    """Run a test on a thread, which must have ended after `close`."""

    def run_test(work: Callable[[Rig], Awaitable[None]]) -> None:
        async def whole() -> None:
            rig = Rig(tmp_path / "a")
            try:
                await work(rig)
            finally:
                async with asyncio.timeout(HANG_S):
                    await rig.thread.close()
            assert not rig.thread._thread.is_alive()

        asyncio.run(whole())

    return run_test


def test_calls_cross_between_both_loops(run: Run) -> None:
    async def work(rig: Rig) -> None:
        await rig.thread.start()
        rig.thread.feed(Propose(7, b"block"))
        await rig.until(lambda: Refused(7, "") in rig.told)
        rig.hear(Append(1, 0, 0, [], 0, 0))
        await rig.until(lambda: leadership(1, "b", ready=False) in rig.told)
        rig.thread.send("b", 2, b"words")
        await rig.until(lambda: rig.said == [("b", 2, b"words")])
        assert rig.sent == rig.said
        await rig.thread.close()
        assert rig.closed_in == "network"
        assert rig.failures == []

    run(work)


def test_one_peer_cannot_fill_the_queue_of_a_busy_application(
    run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("gridpact.node.replica.thread.BACKLOG_BYTES_MAX", 10_000)

    async def work(rig: Rig) -> None:
        await rig.thread.start()
        for peer in "bbbbbbc":
            rig.thread.receive(peer, 2, bytes(4_000))
        await rig.until(lambda: [peer for peer, *_ in rig.said[-1:]] == ["c"])
        rig.thread.receive("b", 2, b"again")
        await rig.until(lambda: rig.said[-1][2] == b"again")
        assert "".join(peer for peer, *_ in rig.said) == "bbbcb"

    run(work)


def test_startup_error_is_raised_by_start(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.error = StoreError("the log is damaged")
        with pytest.raises(StoreError, match="damaged"):
            await rig.thread.start()
        assert (rig.told, rig.failures) == ([], [])

    run(work)


def test_a_thread_that_did_not_start_can_be_closed_at_any_moment(tmp_path: Path) -> None:
    """Its loop closes between the check and the call."""

    async def work() -> None:
        rig = Rig(tmp_path / "a")
        rig.error = StoreError("the log is damaged")
        with pytest.raises(StoreError, match="damaged"):
            await rig.thread.start()
        rig.thread._thread.join()
        still = rig.thread._thread
        still.is_alive = lambda: True  # type: ignore[method-assign]
        await rig.thread.close()

    asyncio.run(work())


@pytest.mark.parametrize("started", [True, False])
def test_calls_after_the_thread_ended_are_ignored(run: Run, started: bool) -> None:
    """The application may still make requests after the thread has ended."""

    async def work(rig: Rig) -> None:
        if started:
            await rig.thread.start()
        else:
            rig.error = StoreError("no")
            with pytest.raises(StoreError):
                await rig.thread.start()
        await rig.thread.close()
        rig.thread.feed(Propose(1, b"block"))
        rig.thread.send("b", 2, b"words")
        assert rig.said == []

    run(work)


@pytest.mark.parametrize("where", ["feed", "frame", "timer"])
def test_a_callback_that_raises_ends_the_thread(run: Run, where: str) -> None:
    async def work(rig: Rig) -> None:
        await rig.thread.start()
        rig.station.wal.error = StoreError("the disk is full")
        if where == "feed":
            rig.thread.feed(Propose(1, b"x" * 100))
            rig.hear(VoteRequest(1, 0, 0, trial=False, asked_to=True))
        elif where == "frame":
            rig.hear(Append(1, 0, 0, [], 0, 0))
        else:
            loop = rig.thread._loop

            def fails() -> None:
                raise StoreError("the disk is full")

            loop.call_soon_threadsafe(loop.call_later, 0.0, fails)
        await rig.until(lambda: bool(rig.failures))
        assert [str(error) for error in rig.failures] == ["the disk is full"]
        async with asyncio.timeout(HANG_S):
            await asyncio.to_thread(rig.thread._thread.join)
        assert rig.closed_in == "network"
        assert rig.station.sent() == []

    run(work)


def test_error_while_closing_is_reported(run: Run) -> None:
    async def work(rig: Rig) -> None:
        await rig.thread.start()

        def fails() -> None:
            raise StoreError("cannot be closed")

        rig.station.wal.close = fails  # type: ignore[method-assign]
        await rig.thread.close()
        await rig.until(lambda: bool(rig.failures))
        assert [str(error) for error in rig.failures] == ["cannot be closed"]
        type(rig.station.wal).close(rig.station.wal)

    run(work)


def test_cancelled_start_is_closed(run: Run) -> None:
    async def work(rig: Rig) -> None:
        starting = asyncio.create_task(rig.thread.start())
        await asyncio.sleep(0)
        starting.cancel()
        await asyncio.gather(starting, return_exceptions=True)

    run(work)


def test_a_thread_that_was_never_started_is_closed(run: Run) -> None:
    async def work(rig: Rig) -> None:
        assert rig.told == []

    run(work)
