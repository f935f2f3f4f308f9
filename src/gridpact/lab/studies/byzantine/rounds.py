"""Rounds of four microgrids, three of them delegates, in which one delegate fails or lies.

Source: [AEPS22], section 3.3 and figure 5: microgrids 2 to 4 are delegates, microgrid 1 is not.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from math import inf

from gridpact.consensus.sdbft.hardened.protocol import HARDENED as HARDENED_SDBFT
from gridpact.consensus.state_machine import Propose, Replica
from gridpact.core.codec import encode, sha256
from gridpact.lab.simulator.byzantine import Liar, only_to
from gridpact.lab.simulator.host import Host, Violation
from gridpact.lab.studies.byzantine.clearing import ACCEPTED, Market, Result
from gridpact.lab.studies.replicas import (
    JUDGE_US,
    SECOND_US,
    US_PER_MS,
    Clients,
    Kind,
    PaperDelegates,
    begin,
    world_of,
)

DELEGATES = ("mg2", "mg3", "mg4")
LEADER, RIVAL, BUYER = DELEGATES
"""The first leader and its rival sell, the third delegate buys."""
PAPER, HARDENED = "paper", "hardened"
PROFILES: dict[str, Kind] = {PAPER: PaperDelegates(), HARDENED: HARDENED_SDBFT}
LIMIT_US = 60 * SECOND_US
"""A round without a decision ends after this time."""
REFUSED = "refused"


@dataclass(frozen=True, slots=True)
class Case:
    """What goes wrong in a round; nothing when only `what` is given."""

    what: str
    dead: str = ""
    """Delegate that has crashed."""
    silent: str = ""
    """Delegate that receives messages and sends none."""
    refusing: str = ""
    """Delegate that refuses every result of others, and proposes none."""
    lie: Result | None = None
    """What `LEADER` proposes in place of the right result."""
    bids_with_leader: bool = False
    """Whether bids go to the leader alone, as in the paper. Else every delegate knows all bids, as
    on a ledger."""


@dataclass(frozen=True, slots=True)
class Message:
    """One message between delegates."""

    at_ms: float
    """When it was sent, since the first leader had a result."""
    sender: str
    receiver: str
    data: bytes
    """Its frame."""


@dataclass(frozen=True, slots=True)
class Round:
    """How a round went."""

    what: str
    profile: str
    leaders: tuple[str, ...]
    """Who proposed a result, in order."""
    verdicts: dict[str, str]
    """What each other delegate said of the first result."""
    decided: bytes
    """The result that all decided; empty when there is none."""
    took_ms: float
    """From the first leader's result until all delegates that are up had decided."""
    sent: Sequence[Message]
    """All messages of that time."""


def play(market: Market, profile: str, case: Case) -> Round:
    """Play one round: leaders solve, the others check, until every delegate has decided.

    Raises:
        Violation: two delegates decided differently, or a decision has no proof.
    """
    return _Player(market, profile, case).played()


class _Player:
    """Plays one round."""

    def __init__(self, market: Market, profile: str, case: Case) -> None:
        self._market, self._profile, self._case = market, profile, case
        self._lie = b"" if case.lie is None else encode(case.lie)
        self._proposed: dict[str, bytes] = {}
        """Result of each leader."""
        self._verdicts: dict[str, str] = {}
        self._sent: list[Message] = []
        world = world_of(PROFILES[profile], dict.fromkeys(DELEGATES, 1), wrap=self._wrapped)
        world.judge, world.judge_us = self._judge, JUDGE_US
        begin(world)
        if case.dead:
            world.crash(world.by_name[case.dead][0])
        self._world, self._begun_us = world, world.now_us
        world.sent = self._record
        self._clients = Clients(world, self._offer, self._waiting_at)

    def _wrapped(self, host: Host, honest: Replica) -> Replica:
        return Liar(honest, only_to(())) if host.name == self._case.silent else honest

    def _record(self, at_us: int, sender: str, receiver: str, data: bytes) -> None:
        at_ms = (at_us - self._begun_us) / US_PER_MS
        self._sent.append(Message(at_ms, sender, receiver, data))

    def _offer(self, host: Host) -> bytes:
        """Let a leader solve the bargain once, or take its lie."""
        if self._clients.decisions or host.name == self._case.refusing:
            return b""
        if host.name not in self._proposed:
            lie = self._lie if host.name == LEADER else b""
            self._proposed[host.name] = lie or encode(self._market.solved())
        return self._proposed[host.name]

    def _waiting_at(self) -> Sequence[Host]:
        return () if self._clients.decisions else list(self._world.up())

    def _judge(self, host: Host, data: bytes) -> bytes:
        """Answer for a delegate's application; see `World.judge`."""
        if data == self._proposed.get(host.name):
            return sha256(data)  # also a liar votes for its own result
        said = REFUSED
        if host.name != self._case.refusing:
            known = [host.name] if self._case.bids_with_leader else list(self._market.bids)
            said = self._market.judged(data, known)
        if len(self._proposed) == 1:
            self._verdicts.setdefault(host.name, said)
        return sha256(data) if said == ACCEPTED else b""

    def played(self) -> Round:
        """Run the world until all have decided."""
        world, decisions = self._world, self._clients.decisions
        up = len(list(world.up()))
        while len(decisions) < up and world.now_us < self._begun_us + LIMIT_US:
            world.run(world.now_us + US_PER_MS)
        is_done = len(decisions) == up
        return Round(
            what=self._case.what,
            profile=self._profile,
            leaders=tuple(self._proposed),
            verdicts=self._verdicts,
            decided=decisions[0].payload if is_done else b"",
            took_ms=(decisions[-1].at_us - self._begun_us) / US_PER_MS if is_done else inf,
            sent=self._sent,
        )


def results_decided(profile: str, one: Result, other: Result) -> int:
    """Count the results that honest delegates decide when a leader sends each another one.

    The leader runs twice with one key. Each of the two has a link to one honest delegate only, and
    the honest ones hear each other all the time.

    Args:
        one: a right result, for `RIVAL`.
        other: another right result, for `BUYER`.
    """
    world = world_of(PROFILES[profile], dict.fromkeys(DELEGATES, 1), twins=[LEADER])
    begin(world)
    first, rival, buyer, twin = world.hosts
    for here, there in ((first, buyer), (twin, rival), (first, twin)):
        here.links[there.index].cut += 1
        there.links[here.index].cut += 1
    honest = (rival, buyer)
    world.step(first, Propose(1, encode(one)))
    world.step(twin, Propose(1, encode(other)))
    clients = Clients(
        world,
        lambda host: encode(one) if host in honest and not clients.decisions else b"",
        lambda: () if clients.decisions else honest,
    )
    try:
        world.run(world.now_us + LIMIT_US)
    except Violation:
        return 2
    return len({decision.payload for decision in clients.decisions if decision.host in honest})
