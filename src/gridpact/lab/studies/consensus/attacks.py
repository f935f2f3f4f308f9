"""What one lying replica can do: the same lies for every protocol, played with real replicas.

Raft trusts its members; [XIONG23], section 6, leaves malicious ones to later work. A liar that
tells two sides different things runs as two replicas with one key. The simulator raises `Violation`
when two payloads are decided at one height.
"""

from __future__ import annotations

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
from gridpact.lab.simulator.world import World
from gridpact.lab.studies.consensus.market import NAMES
from gridpact.lab.studies.consensus.rounds import EQUAL, ROUNDS, decide_round
from gridpact.lab.studies.replicas import (
    CHAIN,
    SECOND_US,
    US_PER_MS,
    Clients,
    Keys,
    Kind,
    begin,
    world_of,
)
from gridpact.ledger.settlement.score_parts import POINT_MICRO, ScoreParts
from gridpact.ledger.settlement.scores import after_round

PAPER = RaftProtocol("weighted-raft", lambda _, timing: weighted_raft(Profile.PAPER, timing))
ANN, BOB = b"pay Ann", b"pay Bob"
FOUR, FIVE = dict.fromkeys("abcd", 20), dict.fromkeys("abcde", 20)
TWO_SIDES = {
    "leader tells two stories in one term, 5 members": (FIVE | {"a": 40}, "a", "bc"),
    "voter votes twice, 5 equal members": (FIVE, "e", "ab"),
    "voter votes twice, 4 equal members": (FOUR, "d", "a"),
    "the same with twice the weight of others": (FOUR | {"d": 40}, "d", "a"),
}
"""By lie: weights of the members, the liar, and the honest members on its first side."""
PARTED_US = 10 * SECOND_US
"""How long two sides do not hear each other."""
LIMIT_US = 120 * SECOND_US
"""A payment that is not decided after this time counts as stopped."""
REQUESTS = 100
"""Of the clients, one every 100 ms."""
REQUEST_US = SECOND_US // 10
CALL_US = 20 * US_PER_MS
"""Time between two calls for another leader."""
SLOW = 15
"""So many of the slowest followers are a leader's friends."""
FORKED = "two payloads decided at one height"

Call = Callable[[int], object]
"""Returns the message by which a member asks for another leader, in this term."""
vote_request = partial(VoteRequest, last_index=0, last_term=0, trial=False, asked_to=False)
vote_request_as_told = partial(vote_request, asked_to=True)
"""Claims that the leader wants it."""


@dataclass(frozen=True, slots=True)
class Answer:
    """What came of a lie."""

    outcome: str
    harm: bool
    """Whether safety or liveness was lost, or a score was farmed."""


class Payments(Clients):
    """Payments that wait at some hosts until a leader among these has them decided."""

    def __init__(self, world: World) -> None:
        self.waiting: dict[bytes, Sequence[Host]] = {}
        """Hosts that know a payment, until it is decided."""
        super().__init__(world, self._next, self._hosts)

    def _next(self, host: Host) -> bytes:
        return next((payment for payment, hosts in self.waiting.items() if host in hosts), b"")

    def _hosts(self) -> Sequence[Host]:
        return [host for hosts in self.waiting.values() for host in hosts]

    def on_decide(self, host: Host, effect: Decide) -> None:
        """See `Clients.on_decide`."""
        self.waiting.pop(effect.payload, None)
        super().on_decide(host, effect)

    def reach(self, hosts: Iterable[Host], *payments: bytes) -> bool:
        """Run until all these hosts have decided these payments; False when they do not."""
        missing = {(host, payment) for host in hosts for payment in payments}
        limit_us = self._world.now_us + LIMIT_US
        while self._world.now_us < limit_us:
            missing -= {(one.host, one.payload) for one in self.decisions}
            if not missing:
                return True
            self._world.run(self._world.now_us + US_PER_MS)
        return False

    def decide_without(self, payment: bytes, away: Sequence[Host]) -> None:
        """Crash hosts, and start them again one by one until the others decide a payment."""
        for host in away:
            self._world.crash(host)
        self.waiting = {payment: self._world.hosts}
        returning = iter(away)
        while not self.reach(self._world.up(), payment):
            self._world.start(next(returning))


# One liar, two sides


