"""The network thread, which runs the replica, its log and the peer connections.

Blocks are executed on the application's event loop. The two loops communicate by scheduling calls
on each other and never block on each other. Calls to the application's loop are batched into one
wake-up, because the loop's wake-up pipe is small and a signal is lost when it is full.
"""

import asyncio
import contextlib
import threading
from collections import Counter, deque
from collections.abc import Callable, Collection, Coroutine
from concurrent.futures import Future
from functools import partial
from typing import TYPE_CHECKING, Any

from gridpact.consensus.state_machine import Event
from gridpact.node.guard.report import SigningReport
from gridpact.node.p2p import Counts
from gridpact.node.p2p.status import StatusExchange
from gridpact.node.replica.host import Host, ReplicaOutput

if TYPE_CHECKING:
    from gridpact.node.replica.guard import ReplicaGuard

AT_ONCE = 16
"""Calls that the application's loop runs before it yields; each may execute a block."""
BACKLOG_BYTES_MAX = 16 * 2**20
"""Size of one peer's messages that may wait for the application's loop; more are dropped."""
MESSAGE_COST_BYTES = 2**10
"""Minimum size that a message counts in the backlog, to cover the overhead of queueing it."""
StartedHost = tuple[
    Host, Callable[[str, int, bytes], object], Callable[[], Coroutine[Any, Any, None]]
]
"""(started host, function that sends to a peer on a channel, function that shuts down)"""


