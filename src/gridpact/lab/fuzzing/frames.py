"""Broken frames to a replica: each is suspected by name and changes nothing.

One replica in every role is sent what damaged links, strangers, other chains and lying members may
send. What is broken must end in one `Suspect` with an expected reason, every field of the replica
as before. What is well-formed may be answered, but never raises, takes a term or a decision back,
or makes more than stated limits allow. The same seed and count send the same bytes, so that a
mutant's number finds it again.
"""

from __future__ import annotations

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
from gridpact.lab.fuzzing.corruption import broken, careless, pack
from gridpact.lab.fuzzing.strategies import Shapes, examples
from gridpact.lab.simulator.keys import Keyring
from gridpact.lab.simulator.orders.fingerprints import memory_hash

Progress = Callable[[int, int], None]
"""Told (mutants sent, mutants in all)."""
MEMBERS = ("a", "b", "c", "d", "e")
DRAWN = 100
"""Messages of one draw."""
BROKEN_EACH = 7
"""Mutants made of each of them."""
VIOLATIONS_MAX = 50
"""A run that has found this many stops."""
EFFECTS_MAX = 1_000
"""One message makes no more than these."""
FRESH_EVERY = 200
"""Well-formed messages that one replica takes before another takes its place."""
NOW_MS = 100_000
"""The host's clock, which stands still."""
_CHAIN = bytes(range(32))
_KEYS = Keyring(_CHAIN)


@dataclass(slots=True)
class FrameReport:
    """What a run sent and what was wrong."""

    sent: int = 0
    by_reason: dict[str, int] = field(default_factory=dict)
    """How often the replica gave each reason; "answered" where it suspected nobody."""
    by_mutation: dict[str, int] = field(default_factory=dict)
    violations: list[str] = field(default_factory=list)
    """Each with the seed and the number of the mutant that reproduces it."""
    seconds: float = 0.0
    per_second: float = 0.0


def _framing(name: str, chain: bytes = _CHAIN, grammar: object = RaftMessage) -> Framing[Any]:
    return Framing(chain, name, grammar, _KEYS.signer(name), _KEYS)


def _frame(sender: str, body: bytes, *, receiver: str = "a", chain: bytes = _CHAIN) -> bytes:
    """Seal any bytes as a member's message."""
    return _framing(sender, chain, None).seal(msgspec.Raw(body), receiver)


# The replica under fire


def _told(replica: RaftReplica, peer: str, message: RaftMessage) -> None:
    _do(replica, replica.step(Received(peer, _framing(peer).seal(message, "a")), 0))


def _do(replica: RaftReplica, effects: list[Effect]) -> None:
    """Do effects with a disk that is never slow and links that lead nowhere."""
    for effect in effects:
        if isinstance(effect, Persist):
            _do(replica, replica.step(Persisted(effect.token), 0))


def _replica(role: str) -> RaftReplica:
    """Make `a` of five in this role, its clock where it stays."""
    replica = _in_role(role)
    replica.step(TimerFired("none"), NOW_MS)
    return replica


