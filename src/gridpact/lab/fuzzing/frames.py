"""Fuzzer for the frames that a Raft replica receives.

A replica in each role receives frames as they might come from damaged links, unknown senders, other
chains and Byzantine members. An invalid frame must produce exactly one `Suspect` with an expected
reason and leave the replica unchanged. A well-formed frame may get a response, but must never
raise, regress the term or commit index, or exceed the stated limits. The same seed and count
produce the same bytes, so a mutant's number reproduces it.
"""

from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from random import Random
from time import perf_counter
from typing import Any

import msgspec

from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.frames import EVIDENCE_MAX, FRAME_MAX, PAYLOAD_MAX, Frame, Framing
from gridpact.consensus.raft import (
    Profile,
    RaftMessage,
    RaftReplica,
    Timing,
    first_start,
    raft,
)
from gridpact.consensus.raft.messages import (
    ENTRIES_MAX,
    Append,
    AppendReply,
    Entry,
    InstallSnapshot,
    TimeoutNow,
    VoteReply,
    VoteRequest,
)
from gridpact.consensus.state_machine import (
    Compact,
    Decide,
    Effect,
    Persist,
    Persisted,
    Propose,
    Reason,
    Received,
    Reconfigure,
    Send,
    Suspect,
    TimerFired,
)
from gridpact.lab.fuzzing.corruption import corrupt_struct, mutate_bytes, pack
from gridpact.lab.fuzzing.strategies import Shapes, examples
from gridpact.lab.simulator.keys import Keyring
from gridpact.lab.simulator.orders.fingerprints import memory_hash

Progress = Callable[[int, int], None]
"""Callback that receives (mutants sent, total mutants)."""
MEMBERS = ("a", "b", "c", "d", "e")
MESSAGES_PER_DRAW = 100
"""Number of messages drawn at a time."""
MUTANTS_PER_MESSAGE = 7
"""Number of mutants derived from each drawn message."""
VIOLATIONS_MAX = 50
"""A run stops after this many violations."""
EFFECTS_MAX = 1_000
"""Maximum number of effects that one message may cause."""
FRESH_EVERY = 200
"""Number of well-formed messages after which a replica is replaced by a fresh one."""
NOW_MS = 100_000
"""The host's clock, which does not advance."""
_CHAIN = bytes(range(32))
_KEYS = Keyring(_CHAIN)


@dataclass(slots=True)
class FrameReport:
    """Counts and violations of a frame-fuzzing run."""

    sent: int = 0
    by_reason: dict[str, int] = field(default_factory=dict)
    """Number of frames per suspicion reason; "answered" counts frames that raised no suspicion."""
    by_mutation: dict[str, int] = field(default_factory=dict)
    violations: list[str] = field(default_factory=list)
    """Violation messages, each with the seed and mutant number that reproduce it."""
    seconds: float = 0.0
    per_second: float = 0.0


def _framing(name: str, chain: bytes = _CHAIN, grammar: object = RaftMessage) -> Framing[Any]:
    return Framing(chain, name, grammar, _KEYS.signer(name), _KEYS)


def _frame(sender: str, body: bytes, *, receiver: str = "a", chain: bytes = _CHAIN) -> bytes:
    """Sign arbitrary bytes as a member's message."""
    return _framing(sender, chain, None).seal(msgspec.Raw(body), receiver)


# The replica under test


def _deliver(replica: RaftReplica, peer: str, message: RaftMessage) -> None:
    _apply_effects(replica, replica.step(Received(peer, _framing(peer).seal(message, "a")), 0))


def _apply_effects(replica: RaftReplica, effects: list[Effect]) -> None:
    """Confirm each of a replica's disk writes at once, and ignore its other effects."""
    for effect in effects:
        if isinstance(effect, Persist):
            _apply_effects(replica, replica.step(Persisted(effect.token), 0))


def _replica(role: str) -> RaftReplica:
    """Create replica `a` of five in the given role, with its clock at `NOW_MS`."""
    replica = _in_role(role)
    replica.step(TimerFired("none"), NOW_MS)
    return replica


def _in_role(role: str) -> RaftReplica:
    """Create Raft replica `a` and drive it into the given role, with a short committed log."""
    profile = Profile.HARDENED if role == "trial" else Profile.PAPER
    stored = first_start(configuration_of(0, dict.fromkeys(MEMBERS, 1)))
    framing = _framing("a")
    replica = RaftReplica("a", stored, raft(profile, Timing(1)), Random(1), framing)
    replica.start(0)
    entries = [Entry(term, configuration=False, payload=b"x") for term in (1, 2, 2)]
    _deliver(replica, "b", Append(2, 0, 0, entries, 2, 0))
    if role == "snapshot":
        _apply_effects(replica, replica.step(Compact(2, b"state"), 0))
    if role in ("follower", "snapshot"):
        _deliver(replica, "b", Append(3, 3, 2, [], 2, 0))
        return replica
    _apply_effects(replica, replica.step(TimerFired("election"), NOW_MS))
    if role in ("leader", "joint"):
        for peer in ("c", "d"):
            _deliver(replica, peer, VoteReply(3, granted=True, trial=False))
        for peer in ("c", "d"):
            _deliver(replica, peer, AppendReply(3, accepted=True, index=4, question=0))
        _apply_effects(replica, replica.step(Propose(1, b"y"), 0))
    if role == "joint":
        weights = tuple((name, 1) for name in ("a", "x", "y", "z"))
        _apply_effects(replica, replica.step(Reconfigure(2, weights), 0))
    return replica


