"""Deterministic replay of real validators' traces: the same inputs must give the same effects.

All traces of a chain are replayed together. Each message is delivered after it was sent; otherwise
steps follow clock order. The simulator's invariant checker observes the replay, so the real run is
held to the same properties as every simulated one.
"""

import hashlib
import re
from bisect import bisect_right
from collections import Counter, deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from mmap import ACCESS_READ, mmap
from pathlib import Path

from gridpact.consensus.engines import protocol_of
from gridpact.consensus.protocol import Origin
from gridpact.consensus.raft import RaftReplica, first_start
from gridpact.consensus.state_machine import (
    Decide,
    Effect,
    Event,
    Persist,
    Persisted,
    Received,
    Replica,
    Restore,
    Send,
    Signer,
    TimerFired,
    Verifier,
)
from gridpact.consensus.trace import (
    TRACE,
    UNNAMED_RELEASE,
    End,
    Step,
    digest,
    read_release,
    read_trace,
    replica_of,
)
from gridpact.core.errors import InputError, Problem
from gridpact.core.version import __version__
from gridpact.lab.simulator.host import Host, Violation
from gridpact.lab.simulator.raft_invariants import RaftChecker

Make = Callable[[Origin, Signer, Verifier], Replica]
_NAME = re.compile(rf"{TRACE}(?:-([0-9]+))?")


@dataclass(slots=True)
class TraceResult:
    """The result of replaying one trace."""

    where: str
    name: str = ""
    """Name of the trace's replica."""
    events: int = 0
    decisions: int = 0
    height: int = 0
    """Height of the last decision."""
    state: bytes = b""
    """Final state hash, from `ConsensusProtocol.state_hash`."""
    ending: str = "not closed"
    """`closed`, `not closed`, or the exception that the last step raised."""
    difference: str = ""
    """First divergence from the recording and its location; empty if there is none."""
    release: str = __version__
    """Version of gridpact that recorded the trace."""

    @property
    def is_faulty(self) -> bool:
        """Whether it differs although this release recorded it. Others may have behaved so."""
        return bool(self.difference) and self.release == __version__


@dataclass(slots=True)
class Replay:
    """The result of replaying all traces of a chain."""

    traces: list[TraceResult] = field(default_factory=list)
    decided: dict[int, bytes] = field(default_factory=dict)
    """Hash of the decided payload by height."""
    violation: str = ""
    """The first violated property; empty if there is none."""
    unwatched: str = ""
    """Reason why only decisions were compared; empty if all properties were checked."""

    @property
    def is_good(self) -> bool:
        """Whether every trace of this release matched, and no property was violated."""
        return not self.violation and not any(played.is_faulty for played in self.traces)


def trace_files(path: Path) -> list[Path]:
    """Return a trace, or the traces in the folder of a validator or a network.

    Raises:
        InputError: there is none.
    """
    if path.is_file():
        return [path]
    matches = [
        (file.parent, int(name[1] or 0), file)
        for file in (*path.glob(f"{TRACE}*"), *path.glob(f"*/{TRACE}*"))
        if (name := _NAME.fullmatch(file.name)) and file.is_file()
    ]
    if not matches:
        text = "contains no trace; validators write one when node.json has `trace: true`"
        raise InputError([Problem(str(path), text)])
    return [file for _, _, file in sorted(matches)]


def replay(files: Iterable[Path], make: Make = replica_of) -> Replay:
    """Replay the traces of one chain together.

    Args:
        files: trace files; those of one validator must be in the order written.
        make: replica factory.

    Raises:
        InputError: a file is not a trace, is damaged, or belongs to another chain.
    """
    return _Stage([_Trace(file, make) for file in files]).play()