def _in_role(role: str) -> RaftReplica:
    """Bring `a` to term 3, with two decided entries and one that is not."""
    profile = Profile.HARDENED if role == "trial" else Profile.PAPER
    stored = first_start(configuration_of(0, dict.fromkeys(MEMBERS, 1)))
    framing = _framing("a")
    replica = RaftReplica("a", stored, raft(profile, Timing(1)), Random(1), framing)
    replica.start(0)
    entries = [Entry(term, configuration=False, payload=b"x") for term in (1, 2, 2)]
    _told(replica, "b", Append(2, 0, 0, entries, 2, 0))
    if role == "snapshot":
        _do(replica, replica.step(Compact(2, b"state"), 0))
    if role in ("follower", "snapshot"):
        _told(replica, "b", Append(3, 3, 2, [], 2, 0))
        return replica
    _do(replica, replica.step(TimerFired("election"), NOW_MS))
    if role in ("leader", "joint"):
        for peer in ("c", "d"):
            _told(replica, peer, VoteReply(3, granted=True, trial=False))
        for peer in ("c", "d"):
            _told(replica, peer, AppendReply(3, accepted=True, index=4, question=0))
        _do(replica, replica.step(Propose(1, b"y"), 0))
    if role == "joint":
        weights = tuple((name, 1) for name in ("a", "x", "y", "z"))
        _do(replica, replica.step(Reconfigure(2, weights), 0))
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
"""What no member that follows the protocol sends to the replicas here."""
OTHERS: tuple[RaftMessage, ...] = (
    Append(3, 3, 2, [_ENTRY], 2, 1),
    AppendReply(3, accepted=True, index=4, question=1),
    VoteReply(3, granted=True, trial=False),
    InstallSnapshot(4, 9, 3, configuration_of(1, dict.fromkeys(MEMBERS, 1)), b"state", 0),
)


@dataclass(frozen=True, slots=True)
class FrameMutant:
    """Bytes over the link of a peer, and the reasons that they may be given; none: any answer."""

    mutation: str
    peer: str
    data: bytes
    reasons: frozenset[Reason] = frozenset()


def mutants(seed: int) -> Iterator[FrameMutant]:
    """Make mutants without end: of each message that is drawn, the good frame and broken ones."""
    shapes, chance = Shapes(), Random(seed)
    for message in (*CONTRADICTIONS, *OTHERS):
        shapes.learn(type(message), pack(message))
    strategy, draws = shapes.of(RaftMessage), seed << 32
    while True:
        for body in examples(strategy, DRAWN, draws):
            peer = chance.choice(MEMBERS[1:])
            yield FrameMutant("strange", peer, _frame(peer, body))
            for _ in range(BROKEN_EACH):
                yield _mutant(body, chance)
        draws += DRAWN


def _mutant(body: bytes, chance: Random) -> FrameMutant:
    """Break one thing of a message, or of the frame around it."""
    peer, other = chance.sample(MEMBERS[1:], 2)
    good = _frame(peer, body)
    frame = msgspec.msgpack.decode(good, type=Frame)
    replace, reasons = msgspec.structs.replace, {Reason.MALFORMED}
    match name := chance.choice(FAULTS):
        case "damaged":
            data = careless(good, _frame(other, body), chance)
            reasons |= {Reason.FORGED, Reason.FOREIGN_CHAIN, Reason.UNKNOWN_SENDER}
        case "frame":
            data = broken(good, chance)[1]
        case "body":
            how, data = "longer form", b""
            while how == "longer form":  # who signs a message may write it as long as it likes
                how, data = broken(body, chance)
            data = _frame(peer, data)
        case "forged":
            reasons = {Reason.FORGED}
            data = chance.choice(
                (
                    _frame(other, body),
                    _frame(peer, body, receiver=other),
                    _frame(peer, body, chain=_CHAIN[:8] + bytes(24)),
                    pack(replace(frame, sender=other)),
                    pack(replace(frame, signature=chance.randbytes(16))),
                )
            )
        case "foreign":
            data, reasons = _frame(peer, body, chain=chance.randbytes(32)), {Reason.FOREIGN_CHAIN}
        case "stranger":
            peer = chance.choice(("stranger", "", "b\x00", "A", "b" * 60))
            data, reasons = pack(replace(frame, sender=peer)), {Reason.UNKNOWN_SENDER}
        case "future":
            message = msgspec.msgpack.decode(body, type=RaftMessage)
            later = replace(message, term=chance.choice((200_000, 2**40, 2**62)))
            data, reasons = _frame(peer, pack(later)), {Reason.FUTURE_TERM}
        case "contradiction":
            data = _frame(peer, pack(chance.choice(CONTRADICTIONS)))
            reasons = {Reason.CONTRADICTION}
        case _:
            large = replace(_ENTRY, payload=bytes(PAYLOAD_MAX + 1))
            entries = chance.choice(([_ENTRY] * (ENTRIES_MAX + 1), [large], [large] * 4))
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
    """Send broken frames to a replica of Raft in every role.

    Returns:
        A report without violations when nothing raised, and every mutant met a reason that it may
        meet and changed nothing, or was answered within bounds.
    """
    started = perf_counter()
    report = FrameReport()
    reasons: Counter[str] = Counter()
    mutations: Counter[str] = Counter()
    quiet = {role: _replica(role) for role in ROLES}
    before = {role: memory_hash(replica) for role, replica in quiet.items()}
    loud = {role: _replica(role) for role in ROLES}
    for mutant in mutants(seed):
        role = ROLES[report.sent % len(ROLES)]
        report.sent += 1
        mutations[mutant.mutation] += 1
        if mutant.reasons:
            said, wrong = _send_broken(quiet[role], mutant, before[role])
        else:
            if mutations[mutant.mutation] % FRESH_EVERY == 0:
                loud[role] = _replica(role)
            said, wrong = _send_well_formed(loud[role], mutant)
        reasons[said] += 1
        if wrong:
            where = f"seed {seed}, mutant {report.sent} ({mutant.mutation}, to a {role})"
            report.violations.append(f"{where}: {wrong}")
            quiet[role], loud[role] = _replica(role), _replica(role)
        if progress is not None and report.sent % 1_000 == 0:
            progress(report.sent, count)
        if report.sent >= count or len(report.violations) >= VIOLATIONS_MAX:
            break
    report.by_reason, report.by_mutation = dict(reasons), dict(mutations)
    report.seconds = perf_counter() - started
    report.per_second = report.sent / report.seconds
    return report