ROLES = ("follower", "snapshot", "trial", "candidate", "leader", "joint")


# Mutants

_ENTRY = Entry(4, configuration=False, payload=b"x")
_NO_VOTERS = Entry(4, configuration=True, payload=pack(configuration_of(0, {})))
_VOTERS = configuration_of(0, {"a": 1})
CONTRADICTIONS: tuple[RaftMessage, ...] = (
    Append(4, 2, 5, [], 0, 0),
    Append(4, 0, 2, [], 0, 0),
    Append(4, 2, 0, [], 0, 0),
    Append(4, 2, 1, [], 0, 0),
    Append(4, 1, 1, [_ENTRY], 0, 0),
    Append(4, 3, 2, [_ENTRY, msgspec.structs.replace(_ENTRY, term=3)], 0, 0),
    Append(4, 3, 2, [_NO_VOTERS], 0, 0),
    Append(4, 3, 2, [msgspec.structs.replace(_NO_VOTERS, payload=b"\xc1")], 0, 0),
    VoteRequest(4, 3, 4, trial=False, asked_to=False),
    VoteRequest(4, 0, 1, trial=True, asked_to=False),
    VoteRequest(4, 3, 2, trial=True, asked_to=True),
    InstallSnapshot(4, 9, 5, _VOTERS, b"", 0),
    InstallSnapshot(4, 0, 0, _VOTERS, b"", 0),
    InstallSnapshot(4, 2, 1, _VOTERS, b"", 0),
    InstallSnapshot(4, 9, 4, configuration_of(0, {}), b"", 0),
    TimeoutNow(0),
)
"""Messages that no correct member could send to the replicas built here."""
OTHERS: tuple[RaftMessage, ...] = (
    Append(3, 3, 2, [_ENTRY], 2, 1),
    AppendReply(3, accepted=True, index=4, question=1),
    VoteReply(3, granted=True, trial=False),
    InstallSnapshot(4, 9, 3, configuration_of(1, dict.fromkeys(MEMBERS, 1)), b"state", 0),
)


@dataclass(frozen=True, slots=True)
class FrameMutant:
    """A frame from a peer and its expected suspicion reasons; an empty set allows any response."""

    mutation: str
    peer: str
    data: bytes
    reasons: frozenset[Reason] = frozenset()


def mutants(seed: int) -> Iterator[FrameMutant]:
    """Yield mutants forever: for each drawn message, its valid frame and several corrupted ones."""
    shapes, rng = Shapes(), Random(seed)
    for message in (*CONTRADICTIONS, *OTHERS):
        shapes.learn(type(message), pack(message))
    strategy, draws = shapes.of(RaftMessage), seed << 32
    while True:
        for body in examples(strategy, MESSAGES_PER_DRAW, draws):
            peer = rng.choice(MEMBERS[1:])
            yield FrameMutant("strange", peer, _frame(peer, body))
            for _ in range(MUTANTS_PER_MESSAGE):
                yield _mutant(body, rng)
        draws += MESSAGES_PER_DRAW


def _mutant(body: bytes, rng: Random) -> FrameMutant:
    """Introduce one defect into a message or into its frame."""
    peer, other = rng.sample(MEMBERS[1:], 2)
    good = _frame(peer, body)
    frame = msgspec.msgpack.decode(good, type=Frame)
    replace, reasons = msgspec.structs.replace, {Reason.MALFORMED}
    match name := rng.choice(FAULTS):
        case "damaged":
            data = mutate_bytes(good, _frame(other, body), rng)
            reasons |= {Reason.FORGED, Reason.FOREIGN_CHAIN, Reason.UNKNOWN_SENDER}
        case "frame":
            data = corrupt_struct(good, rng)[1]
        case "body":
            how, data = "longer form", b""
            while how == "longer form":  # A signer may encode its message non-minimally.
                how, data = corrupt_struct(body, rng)
            data = _frame(peer, data)
        case "forged":
            reasons = {Reason.FORGED}
            data = rng.choice(
                (
                    _frame(other, body),
                    _frame(peer, body, receiver=other),
                    _frame(peer, body, chain=_CHAIN[:8] + bytes(24)),
                    pack(replace(frame, sender=other)),
                    pack(replace(frame, signature=rng.randbytes(16))),
                )
            )
        case "foreign":
            data, reasons = _frame(peer, body, chain=rng.randbytes(32)), {Reason.FOREIGN_CHAIN}
        case "stranger":
            peer = rng.choice(("stranger", "", "b\x00", "A", "b" * 60))
            data, reasons = pack(replace(frame, sender=peer)), {Reason.UNKNOWN_SENDER}
        case "future":
            message = msgspec.msgpack.decode(body, type=RaftMessage)
            later = replace(message, term=rng.choice((200_000, 2**40, 2**62)))
            data, reasons = _frame(peer, pack(later)), {Reason.FUTURE_TERM}
        case "contradiction":
            data = _frame(peer, pack(rng.choice(CONTRADICTIONS)))
            reasons = {Reason.CONTRADICTION}
        case _:
            large = replace(_ENTRY, payload=bytes(PAYLOAD_MAX + 1))
            entries = rng.choice(([_ENTRY] * (ENTRIES_MAX + 1), [large], [large] * 4))
            data = _frame(peer, pack(Append(4, 3, 2, entries, 0, 0)))
            reasons = {Reason.OVERSIZED if len(data) > FRAME_MAX else Reason.MALFORMED}
    return FrameMutant(name, peer, data, frozenset(reasons))