class _Trace:
    """A trace and the replica that replays it; also acts as that replica's signer and verifier."""

    def __init__(self, file: Path, make: Make) -> None:
        data = _bytes_of(file)
        self.played = TraceResult(str(file), release=read_release(data, str(file)))
        self.origin, self._frames = read_trace(data, str(file))
        self.replica = make(self.origin, self, self)
        self.played.name = self.origin.name
        self._signatures: Iterator[bytes] = iter(())
        self._verdicts: Iterator[bool] = iter(())
        self._unrecorded_verdict = False
        """Result of a verification for which the step has no recorded one left."""
        self.head = self._next()
        """The next step."""
        self._first_ms = self.head.now_ms if self.head else 0

    def sign(self, data: bytes) -> bytes:
        """Return the next recorded signature."""
        return next(self._signatures, b"")

    def verify(self, sender: str, data: bytes, signature: bytes) -> bool:
        """Return the next recorded verification result."""
        return next(self._verdicts, self._unrecorded_verdict)

    def verify_key(self, key: bytes, data: bytes, signature: bytes) -> bool:
        """Return the next recorded verification result."""
        return next(self._verdicts, self._unrecorded_verdict)

    def play(self, step: Step) -> list[Effect] | None:
        """Replay a step and return its effects, or None if it was unfinished or diverged."""
        played, replica = self.played, self.replica
        played.events += 1
        self._signatures, self._verdicts = iter(step.signatures), iter(step.verdicts)
        # Since keys can rotate, a replica verifies buffered frames and newcomers' checkpoints a
        # second time. Earlier releases recorded only the first result, which was positive.
        self._unrecorded_verdict = played.release == UNNAMED_RELEASE and all(step.verdicts)
        effects: list[Effect] = []
        raised = ""
        try:
            if step.event is None:
                effects = replica.start(step.now_ms)
            else:
                effects = replica.step(step.event, step.now_ms)
        except Exception as error:  # noqa: BLE001 - whatever it is, it is what the step did
            raised = f"{type(error).__name__}: {error}"
        difference = "" if step.digests is None else _difference(effects, raised, step.digests)
        if step.digests is None:
            played.ending = raised or "its host could not finish the last step"
        elif difference:
            at_ms = step.now_ms - self._first_ms
            played.difference = (
                f"event {played.events}, {_describe_event(step.event)}, "
                f"{at_ms} ms after the first: {difference}"
            )
        self.head = self._next()
        return None if difference or step.digests is None else effects

    def _next(self) -> Step | None:
        """Read the next step, or compare the final states at the end of the trace."""
        played = self.played
        frame = None if played.difference else next(self._frames, None)
        if isinstance(frame, Step):
            return frame
        played.state = protocol_of(self.origin.kind).state_hash(self.replica)
        if isinstance(frame, End):
            played.ending = "closed"
            if frame.state != played.state:
                played.difference = f"at the end: the recorded state is {frame.state.hex()}"
        return None


class _Actor:
    """One validator's successive traces and its simulated host."""

    def __init__(self, name: str, index: int) -> None:
        self.host = Host(name, index, 0)
        self.traces: deque[_Trace] = deque()

    @property
    def head(self) -> Step | None:
        """Return this validator's next recorded step, or None if all its traces are exhausted."""
        while self.traces and self.traces[0].head is None:
            self.traces.popleft()
            self.host.alive = False
        return self.traces[0].head if self.traces else None


class _Stage:
    """Interleaves the traces of all validators."""

    def __init__(self, traces: Sequence[_Trace]) -> None:
        self._replay = Replay([trace.played for trace in traces])
        self._actors: dict[str, _Actor] = {}
        self._sent: Counter[tuple[str, str, bytes]] = Counter()
        """Messages in flight, as (sender, receiver, frame)."""
        for trace in traces:
            name = trace.origin.name
            if trace.origin.chain != traces[0].origin.chain:
                text = (
                    f"belongs to a different chain than {traces[0].played.where}; replay them "
                    "separately"
                )
                raise InputError([Problem(trace.played.where, text)])
            actor = self._actors.setdefault(name, _Actor(name, len(self._actors)))
            actor.traces.append(trace)
        self._checker: _ReplayChecker | None = None
        self._replay.unwatched = self._missing()
        if not self._replay.unwatched:
            self._checker = _ReplayChecker(
                {name: [actor.host] for name, actor in self._actors.items()}
            )

    def _missing(self) -> str:
        """Return why some properties cannot be checked, or an empty string if all can."""
        for actor in self._actors.values():
            origin = actor.traces[0].origin
            absent = set(origin.contacts) - set(self._actors)
            if absent:
                return f"no trace of {', '.join(sorted(absent))}"
            if not isinstance(actor.traces[0].replica, RaftReplica):
                return f"for {origin.kind}, only decisions are compared"
            if origin.stored != first_start(origin.stored.snapshot.configuration):
                return f"the first trace of {origin.name} does not begin with an empty log"
        return ""

    def play(self) -> Replay:
        """Replay all traces to their end."""
        while actor := self._next():
            trace = actor.traces[0]
            if trace.head is not None:
                self._step(actor.host, trace, trace.head)
        return self._replay

    def _next(self) -> _Actor | None:
        """Return the validator with the earliest step that does not need an unsent message."""
        waiting = [
            (step.now_ms, name, step.event)
            for name, actor in self._actors.items()
            if (step := actor.head) is not None
        ]
        ready = [entry for entry in waiting if self._is_deliverable(entry[1], entry[2])]
        if waiting and not ready:
            _, name, event = min(waiting, key=_step_order)
            self._stop_checking(
                f"{name} was given {_describe_event(event)}, which no trace has sent"
            )
        first = min(ready or waiting, key=_step_order, default=None)
        return None if first is None else self._actors[first[1]]

    def _is_deliverable(self, name: str, event: Event | None) -> bool:
        """Return False only if the event is a message that a traced peer has yet to send."""
        if not isinstance(event, Received) or event.peer not in self._actors:
            return True
        return (event.peer, name, event.data) in self._sent

    def _step(self, host: Host, trace: _Trace, step: Step) -> None:
        """Replay a step as a host would: effects after a `Persist` wait until it is durable."""
        event = step.event
        if host.replica is not trace.replica:
            host.replica, host.alive = trace.replica, True
            host.count = host.height = 0
            host.effects.clear()
            self._notify_checker(_ReplayChecker.on_start, host)
        if isinstance(event, Received):
            key = (event.peer, host.name, event.data)
            left = self._sent.pop(key, 0) - 1
            if left > 0:
                self._sent[key] = left
        elif isinstance(event, Persisted) and host.effects:
            host.effects.popleft()
            self._notify_checker(_ReplayChecker.on_sync, host)
        effects = trace.play(step)
        if effects is None:
            if trace.played.difference:
                self._stop_checking(f"{host.name} deviates from its trace")
            return
        self._notify_checker(_ReplayChecker.on_step, host)
        for effect in effects:
            if isinstance(effect, Persist):
                self._notify_checker(_ReplayChecker.on_write, host, effect)
        host.effects.extend(effects)
        while host.effects and not isinstance(host.effects[0], Persist):
            self._do(host, trace.played, host.effects.popleft())

    def _do(self, host: Host, played: TraceResult, effect: Effect) -> None:
        if isinstance(effect, Send):
            self._sent[host.name, effect.peer, effect.data] += 1
        elif isinstance(effect, Decide):
            played.decisions, played.height = played.decisions + 1, effect.height
            payload = hashlib.sha256(effect.payload).digest()
            if self._replay.decided.setdefault(effect.height, payload) != payload:
                self._record_violation(
                    f"{host.name} decides a different block than the others at height "
                    f"{effect.height}"
                )
            self._notify_checker(_ReplayChecker.on_decide, host, effect)
        elif isinstance(effect, Restore):
            self._notify_checker(_ReplayChecker.on_restore, host, effect)

    # Invariant checking

    def _notify_checker(self, hook: Callable[..., None], *arguments: object) -> None:
        """Call a hook of the checker, unless checking has stopped."""
        if self._checker is not None:
            try:
                hook(self._checker, *arguments)
            except Violation as violation:
                self._record_violation(str(violation))

    def _record_violation(self, words: str) -> None:
        self._replay.violation = self._replay.violation or words
        self._stop_checking("checking stops at the first violation")

    def _stop_checking(self, why: str) -> None:
        self._checker = None
        self._replay.unwatched = self._replay.unwatched or why


