"""Hosts of real replicas with real logs, which record their actions in order."""

import asyncio
from collections.abc import Callable
from functools import partial
from pathlib import Path

from tests.support.raft_harness import CHAIN, KeyedHash, framing, message_in
from tests.support.waiting import HANG_S

from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.protocol import Leadership, Origin
from gridpact.consensus.raft import RaftMessage
from gridpact.consensus.raft.messages import Append, AppendReply, Entry, VoteReply, VoteRequest
from gridpact.consensus.raft.protocol import RAFT
from gridpact.consensus.raft.sign_state import RaftPosition
from gridpact.consensus.trace import Step, read_trace
from gridpact.node.replica.host import Host, ReplicaOutput
from gridpact.node.replica.records import Records
from gridpact.node.replica.trace import Recorder
from gridpact.node.replica.wal import WriteAheadLog

NAMES = ("a", "b", "c")
FIRST = configuration_of(0, dict.fromkeys(NAMES, 1))
Call = tuple[str, object]
"""A recorded action and its argument."""


class RecordingLog(WriteAheadLog):
    """A write-ahead log that records its calls and can be made to fail."""

    calls: list[Call]
    error: Exception | None = None

    def append(self, records: tuple[bytes, ...]) -> None:
        if self.error is not None:
            raise self.error
        super().append(records)
        self.calls.append(("append", records))


class Station:
    """One host, whose peers are the test or other stations."""

    def __init__(self, folder: Path, name: str = "a", host_type: type[Host] = Host) -> None:
        self.name = name
        self.calls: list[Call] = []
        self.refused: Exception | None = None
        """The signer's response to all further calls."""
        self.deliver: Callable[[str, bytes], None] = lambda _peer, _data: None
        self.noted: Callable[[], None] = lambda: None
        """Called after each output of the host."""
        folder.mkdir(exist_ok=True)
        wal, records = RecordingLog.open(folder / "raft.wal", CHAIN, name)
        assert isinstance(wal, RecordingLog)
        self.wal, wal.calls = wal, self.calls
        stored, self.begun = RAFT.recover(FIRST, records)
        origin = Origin("raft", CHAIN, name, 1, list(NAMES), ord(name), stored)
        recorder = Recorder(folder, origin, KeyedHash(name), KeyedHash())
        self.replica = RAFT.replica(origin, recorder, recorder)
        shortened = partial(RAFT.shortened, FIRST)
        self.records = Records(wal, self, RAFT.promises, self.begun, shortened)
        view = RAFT.view(self.replica)
        self.host = host_type(self.replica, view, self.records, self.send, self._emit)
        self.host.recorder = self.recorder = recorder

    # Interfaces that the host uses

    def send(self, peer: str, data: bytes) -> None:
        self.calls.append(("send", (peer, message_in(data))))
        self.deliver(peer, data)

    def advance(self, log: RaftPosition) -> None:
        if self.refused is not None:
            raise self.refused
        self.calls.append(("advance", (log.term, log.voted_for, log.index)))

    def _emit(self, told: ReplicaOutput) -> None:
        self.calls.append(("tell", told))
        self.noted()

    # Test actions

    def hear(self, peer: str, message: RaftMessage) -> list[Call]:
        """Deliver a peer's message and return the host's resulting actions."""
        before = len(self.calls)
        self.host.receive(peer, framing(peer).seal(message, self.name))
        return self.calls[before:]

    def follow(self, leader: str = "b", entries: int = 0, term: int = 1) -> list[Call]:
        """Deliver a leader's first entries, all of them committed."""
        sent = [entry(index, term) for index in range(1, entries + 1)]
        return self.hear(leader, Append(term, 0, 0, sent, entries, 0))

    def told(self) -> list[object]:
        return [what for kind, what in self.calls if kind == "tell"]

    def sent(self) -> list[tuple[str, RaftMessage]]:
        return [what for kind, what in self.calls if kind == "send"]  # type: ignore[misc]

    def given(self) -> list[Step]:
        """Return the steps in the trace."""
        _, steps = read_trace(self.recorder.path.read_bytes(), self.name)
        return [step for step in steps if isinstance(step, Step)]

    def close(self) -> None:
        self.host.stop()
        self.recorder.close(self.replica)
        self.wal.close()


def leadership(term: int, leader: str, *, ready: bool) -> Leadership:
    """Return a leadership among equally weighted members."""
    return Leadership(term, leader, ready, tuple((name, 1) for name in NAMES))


def entry(index: int, term: int) -> Entry:
    return Entry(term, configuration=False, payload=b"entry %d" % index)


def find_premature_sends(begun: RaftPosition, calls: list[Call]) -> list[str]:
    """Return the messages that were sent before the log and the signer had persisted their state.

    Args:
        begun: the log's position when the host started.
        calls: all actions of the host since then.
    """
    written = advanced = begun
    violations = []
    for kind, what in calls:
        if kind == "append":
            assert isinstance(what, tuple)
            written = RAFT.promises.passed(written, what)
        elif kind == "advance":
            if what != (written.term, written.voted_for, written.index):
                violations.append(f"the signer heard {what}, the log holds {written}")
            advanced = written
        elif kind == "send":
            assert isinstance(what, tuple)
            if not _is_kept(*what, advanced):
                violations.append(f"{what} was sent with {advanced} durable")
    return violations


def _is_kept(peer: str, message: RaftMessage, durable: RaftPosition) -> bool:
    match message:
        case VoteReply(term, granted=True, trial=False):
            return (durable.term, durable.voted_for) == (term, peer)
        case AppendReply(term, accepted=True, index=index):
            return durable.term == term and durable.highest >= index
        case VoteRequest(trial=False) | Append():
            return durable.term >= message.term
    return True


class Cluster:
    """Three stations whose frames reach each other on the event loop."""

    def __init__(self, folder: Path, host_type: type[Host] = Host) -> None:
        self.stations = {name: Station(folder / name, name, host_type) for name in NAMES}
        self._folder, self._type = folder, host_type
        self._told = asyncio.Event()
        for station in self.stations.values():
            self._join(station)

    def __getitem__(self, name: str) -> Station:
        return self.stations[name]

    def _join(self, station: Station) -> None:
        loop = asyncio.get_running_loop()

        def deliver(peer: str, data: bytes) -> None:
            loop.call_soon(self._arrives, station.name, peer, data)

        station.deliver, station.noted = deliver, self._told.set

    def _arrives(self, sender: str, receiver: str, data: bytes) -> None:
        station = self.stations.get(receiver)
        if station is not None:
            station.host.receive(sender, data)

    def start(self) -> None:
        for station in self.stations.values():
            station.host.start()

    def remove(self, name: str) -> Station:
        station = self.stations.pop(name)
        station.close()
        return station

    def restart(self, name: str) -> Station:
        self.stations[name] = station = Station(self._folder / name, name, self._type)
        self._join(station)
        station.host.start()
        return station

    def close(self) -> None:
        for name in tuple(self.stations):
            self.remove(name)

    async def until(self, condition: Callable[[], bool]) -> None:
        """Wait until the hosts' outputs make a condition true."""
        async with asyncio.timeout(HANG_S):
            while not condition():
                self._told.clear()
                await self._told.wait()

    async def leader(self) -> Station:
        """Return the leader that is ready for proposals."""

        def ready() -> list[Station]:
            return [station for station in self.stations.values() if station.host._leadership.ready]

        await self.until(lambda: bool(ready()))
        return ready()[0]