FAULTS = (
    *("damaged", "frame", "body", "forged", "contradiction") * 4,
    *("foreign", "stranger", "future") * 2,
    "oversized",
)


# The run


def fuzz_frames(count: int, seed: int, progress: Progress | None = None) -> FrameReport:
    """Send corrupted frames to a Raft replica in every role.

    Returns:
        A report. It has no violations if nothing raised and every mutant either was suspected for
        an expected reason without changing the replica, or got a response within the limits.
    """
    started = perf_counter()
    report = FrameReport()
    reasons: Counter[str] = Counter()
    mutations: Counter[str] = Counter()
    pristine = {role: _replica(role) for role in ROLES}
    before = {role: memory_hash(replica) for role, replica in pristine.items()}
    evolving = {role: _replica(role) for role in ROLES}
    for mutant in mutants(seed):
        role = ROLES[report.sent % len(ROLES)]
        report.sent += 1
        mutations[mutant.mutation] += 1
        if mutant.reasons:
            outcome, violation = _send_broken(pristine[role], mutant, before[role])
        else:
            if mutations[mutant.mutation] % FRESH_EVERY == 0:
                evolving[role] = _replica(role)
            outcome, violation = _send_well_formed(evolving[role], mutant)
        reasons[outcome] += 1
        if violation:
            where = f"seed {seed}, mutant {report.sent} ({mutant.mutation}, to a {role})"
            report.violations.append(f"{where}: {violation}")
            pristine[role], evolving[role] = _replica(role), _replica(role)
        if progress is not None and report.sent % 1_000 == 0:
            progress(report.sent, count)
        if report.sent >= count or len(report.violations) >= VIOLATIONS_MAX:
            break
    report.by_reason, report.by_mutation = dict(reasons), dict(mutations)
    report.seconds = perf_counter() - started
    report.per_second = report.sent / report.seconds
    return report


def _send_broken(replica: RaftReplica, mutant: FrameMutant, before: bytes) -> tuple[str, str]:
    """Deliver an invalid frame, which must only cause a `Suspect`; return (reason, violation)."""
    try:
        effects = replica.step(Received(mutant.peer, mutant.data), NOW_MS)
    except Exception as error:  # noqa: BLE001 - that nothing escapes is what is being tested
        return "raised", f"raised {error!r}"
    suspect = effects[0] if len(effects) == 1 else None
    if not isinstance(suspect, Suspect):
        return "answered", f"answered with {repr(effects)[:200]}"
    reason = suspect.reason
    if reason not in mutant.reasons:
        return reason.value, f"gave the unexpected reason {reason.value}"
    if suspect.peer != mutant.peer or suspect.evidence != mutant.data[:EVIDENCE_MAX]:
        return reason.value, "reported evidence that differs from the frame that was sent"
    if memory_hash(replica) != before:
        return reason.value, "changed its state because of an invalid frame"
    return reason.value, ""


def _send_well_formed(replica: RaftReplica, mutant: FrameMutant) -> tuple[str, str]:
    """Deliver a well-formed frame, which must cause no regression; return (reason, violation)."""
    term, commit, snapshot_index = replica.term, replica.commit, replica.log.snapshot.index
    vote = replica.voted_for
    try:
        effects = replica.step(Received(mutant.peer, mutant.data), NOW_MS)
        _apply_effects(replica, effects)
    except Exception as error:  # noqa: BLE001 - that nothing escapes is what is being tested
        return "raised", f"raised {error!r}"
    outcome = next(
        (effect.reason.value for effect in effects if isinstance(effect, Suspect)), "answered"
    )
    if (
        replica.term < term
        or replica.commit < commit
        or replica.log.snapshot.index < snapshot_index
    ):
        return outcome, "regressed its term, commit index or snapshot"
    if vote and replica.term == term and replica.voted_for != vote:
        return outcome, "voted twice in a term"
    if len(effects) > EFFECTS_MAX:
        return outcome, f"caused {len(effects)} effects, which exceeds the limit"
    heights = [effect.height for effect in effects if isinstance(effect, Decide)]
    if any(not commit < height <= replica.commit for height in heights):
        return outcome, "decided a height twice"
    if any(isinstance(effect, Send) and len(effect.data) > FRAME_MAX for effect in effects):
        return outcome, "sent an oversized frame"
    return outcome, ""