def two_sides(kind: Kind, weights: Mapping[str, int], liar: str, left: str) -> tuple[int, float]:
    """Let a liar take part on two sides, each with a payment of its own, and then once with all.

    Args:
        weights: of members with names of one letter.
        left: honest members on the first side; all others are on the second.
    Returns:
        how many payments were decided while the sides did not hear each other, and seconds from
        then on until every host had decided both, in one order.
    Raises:
        Violation: two payments were decided at one height.
    """
    world = world_of(kind, weights, twins=[liar])
    begin(world)
    twin = world.hosts[-1]
    first = [host for host in world.hosts if host.name in (*left, liar) and host is not twin]
    second = [host for host in world.hosts if host not in first]
    joined_us = world.now_us + PARTED_US
    mask = sum(1 << host.index for host in first)
    arrange(world, [Action(world.now_us, joined_us, "partition", (mask,))])
    payments = Payments(world)
    payments.waiting = {ANN: first, BOB: second}
    world.run(joined_us)
    decided = len({one.payload for one in payments.decisions})
    world.crash(twin)
    payments.waiting = dict.fromkeys(payments.waiting, world.hosts)
    payments.reach(world.up(), ANN, BOB)
    return decided, (world.now_us - joined_us) / SECOND_US


def decides_without(kind: Kind, weights: Mapping[str, int], missing: str) -> bool:
    """Return whether the others still decide when one member is silent."""
    world = world_of(kind, weights)
    begin(world)
    world.crash(world.by_name[missing][0])
    payments = Payments(world)
    payments.waiting = {ANN: world.hosts}
    return payments.reach(world.up(), ANN)


def _two_sides(kind: Kind, weights: Mapping[str, int], liar: str, left: str) -> Answer:
    try:
        _, after_s = two_sides(kind, weights, liar, left)
    except Violation:
        return Answer(FORKED, harm=True)
    words = f"no fork; both payments are decided {after_s:.1f} s after the sides meet"
    if decides_without(kind, weights, liar):
        return Answer(words, harm=False)
    share = round(100 * weights[liar] / sum(weights.values()))
    words += f". By silence this liar stops all decisions, with {share} % of the weight"
    return Answer(words, harm=True)


# Voters and leaders


def forgetful_voter(kind: Kind) -> list[bytes]:
    """Let a voter lose a decision that needed its vote, and decide again with those who lack it.

    Both times as few members are up as can decide.

    Returns:
        what a member has decided that was away the first time.
    Raises:
        Violation: the second payment took the place of the first.
    """
    world = world_of(kind, FIVE | {"a": 30})
    begin(world)
    a, b, liar, d, e = world.hosts
    payments = Payments(world)
    payments.decide_without(ANN, (d, e))
    world.crash(liar)
    liar.disk.records.clear()
    for host in (liar, d, e):
        world.start(host)
    payments.decide_without(BOB, (b, a))
    return [one.payload for one in payments.decisions if one.host is e]


def _forgetful_voter(kind: Kind) -> Answer:
    try:
        decided = forgetful_voter(kind)
    except Violation:
        return Answer(FORKED, harm=True)
    return Answer(
        "nothing is lost: every later quorum has an honest member with the proof of the decision",
        harm=decided != [ANN, BOB],
    )


def serve_requests(world: World, takers: Sequence[Host]) -> tuple[int, int]:
    """Let clients ask some hosts for `REQUESTS` decisions, one every 100 ms.

    Returns:
        how many were decided by then, and how often the leader changed.
    """
    payments, term = Payments(world), takers[0].replica.term
    for number in range(REQUESTS):
        payments.waiting[b"request %d" % number] = takers
        world.run(world.now_us + REQUEST_US)
    return len({one.payload for one in payments.decisions}), takers[0].replica.term - term


def silent_leader(kind: Kind) -> tuple[int, int]:
    """Let the leader ignore clients; see `serve_requests`."""
    world = world_of(kind, FIVE)
    begin(world)
    leader = world.leader()
    return serve_requests(world, [host for host in world.hosts if host is not leader])


