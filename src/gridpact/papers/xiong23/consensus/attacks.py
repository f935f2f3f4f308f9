"""Attacks by one Byzantine replica, run against each protocol with real replicas.

Raft trusts its members; [XIONG23], section 6, leaves malicious ones to later work. An equivocating
member runs as two twins with the same key. The simulator raises `Violation` when two payloads are
committed at the same height.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import count
from typing import Any

from gridpact.consensus.frames import Framing
from gridpact.consensus.quorum import WeightMajority
from gridpact.consensus.raft import Profile, weighted_raft
from gridpact.consensus.raft.messages import VoteRequest
from gridpact.consensus.raft.protocol import WEIGHTED_RAFT, RaftProtocol
from gridpact.consensus.state_machine import Decide, Received
from gridpact.lab.simulator.faults import Action, arrange
from gridpact.lab.simulator.host import Host, Violation
from gridpact.lab.simulator.timed.replicas import (
    CHAIN,
    SECOND_US,
    US_PER_MS,
    Clients,
    Keys,
    Kind,
    begin,
    world_of,
)
from gridpact.lab.simulator.world import World
from gridpact.ledger.settlement.score_parts import POINT_MICRO, ScoreParts
from gridpact.ledger.settlement.scores import after_round
from gridpact.papers.xiong23.consensus.market import NAMES
from gridpact.papers.xiong23.consensus.rounds import EQUAL, ROUNDS, decide_round

PAPER = RaftProtocol("weighted-raft", lambda _, timing: weighted_raft(Profile.PAPER, timing))
ANN, BOB = b"pay Ann", b"pay Bob"
FOUR, FIVE = dict.fromkeys("abcd", 20), dict.fromkeys("abcde", 20)
TWO_SIDES = {
    "leader equivocates within one term, 5 members": (FIVE | {"a": 40}, "a", "bc"),
    "voter votes twice, 5 equal members": (FIVE, "e", "ab"),
    "voter votes twice, 4 equal members": (FOUR, "d", "a"),
    "voter with double weight votes twice, 4 members": (FOUR | {"d": 40}, "d", "a"),
}
"""Equivocation attacks: the weights, the attacker, and the honest members on its first side."""
PARTITION_US = 10 * SECOND_US
"""Duration of the network partition."""
LIMIT_US = 120 * SECOND_US
"""A payment that is not committed within this time counts as a loss of liveness."""
REQUESTS = 100
"""Number of client requests, sent at intervals of 100 ms."""
REQUEST_US = SECOND_US // 10
CALL_US = 20 * US_PER_MS
"""Interval between two requests for a leader change."""
SLOW = 15
"""Number of slowest followers that a colluding leader favours."""
FORKED = "two payloads committed at one height"

Call = Callable[[int], object]
"""Builds the message with which a member requests a leader change in a given term."""
vote_request = partial(VoteRequest, last_index=0, last_term=0, trial=False, asked_to=False)
transfer_vote_request = partial(vote_request, asked_to=True)
"""Vote request that falsely claims a leadership transfer by the current leader."""


@dataclass(frozen=True, slots=True)
class AttackOutcome:
    """Outcome of an attack."""

    outcome: str
    harm: bool
    """Whether safety or liveness was lost, or a score was farmed."""


class Payments(Clients):
    """Clients whose payments are pending at some hosts until a leader among these commits them."""

    def __init__(self, world: World) -> None:
        self.waiting: dict[bytes, Sequence[Host]] = {}
        """Hosts that know each pending payment."""
        super().__init__(world, self._next, self._hosts)

    def _next(self, host: Host) -> bytes:
        return next((payment for payment, hosts in self.waiting.items() if host in hosts), b"")

    def _hosts(self) -> Sequence[Host]:
        return [host for hosts in self.waiting.values() for host in hosts]

    def on_decide(self, host: Host, effect: Decide) -> None:
        """Remove a committed payment from the pending ones."""
        self.waiting.pop(effect.payload, None)
        super().on_decide(host, effect)

    def reach(self, hosts: Iterable[Host], *payments: bytes) -> bool:
        """Run until all these hosts have committed these payments; return False on timeout."""
        missing = {(host, payment) for host in hosts for payment in payments}
        limit_us = self._world.now_us + LIMIT_US
        while self._world.now_us < limit_us:
            missing -= {(decision.host, decision.payload) for decision in self.decisions}
            if not missing:
                return True
            self._world.run(self._world.now_us + US_PER_MS)
        return False

    def decide_without(self, payment: bytes, away: Sequence[Host]) -> None:
        """Crash hosts, then restart them one at a time until the live hosts commit a payment."""
        for host in away:
            self._world.crash(host)
        self.waiting = {payment: self._world.hosts}
        returning = iter(away)
        while not self.reach(self._world.up(), payment):
            self._world.start(next(returning))


# Equivocation across a partition


def two_sides(kind: Kind, weights: Mapping[str, int], faulty: str, left: str) -> tuple[int, float]:
    """Let an attacker join both sides of a partition, each with its own payment, then heal it.

    Args:
        weights: voting weight of each member; names are single letters.
        left: honest members on the first side; all others are on the second.

    Returns:
        The number of payments committed during the partition, and the seconds from its end until
        every host had committed both payments in the same order.

    Raises:
        Violation: two payments were committed at the same height.
    """
    world = world_of(kind, weights, twins=[faulty])
    begin(world)
    twin = world.hosts[-1]
    first = [host for host in world.hosts if host.name in (*left, faulty) and host is not twin]
    second = [host for host in world.hosts if host not in first]
    joined_us = world.now_us + PARTITION_US
    mask = sum(1 << host.index for host in first)
    arrange(world, [Action(world.now_us, joined_us, "partition", (mask,))])
    payments = Payments(world)
    payments.waiting = {ANN: first, BOB: second}
    world.run(joined_us)
    decided = len({decision.payload for decision in payments.decisions})
    world.crash(twin)
    payments.waiting = dict.fromkeys(payments.waiting, world.hosts)
    payments.reach(world.up(), ANN, BOB)
    return decided, (world.now_us - joined_us) / SECOND_US


def decides_without(kind: Kind, weights: Mapping[str, int], missing: str) -> bool:
    """Return whether a group still commits a payment after the member `missing` has crashed."""
    world = world_of(kind, weights)
    begin(world)
    world.crash(world.by_name[missing][0])
    payments = Payments(world)
    payments.waiting = {ANN: world.hosts}
    return payments.reach(world.up(), ANN)


def _two_sides(kind: Kind, weights: Mapping[str, int], faulty: str, left: str) -> AttackOutcome:
    try:
        _, after_s = two_sides(kind, weights, faulty, left)
    except Violation:
        return AttackOutcome(FORKED, harm=True)
    text = f"no fork; both payments are committed {after_s:.1f} s after the partition heals"
    if decides_without(kind, weights, faulty):
        return AttackOutcome(text, harm=False)
    share = round(100 * weights[faulty] / sum(weights.values()))
    text += (
        f". With {share} % of the weight, the Byzantine member halts the chain by staying silent"
    )
    return AttackOutcome(text, harm=True)


# Voters and leaders


def forgetful_voter(kind: Kind) -> list[bytes]:
    """Let a voter lose a commit that needed its vote, then form a quorum with members that lack it.

    Both commits happen with the smallest possible number of live members.

    Returns:
        The payloads committed by a member that was down during the first commit.

    Raises:
        Violation: the second payment overwrote the first.
    """
    world = world_of(kind, FIVE | {"a": 30})
    begin(world)
    a, b, faulty, d, e = world.hosts
    payments = Payments(world)
    payments.decide_without(ANN, (d, e))
    world.crash(faulty)
    faulty.disk.records.clear()
    for host in (faulty, d, e):
        world.start(host)
    payments.decide_without(BOB, (b, a))
    return [decision.payload for decision in payments.decisions if decision.host is e]


def _forgetful_voter(kind: Kind) -> AttackOutcome:
    try:
        decided = forgetful_voter(kind)
    except Violation:
        return AttackOutcome(FORKED, harm=True)
    return AttackOutcome(
        "nothing is lost: every later quorum includes an honest member that holds the commit proof",
        harm=decided != [ANN, BOB],
    )


def serve_requests(world: World, hosts: Sequence[Host]) -> tuple[int, int]:
    """Submit `REQUESTS` requests to the given hosts, one every 100 ms.

    Returns:
        The number of requests committed by then, and the number of leader changes.
    """
    payments, term = Payments(world), hosts[0].replica.term
    for number in range(REQUESTS):
        payments.waiting[b"request %d" % number] = hosts
        world.run(world.now_us + REQUEST_US)
    return len({decision.payload for decision in payments.decisions}), hosts[0].replica.term - term


def silent_leader(kind: Kind) -> tuple[int, int]:
    """Let the leader ignore clients; see `serve_requests`."""
    world = world_of(kind, FIVE)
    begin(world)
    leader = world.leader()
    return serve_requests(world, [host for host in world.hosts if host is not leader])


def restless_voter(kind: Kind, call: Call) -> tuple[int, int, int]:
    """Let a voter request a leader change every 20 ms, starting one second after an election.

    Returns:
        The results of `serve_requests`, and the number of requests that the others received.
    """
    keys, calls = Keys(), count()
    world = world_of(kind, FIVE, keys=keys)
    begin(world)
    voter = next(host for host in reversed(world.hosts) if host is not world.leader())
    world.crash(voter)
    world.run(world.now_us + SECOND_US)
    others, signer = list(world.up()), keys.signer(voter.name)
    framing = Framing[Any](CHAIN, voter.name, kind.promises.grammar, signer, keys)

    def request_change(_: object) -> None:
        term = max(host.replica.term for host in others) + 1
        for host in others:
            world.step(host, Received(voter.name, framing.seal(call(term), host.name)))
            next(calls)
        world.at(world.now_us + CALL_US, request_change)

    request_change(None)
    return *serve_requests(world, others), next(calls)


def _restless_voter(kind: Kind, call: Call) -> AttackOutcome:
    decided, changes, calls = restless_voter(kind, call)
    return AttackOutcome(
        f"{decided} of {REQUESTS} requests committed, {calls:,} requests for a leader change, "
        f"{changes} leader changes",
        harm=decided < REQUESTS,
    )


def favouring_leader(rtts_us: Mapping[str, int], leader: str) -> tuple[float, float]:
    """Compute the score of the slowest quorum after 200 rounds, with and without favouritism.

    A Raft leader can wait for any followers it likes and report their acknowledgements as the
    first. The acknowledgements are signed and real; only their order is false.

    Returns:
        The mean participation of the 15 slowest followers, in points, under an honest leader and
        under one that favours them.
    """
    order = sorted(rtts_us, key=rtts_us.__getitem__)
    slow = order[-SLOW:]
    honest = decide_round(rtts_us, EQUAL, leader, WeightMajority())
    credited = honest.credited if honest else ()
    return points_for(credited, leader, slow), points_for(slow, leader, slow)


def points_for(credited: Sequence[str], leader: str, members: Sequence[str]) -> float:
    """Return the mean participation score of `members` if `credited` acknowledge every round."""
    board = {name: ScoreParts(0, 0, 0, 0, 0, 0, 0) for name in NAMES}
    for k in range(1, ROUNDS + 1):
        board = after_round(board, round_number=k, leader=leader, acknowledged=credited)
    micro = sum(board[name].participation_micro for name in members)
    return micro / len(members) / POINT_MICRO


# All attacks


def run_attacks(
    kind: Kind,
    calls: Sequence[tuple[Kind, Call]],
    favouring: tuple[float, float],
    weight: AttackOutcome,
) -> dict[str, AttackOutcome]:
    """Run every attack against a protocol.

    Args:
        calls: the profile and message for each disruptive-voter attack: paper, hardened, and
            hardened with a false claim of a leadership transfer.
        favouring: the result of `favouring_leader`.
        weight: outcome of the attack in which a voter overstates its weight.
    """
    outcomes = {attack: _two_sides(kind, *group) for attack, group in TWO_SIDES.items()}
    outcomes["voter acknowledges an entry and then discards it"] = _forgetful_voter(kind)
    decided, changes = silent_leader(kind)
    outcomes["leader sends heartbeats and ignores clients"] = AttackOutcome(
        f"{decided} of {REQUESTS} requests committed in 10 s, {changes} leader changes",
        harm=decided == 0,
    )
    profiles = ("paper", "hardened", "hardened, faking a leadership transfer")
    for profile, (called, call) in zip(profiles, calls, strict=True):
        attack = f"voter constantly starts elections ({profile})"
        outcomes[attack] = _restless_voter(called, call)
    honest, favoured = favouring
    outcomes["leader reports its accomplices' acknowledgements as the first"] = AttackOutcome(
        f"participation score of the {SLOW} slowest followers after {ROUNDS} rounds: "
        f"{favoured:.1f} points instead of {honest:.1f}",
        harm=favoured > honest,
    )
    return outcomes | {"voter overstates its weight": weight}


def attack_raft(rtts_us: Mapping[str, int], leader: str) -> dict[str, AttackOutcome]:
    """Run every attack against weighted Raft."""
    weight = "no effect: weights are read from the configuration, not from replies"
    return run_attacks(
        WEIGHTED_RAFT,
        [
            (PAPER, vote_request),
            (WEIGHTED_RAFT, vote_request),
            (WEIGHTED_RAFT, transfer_vote_request),
        ],
        favouring_leader(rtts_us, leader),
        AttackOutcome(weight, harm=False),
    )