class _ReplayChecker(RaftChecker):
    """Checker for real validators: snapshots are ledger heights, and blocks may repeat."""

    def on_decide(self, host: Host, effect: Decide) -> None:
        """Check a decision, allowing a skipped block to be committed again."""
        self.places.clear()
        super().on_decide(host, effect)

    def on_restore(self, host: Host, effect: Restore) -> None:
        """Move the host to the snapshot's height."""
        host.count = bisect_right(self.heights, effect.height)
        host.height = effect.height


def _step_order(waiting: tuple[int, str, Event | None]) -> tuple[int, str]:
    return waiting[:2]


def _bytes_of(file: Path) -> memoryview:
    """Map a file into memory."""
    try:
        with file.open("rb") as opened:
            return memoryview(mmap(opened.fileno(), 0, access=ACCESS_READ))
    except OSError as error:
        raise InputError([Problem(str(file), f"cannot be read: {error.strerror}")]) from error
    except ValueError:  # An empty file cannot be mapped.
        return memoryview(b"")


def _difference(effects: Sequence[Effect], raised: str, recorded: Sequence[bytes]) -> str:
    """Describe the first effect that is not the recorded one; empty when there is none."""
    if raised:
        return f"raises {raised}"
    for position, (effect, known) in enumerate(zip(effects, recorded, strict=False), 1):
        if digest(effect) != known:
            actual = _describe_effect(effect)
            return f"effect {position} of {len(recorded)} differs; replay gives {actual}"
    if len(effects) > len(recorded):
        more = _describe_effect(effects[len(recorded)])
        return (
            f"has {len(effects)} effects, but the trace has {len(recorded)}; "
            f"the first extra one is {more}"
        )
    if len(effects) < len(recorded):
        return f"has {len(effects)} effects, but the trace has {len(recorded)}"
    return ""


def _describe_event(event: Event | None) -> str:
    match event:
        case None:
            return "the start"
        case Received(peer, data):
            return f"{len(data)} bytes from {peer}"
        case TimerFired(timer):
            return f"the timer {timer}"
        case _:
            return f"a {type(event).__name__}"


def _describe_effect(effect: Effect) -> str:
    match effect:
        case Send(peer, data):
            return f"a Send of {len(data)} bytes to {peer}"
        case Persist(records):
            return f"a Persist of {len(records)} records"
        case Decide(height):
            return f"a Decide at {height}"
        case _:
            return f"a {type(effect).__name__}"
