"""Rounds of four microgrids, three of them delegates, with one crashed or Byzantine delegate.

Source: [AEPS22], section 3.3 and figure 5: microgrids 2 to 4 are delegates, microgrid 1 is not.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from math import inf

from gridpact.consensus.sdbft.hardened.protocol import HARDENED as HARDENED_SDBFT
from gridpact.consensus.state_machine import Effect, Event, Propose, Replica, TimerFired
from gridpact.core.codec import encode, sha256
from gridpact.lab.simulator.byzantine import ByzantineReplica, only_to
from gridpact.lab.simulator.host import Host, Violation
from gridpact.lab.simulator.timed.replicas import (
    SECOND_US,
    US_PER_MS,
    VALIDATION_US,
    Clients,
    Kind,
    PaperDelegates,
    begin,
    world_of,
)
from gridpact.papers.aeps22.byzantine.clearing import ACCEPTED, Market, Result

DELEGATES = ("mg2", "mg3", "mg4")
LEADER, RIVAL, BUYER = DELEGATES
"""The first leader and its rival are sellers; the third delegate is a buyer."""
PAPER, HARDENED = "paper", "hardened"
PROFILES: dict[str, Kind] = {PAPER: PaperDelegates(), HARDENED: HARDENED_SDBFT}
LIMIT_US = 60 * SECOND_US
"""A round without a decision ends after this time."""
REFUSED = "refused"


@dataclass(frozen=True, slots=True)
class Case:
    """The fault injected into a round; a case with only a description has none."""

    what: str
    dead: str = ""
    """Delegate that has crashed."""
    silent: str = ""
    """Delegate that receives messages and sends none."""
    refusing: str = ""
    """Delegate that rejects every result from the others and proposes none itself."""
    forged: Result | None = None
    """Tampered result that `LEADER` proposes instead of the correct one."""
    bids_with_leader: bool = False
    """Whether bids go only to the leader, as we read 3.3. Otherwise every delegate knows all
    bids, as on a ledger.
    """
    solves_again: bool = False
    """Whether followers solve all bids again and compare bytes, instead of checking a proof."""
    unverified: bool = False
    """Whether delegates sign any result without verifying it."""
    no_timeouts: bool = False
    """Whether delegates' timers never fire, so that they wait for a leader for ever."""


@dataclass(frozen=True, slots=True)
class Message:
    """One message between delegates."""

    at_ms: float
    """Send time, counted from the first leader's result."""
    sender: str
    receiver: str
    data: bytes
    """The encoded frame."""


@dataclass(frozen=True, slots=True)
class Round:
    """Outcome of a round."""

    what: str
    profile: str
    leaders: tuple[str, ...]
    """Delegates that proposed a result, in order."""
    verdicts: dict[str, str]
    """Verdict of each other delegate on the first result."""
    decided: bytes
    """The result that all delegates committed; empty if there is none."""
    took_ms: float
    """Time from the first leader's result until all live delegates had committed."""
    sent: Sequence[Message]
    """All messages sent during that time."""


def simulate_round(market: Market, profile: str, case: Case) -> Round:
    """Simulate one round, in which leaders solve and the others verify until all have committed.

    Raises:
        Violation: two delegates committed different results, or a commit has no proof.
    """
    return _RoundSimulation(market, profile, case).run()


class _WithoutTimers(ByzantineReplica):
    """An honest replica whose timers never fire."""

    def step(self, event: Event, now_ms: int) -> list[Effect]:
        return [] if isinstance(event, TimerFired) else super().step(event, now_ms)


class _RoundSimulation:
    """Simulation of one round."""

    def __init__(self, market: Market, profile: str, case: Case) -> None:
        self._market, self._profile, self._case = market, profile, case
        self._forged = b"" if case.forged is None else encode(case.forged)
        self._proposed: dict[str, bytes] = {}
        """The result that each leader proposed."""
        self._verdicts: dict[str, str] = {}
        self._sent: list[Message] = []
        world = world_of(PROFILES[profile], dict.fromkeys(DELEGATES, 1), wrap=self._wrap)
        world.validate, world.validation_us = self._validate, VALIDATION_US
        begin(world)
        if case.dead:
            world.crash(world.by_name[case.dead][0])
        self._world, self._begun_us = world, world.now_us
        world.sent = self._record
        self._clients = Clients(world, self._offer, self._waiting_at)

    def _wrap(self, host: Host, honest: Replica) -> Replica:
        if self._case.no_timeouts:
            return _WithoutTimers(honest, lambda send: (send,))
        return ByzantineReplica(honest, only_to(())) if host.name == self._case.silent else honest

    def _record(self, at_us: int, sender: str, receiver: str, data: bytes) -> None:
        at_ms = (at_us - self._begun_us) / US_PER_MS
        self._sent.append(Message(at_ms, sender, receiver, data))

    def _offer(self, host: Host) -> bytes:
        """Return the clearing that a leader proposes, tampered or correct; empty if it has none."""
        if self._clients.decisions or host.name == self._case.refusing:
            return b""
        if host.name not in self._proposed:
            forged = self._forged if host.name == LEADER else b""
            self._proposed[host.name] = forged or encode(self._market.solve())
        return self._proposed[host.name]

    def _waiting_at(self) -> Sequence[Host]:
        return () if self._clients.decisions else list(self._world.up())

    def _validate(self, host: Host, data: bytes) -> bytes:
        """Validate a proposal for a delegate's application; see `World.validate`."""
        if self._case.unverified or data == self._proposed.get(host.name):
            return sha256(data)  # a Byzantine leader votes for its own result too
        if host.name == self._case.refusing:
            verdict = REFUSED
        elif self._case.solves_again:
            verdict = self._market.solve_and_compare(data)
        else:
            known = [host.name] if self._case.bids_with_leader else list(self._market.bids)
            verdict = self._market.validate(data, known)
        if len(self._proposed) == 1:
            self._verdicts.setdefault(host.name, verdict)
        return sha256(data) if verdict == ACCEPTED else b""

    def run(self) -> Round:
        """Run until all live delegates have committed or the time limit is reached."""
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


def count_committed_results(
    profile: str,
    for_rival: Result,
    for_buyer: Result,
    validate: Callable[[bytes], str] = lambda _: ACCEPTED,
) -> int:
    """Count the different results that honest delegates commit when the leader equivocates.

    The leader runs as two twins with the same key. Each twin is connected to only one honest
    delegate, and the honest delegates stay connected to each other.

    Args:
        for_rival: a correct result, sent to `RIVAL`.
        for_buyer: a different correct result, sent to `BUYER`.
        validate: the honest delegates' check. By default both results pass, as with a proof.
    """
    world = world_of(PROFILES[profile], dict.fromkeys(DELEGATES, 1), twins=[LEADER])
    world.validate = lambda host, data: (
        sha256(data) if host.name == LEADER or validate(data) == ACCEPTED else b""
    )
    begin(world)
    first, rival, buyer, twin = world.hosts
    for here, there in ((first, buyer), (twin, rival), (first, twin)):
        here.links[there.index].cut += 1
        there.links[here.index].cut += 1
    honest = (rival, buyer)
    world.step(first, Propose(1, encode(for_rival)))
    world.step(twin, Propose(1, encode(for_buyer)))
    clients = Clients(
        world,
        lambda host: encode(for_rival) if host in honest and not clients.decisions else b"",
        lambda: () if clients.decisions else honest,
    )
    try:
        world.run(world.now_us + LIMIT_US)
    except Violation:
        # The invariant checker stops the run at the first pair of conflicting commits.
        return 2
    return len({decision.payload for decision in clients.decisions if decision.host in honest})