def _send_broken(replica: RaftReplica, mutant: FrameMutant, before: bytes) -> tuple[str, str]:
    """(reason, what is wrong): one suspicion of the peer, and nothing else."""
    try:
        effects = replica.step(Received(mutant.peer, mutant.data), NOW_MS)
    except Exception as error:  # noqa: BLE001 - that nothing escapes is what is being tested
        return "raised", f"raised {error!r}"
    suspect = effects[0] if len(effects) == 1 else None
    if not isinstance(suspect, Suspect):
        return "answered", f"answered with {repr(effects)[:200]}"
    reason = suspect.reason
    if reason not in mutant.reasons:
        return reason.value, f"called {reason.value}"
    if suspect.peer != mutant.peer or suspect.evidence != mutant.data[:EVIDENCE_MAX]:
        return reason.value, "the evidence is not what was sent"
    if memory_hash(replica) != before:
        return reason.value, "changed the replica"
    return reason.value, ""


def _send_well_formed(replica: RaftReplica, mutant: FrameMutant) -> tuple[str, str]:
    """(reason or "answered", what is wrong): neither a term nor a decision goes back."""
    term, commit, decided = replica.term, replica.commit, replica.log.snapshot.index
    vote = replica.voted_for
    try:
        effects = replica.step(Received(mutant.peer, mutant.data), NOW_MS)
        _do(replica, effects)
    except Exception as error:  # noqa: BLE001 - that nothing escapes is what is being tested
        return "raised", f"raised {error!r}"
    said = next((each.reason.value for each in effects if isinstance(each, Suspect)), "answered")
    if replica.term < term or replica.commit < commit or replica.log.snapshot.index < decided:
        return said, "took a term or a decision back"
    if vote and replica.term == term and replica.voted_for != vote:
        return said, "voted twice in a term"
    if len(effects) > EFFECTS_MAX:
        return said, f"made {len(effects)} effects"
    heights = [each.height for each in effects if isinstance(each, Decide)]
    if any(not commit < height <= replica.commit for height in heights):
        return said, "decided a height twice"
    if any(isinstance(each, Send) and len(each.data) > FRAME_MAX for each in effects):
        return said, "sends a frame that nobody takes"
    return said, ""