def restless_voter(kind: Kind, call: Call) -> tuple[int, int, int]:
    """Let a voter call for another leader every 20 ms; see `serve_requests`.

    It begins when somebody has led for a second.

    Returns:
        also how many calls the others received.
    """
    keys, calls = Keys(), count()
    world = world_of(kind, FIVE, keys=keys)
    begin(world)
    voter = next(host for host in reversed(world.hosts) if host is not world.leader())
    world.crash(voter)
    world.run(world.now_us + SECOND_US)
    others, signer = list(world.up()), keys.signer(voter.name)
    framing = Framing[Any](CHAIN, voter.name, kind.promises.grammar, signer, keys)

    def ask(_: object) -> None:
        term = max(host.replica.term for host in others) + 1
        for host in others:
            world.step(host, Received(voter.name, framing.seal(call(term), host.name)))
            next(calls)
        world.at(world.now_us + CALL_US, ask)

    ask(None)
    return *serve_requests(world, others), next(calls)


def _restless_voter(kind: Kind, call: Call) -> Answer:
    decided, changes, calls = restless_voter(kind, call)
    return Answer(
        f"{decided} of {REQUESTS} requests decided, {calls:,} calls for another leader, "
        f"{changes} changes of leader",
        harm=decided < REQUESTS,
    )


def favouring_leader(rtts_us: Mapping[str, int], leader: str) -> tuple[float, float]:
    """Compute what the slowest quorum gains by 200 rounds, honest and preferred by the leader.

    The leader of a Raft waits for whom it likes and reports their acknowledgements as the first:
    they are signed and real, only their order is not.

    Returns:
        mean participation of the 15 slowest followers, in points: honest, favoured.
    """
    order = sorted(rtts_us, key=rtts_us.__getitem__)
    slow = order[-SLOW:]
    honest = decide_round(rtts_us, EQUAL, leader, WeightMajority())
    credited = honest.credited if honest else ()
    return points_for(credited, leader, slow), points_for(slow, leader, slow)


def points_for(credited: Sequence[str], leader: str, members: Sequence[str]) -> float:
    """Compute the mean participation of some members after `ROUNDS` rounds, in points."""
    board = {name: ScoreParts(0, 0, 0, 0, 0, 0, 0) for name in NAMES}
    for k in range(1, ROUNDS + 1):
        board = after_round(board, round_number=k, leader=leader, acknowledged=credited)
    micro = sum(board[name].participation_micro for name in members)
    return micro / len(members) / POINT_MICRO


# All of them


def tell_lies(
    kind: Kind, calls: Sequence[tuple[Kind, Call]], favouring: tuple[float, float], weight: Answer
) -> dict[str, Answer]:
    """Tell every lie to a protocol.

    Args:
        calls: profiles to call for another leader in, and how: paper, hardened, and hardened with
            the claim to be asked to.
        favouring: see `favouring_leader`.
        weight: what comes of a voter that states a larger weight.
    """
    found = {lie: _two_sides(kind, *group) for lie, group in TWO_SIDES.items()}
    found["voter acknowledges what it does not keep"] = _forgetful_voter(kind)
    decided, changes = silent_leader(kind)
    found["leader sends heartbeats and ignores clients"] = Answer(
        f"{decided} of {REQUESTS} requests decided in 10 s; replacements of the leader: {changes}",
        harm=decided == 0,
    )
    profiles = ("paper", "hardened", "hardened, claiming to be asked to")
    for profile, (called, call) in zip(profiles, calls, strict=True):
        lie = f"voter asks for votes all the time ({profile})"
        found[lie] = _restless_voter(called, call)
    honest, favoured = favouring
    found["leader reports its friends' acknowledgements as the first"] = Answer(
        f"participation of the {SLOW} slowest after {ROUNDS} rounds: {favoured:.1f} points instead "
        f"of {honest:.1f}",
        harm=favoured > honest,
    )
    return found | {"voter states a larger weight than it has": weight}


def lies_to_raft(rtts_us: Mapping[str, int], leader: str) -> dict[str, Answer]:
    """Tell every lie to weighted Raft."""
    weight = "nothing: a reply carries no weight, it is read from the configuration"
    return tell_lies(
        WEIGHTED_RAFT,
        [
            (PAPER, vote_request),
            (WEIGHTED_RAFT, vote_request),
            (WEIGHTED_RAFT, vote_request_as_told),
        ],
        favouring_leader(rtts_us, leader),
        Answer(weight, harm=False),
    )