class NetworkThread:
    """Runs a host in its own thread; must be used from a single event loop."""

    def __init__(
        self,
        make: Callable[[NetworkThread], Coroutine[Any, Any, StartedHost]],
        emit: Callable[[ReplicaOutput], None],
        received: Callable[[str, int, bytes], None],
        failed: Callable[[Exception], None],
    ) -> None:
        """Prepare the thread, which runs only after `start`.

        The three callbacks run on the loop that called `start`.

        Args:
            make: builds the host inside the thread, given this object for its callbacks.
            emit: receives the replica's outputs.
            received: receives peer messages outside the consensus protocol.
            failed: receives the error that stopped the thread.
        """
        self._make, self._tell_to = make, emit
        self._received_to, self._failed_to = received, failed
        self.links: Counts | None = None
        """Counters of the peer connections, once they are set up."""
        self.statuses = StatusExchange(lambda: 0)
        """Replaced before `start` by the exchange that reports the ledger's height."""
        self.must_ask = False
        """Set before `start`: whether the replica waits for its peers' answers before it signs."""
        self.guard: ReplicaGuard | None = None
        """The signing guard, once it is set up."""
        self.voters: Collection[str] = ()
        """The voters according to the ledger, which is behind the replica while it catches up."""
        self._queued: Counter[str] = Counter()
        self._handled: Counter[str] = Counter()
        """Bytes of each peer's messages. Each thread writes only one of the two counters."""
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._run, name="network", daemon=True)
        self._home: _CallQueue | None = None
        self._host: Host | None = None
        self._send: Callable[[str, int, bytes], object] = lambda _peer, _channel, _data: None
        self._end = asyncio.Event()
        self._started: Future[None] = Future()

    @property
    def suspected(self) -> int:
        """Number of peer messages that violated the protocol."""
        return 0 if self._host is None else self._host.suspected

    @property
    def late(self) -> int:
        """Number of messages that exceeded the protocol's delay bound."""
        return 0 if self._host is None else self._host.late

    def report_signing(self) -> SigningReport:
        """Return the state of the signing guard."""
        return SigningReport() if self.guard is None else self.guard.report()

    # Called from the application's loop

    def forget_blocks(self) -> None:
        """Schedule the removal of all transactions from the signing guard."""
        if self.guard is not None:
            self._call_thread(self.guard.service.forget_blocks)

    async def start(self) -> None:
        """Start the thread and return once the listener and the replica are running.

        Raises:
            Exception: any error that prevented the start.
        """
        self._home = _CallQueue(asyncio.get_running_loop())
        # cancelling the caller must not cancel the start
        self._started.set_running_or_notify_cancel()
        self._thread.start()
        await asyncio.wrap_future(self._started)

    async def close(self) -> None:
        """Stop the thread and wait for it; from now on only failures are delivered."""
        if self._home is None:
            self._loop.close()
        else:
            self._home.end()
            self._call_thread(self._end.set)
            await asyncio.to_thread(self._thread.join)

    def feed(self, event: Event) -> None:
        """Schedule an event for the replica; it is ignored once the thread has ended."""
        self._call_thread(self._feed, event)

    def wake(self) -> None:
        """Tell the host that there is work, so that it notices a dead leader."""
        self._call_thread(self._wake)

    def send(self, peer: str, channel: int, data: bytes) -> None:
        """Schedule a frame for a peer, without a delivery guarantee."""
        self._call_thread(lambda: self._send(peer, channel, data))

    def schedule(self, call: Callable[[], object]) -> None:
        """Run a function in the thread, in order with events and frames."""
        self._call_thread(call)

    def note_voters(self, voters: Collection[str]) -> None:
        """Set `voters` in the thread, after the changes of peers that were scheduled before."""
        self._call_thread(setattr, self, "voters", voters)

    async def ask(self, question: Callable[[Host], bool]) -> bool:
        """Run a function on the host, in its thread. An exception in it stops the thread."""
        answer: Future[bool] = Future()
        answer.set_running_or_notify_cancel()  # cancelling the caller must not invalidate it
        self._call_thread(lambda: answer.set_result(bool(self._host and question(self._host))))
        return await asyncio.wrap_future(answer)

    def _call_thread(self, call: Callable[..., object], *arguments: object) -> None:
        # The thread may close its loop at any moment; the cause is reported through `failed`.
        with contextlib.suppress(RuntimeError):
            self._loop.call_soon_threadsafe(call, *arguments)

    # Called from the network thread

    def emit(self, output: ReplicaOutput) -> None:
        """Pass an output of the replica to the application's loop."""
        self._call_home(self._tell_to, output)

    def receive(self, peer: str, channel: int, data: bytes) -> None:
        """Queue a non-consensus message for the application; drop it if the backlog is full."""
        if self._queued[peer] - self._handled[peer] < BACKLOG_BYTES_MAX:
            self._queued[peer] += max(len(data), MESSAGE_COST_BYTES)
            self._call_home(self._handle, peer, channel, data)

    def report_failure(self, error: Exception) -> None:
        """Report a fatal error to the application's loop and stop the thread."""
        self._call_failed(error)
        self._end.set()

    def _handle(self, peer: str, channel: int, data: bytes) -> None:
        self._handled[peer] += max(len(data), MESSAGE_COST_BYTES)
        self._received_to(peer, channel, data)

    def _call_home(self, call: Callable[..., object], *arguments: object) -> None:
        if self._home is not None:
            self._home.put(partial(call, *arguments))

    def _call_failed(self, error: Exception) -> None:
        if self._home is not None:
            self._home.put(partial(self._failed_to, error), always=True)

    def _wake(self) -> None:
        if self._host is not None:
            self._host.wake()

    def _feed(self, event: Event) -> None:
        if self._host is not None:
            self._host.feed(event)

    def _run(self) -> None:
        try:
            with asyncio.Runner(loop_factory=lambda: self._loop) as runner:
                runner.run(self._live())
        except Exception as error:  # noqa: BLE001 - passed to the thread's owner
            self._call_failed(error)

    async def _live(self) -> None:
        self._loop.set_exception_handler(self._on_loop_error)
        try:
            host, self._send, close = await self._make(self)
        except Exception as error:  # noqa: BLE001 - raised by `start`
            self._started.set_exception(error)
            return
        self._host = host
        self._started.set_result(None)
        try:
            await self._end.wait()
        finally:
            self._host = None
            host.stop()
            await close()

    def _on_loop_error(self, loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        """Stop on an exception in a callback: a disk failure, a signer failure or a bug."""
        error = context.get("exception")
        if isinstance(error, Exception):
            self.report_failure(error)
        else:
            loop.default_exception_handler(context)


class _CallQueue:
    """A FIFO queue of calls that another thread schedules on an event loop."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._calls: deque[Callable[[], object]] = deque()
        self._lock = threading.Lock()
        self._woken = self._ended = False
        """Whether `_take` is scheduled, and whether only calls marked `always` are accepted."""

    def put(self, call: Callable[[], object], *, always: bool = False) -> None:
        """Add a call from any thread; after `end`, only calls marked `always` are accepted."""
        with self._lock:
            if (self._ended and not always) or self._loop.is_closed():
                return
            self._calls.append(call)
            woken, self._woken = self._woken, True
            if not woken:
                self._loop.call_soon_threadsafe(self._take)

    def end(self) -> None:
        """Drop the pending calls; must be called on the loop."""
        with self._lock:
            self._ended = True
            self._calls.clear()

    def _take(self) -> None:
        try:
            for _ in range(AT_ONCE):
                with self._lock:
                    if not self._calls:
                        break
                    call = self._calls.popleft()
                call()
        finally:
            with self._lock:
                self._woken = bool(self._calls)
            if self._woken:
                self._loop.call_soon(self._take)
