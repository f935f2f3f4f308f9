"""The closed loop: voters commit each submission of a run, and its scores choose the voters.

The voters execute nothing. After their commit, the run's embedded engine executes a round once.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import cast

from gridpact.consensus.engines import ENGINES
from gridpact.consensus.quorum import majority
from gridpact.consensus.raft import Profile
from gridpact.core.codec import decode, encode
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Phase, Scenario, Verdict
from gridpact.core.model.consensus_policy import Offence
from gridpact.core.model.consensus_rounds import (
    Commit,
    ConsensusDay,
    ConsensusRound,
    ConsensusRun,
    Election,
)
from gridpact.lab.closed_loop.baseline import BASELINES, Baseline
from gridpact.lab.closed_loop.elections import Elections
from gridpact.lab.closed_loop.rounds import NoQuorumError
from gridpact.lab.closed_loop.voters import ONE_WAY_US, Voters
from gridpact.lab.simulator.timed.busy_hosts import draw_link_delays
from gridpact.lab.simulator.timed.commits import get_kind
from gridpact.lab.simulator.timed.replicas import SECOND_US
from gridpact.ledger.kernel.envelope import Envelope
from gridpact.ledger.rules.keys import Participation, participation_key
from gridpact.ledger.rules.transactions import Kind, MovePhase
from gridpact.ledger.scores.voting import BY_SCORE, DELEGATED, FIXED
from gridpact.node import EnginePort
from gridpact.node.engine.batch import BatchEngine
from gridpact.node.replica.blocks import BLOCK_BYTES_MAX, ITEM_BYTES, Block, Item
from gridpact.simulation.runner.genesis import billing_day
from gridpact.simulation.runner.rejected_orders import GATED
from gridpact.simulation.runner.simulated_voters import Execute, Quorum
from gridpact.simulation.scenario.setting_effects import NO_EFFECT

_GATES = {Phase.CLOSED, Phase.REVEALED, Phase.CLEARED}
"""The phases that end a period in which members send orders."""


class ClosedLoop:
    """The `SimulatedVoters` of one run, whose first `voters` members are the candidates.

    Raises:
        InputError: the scenario has misconduct that the protocol cannot face.
    """

    def __init__(self, scenario: Scenario, protocol: str, profile: Profile, voters: int) -> None:
        self._scenario, self._protocol, self._profile = scenario, protocol, profile
        self.candidates: Sequence[str] = [m.participant_id for m in scenario.members[:voters]]
        self._links = draw_link_delays(self.candidates, scenario.seed, ONE_WAY_US)
        self._voters = Voters(get_kind(protocol, profile), self._links, scenario.seed)
        has_wrong_blocks = any(row.offence is Offence.WRONG_BLOCK for row in scenario.misconduct)
        if has_wrong_blocks and self._voters.is_raft:
            message = f"the voters of {protocol} check no blocks, so none can reject a wrong one"
            raise InputError([Problem("misconduct", f"{message}; choose an engine such as sdbft")])
        self._elections = Elections(scenario, self.candidates, protocol, profile)
        self._baseline = None
        if name := BASELINES.get(protocol):
            self._baseline = Baseline(name, profile, self._links, scenario.seed, scenario.days)
        self._engine: BatchEngine
        self._election: Election
        self._days: list[ConsensusDay] = []
        """The days that have ended."""
        self._rounds: list[ConsensusRound] = []
        """Today's rounds."""
        self._round_number = 0
        self._final: Commit | None = None
        """The commit that made the last day final."""

    @property
    def _today(self) -> str:
        return billing_day(self._scenario, len(self._days))

    def _list_offenders(self, offence: Offence) -> set[str]:
        return self._scenario.list_offenders(offence, len(self._days))

    async def begin(self, engine: EnginePort) -> None:
        """Seat the first day's voters, before anything is submitted."""
        self._engine = cast("BatchEngine", engine)
        await self._elect()

    async def end_day(self) -> None:
        """Choose the next day's voters by the scores that the ledger has now."""
        election = self._election
        fields = election.standings, election.scores_micro, election.weights, election.banned
        self._days.append(ConsensusDay(*fields, self._today, tuple(self._rounds)))
        self._rounds = []
        await self._elect()

    async def _elect(self) -> None:
        self._election = await self._elections.hold(self._engine)
        if len(self._days) == self._scenario.days:
            return
        self._voters.seat(
            self._election.weights,
            self._list_offenders(Offence.OFFLINE),
            self._list_offenders(Offence.WRONG_BLOCK),
            restart=self._scenario.consensus.daily_elections,
        )
        if self._baseline is not None:
            self._baseline.begin_day(self._election.weights)

    async def commit(self, items: Sequence[Item], execute: Execute) -> list[Verdict]:
        """Commit and execute a submission, and return the result codes in its own order.

        Orders and the gate closure that follows them form one submission. If it takes longer than
        the members' lead, or if a wrong block replaces it, the gate closes first.

        Raises:
            InputError: the voters have no quorum.
        """
        envelopes = [decode(Envelope, envelope) for envelope, _ in items]
        moves = [decode(MovePhase, e.public) for e in envelopes if e.kind == Kind.PHASE]
        rounds = [self._commit_block(block) for block in _split_into_blocks(items)]
        elapsed_us = sum(row.commit.commit_us for row in rounds)
        is_slow = elapsed_us > self._scenario.consensus.order_lead_s * SECOND_US
        is_lost = is_slow or any(row.commit.is_wrong for row in rounds)
        is_late = is_lost and any(move.phase in _GATES for move in moves)
        late = [is_late and envelope.kind in GATED for envelope in envelopes]
        order = sorted(range(len(items)), key=late.__getitem__)
        verdicts = dict(zip(order, await execute([items[index] for index in order]), strict=True))
        if moves:
            start_s, phase = moves[-1].first_start_s, Phase(moves[-1].phase).name.lower()
            rounds[-1] = replace(rounds[-1], start_s=start_s, phase=phase, late_orders=sum(late))
        if any(move.phase == Phase.FINAL for move in moves):
            self._final = rounds[-1].commit
        # The engine has not stored the block yet that holds the last of these transactions.
        self._rounds += [replace(row, block=self._engine.application.height + 1) for row in rounds]
        return [verdicts[index] for index in range(len(items))]

    def _commit_block(self, items: list[Item]) -> ConsensusRound:
        self._round_number += 1
        block = encode(Block(self._round_number, 0, bytes(32), items))
        try:
            commit = self._voters.commit(block)
        except NoQuorumError:
            seated = self._election.weights.keys()
            faulty = self._list_offenders(Offence.OFFLINE)
            faulty |= self._list_offenders(Offence.WRONG_BLOCK)
            message = (
                f"on {self._today}, {len(seated & faulty)} of {len(seated)} voters are offline or "
                f"propose wrong blocks, so {self._protocol} has no quorum; name fewer members"
            )
            raise InputError([Problem("misconduct", message)]) from None
        self._elections.ban(commit.replaced)
        baseline = self._baseline.repeat(block, commit.leader) if self._baseline else None
        return ConsensusRound(
            self._round_number, 0, self._today, None, "", len(items), len(block), commit, baseline
        )

    async def acknowledged(self, market: str, _round_number: int) -> Quorum | None:
        """Return the quorum that made the last day final; None if the protocol reports none.

        Ours: the ledger accepts only a majority of its own weights, which differ far less than the
        paper's. So the followers for which the leader waited come first, and then the next nearest.
        """
        (stored,) = await self._engine.values([participation_key(market)])
        final = self._final
        if not (isinstance(stored, Participation) and final and final.acknowledged):
            return None
        weights = dict(stored.weights)
        if final.leader not in weights:
            return None
        online = self._election.weights.keys() - self._list_offenders(Offence.OFFLINE)
        waited_for, leader = final.acknowledged, final.leader
        followers = sorted(
            (weights.keys() & online) - {leader},
            key=lambda name: (
                name not in waited_for,
                self._links[leader, name],
                name,
            ),
        )
        weight, total = weights[leader], sum(weights.values())
        for count, name in enumerate(followers, 1):
            weight += weights[name]
            if majority(weight, total):
                return Quorum(leader, sorted(followers[:count]))
        return None

    def build_result(self) -> ConsensusRun:
        """Return the voters and the rounds of all days."""
        return ConsensusRun(
            protocol=self._protocol,
            profile=self._profile.value,
            baseline=BASELINES.get(self._protocol, ""),
            days=tuple(self._days),
            next_election=self._election,
            score=self._elections.score_name,
            elects=self._elections.elects,
        )

    def list_warnings(self) -> list[str]:
        """Return a warning for each setting of the consensus that had no effect."""
        scenario, protocol, warnings = self._scenario, self._protocol, []
        expects_scores = (
            ENGINES[protocol].named_after_scores
            or scenario.consensus.score is not None
            or scenario.voting != FIXED
        )
        if expects_scores and not any(day.scores_micro for day in self._days):
            needed = DELEGATED if protocol in {"score-dpos", "sdbft"} else BY_SCORE
            reason = f'{protocol} needs "{needed}", two days, and members that earn scores'
            if protocol == "raft" and not self._elections.score_name:
                reason = "plain Raft has no weights; choose weighted-raft"
            warnings.append(f"market.voting{NO_EFFECT}all votes count equally, because {reason}")
        if scenario.participation_permille and not self._voters.is_raft:
            reason = f"only Raft reports which voters took part, and the engine is {protocol}"
            warnings.append(f"market.participation_permille rewards nobody: {reason}")
        for number, row in enumerate(scenario.misconduct, 1):
            days = row.first_day.isoformat(), row.last_day.isoformat()
            seats = [day.weights for day in self._days if days[0] <= day.day <= days[1]]
            has_seat = any(name in weights for weights in seats for name in row.members)
            if row.offence is not Offence.DEFAULT and not has_seat:
                reason = "none of its members had a seat on its days"
                warnings.append(f"misconduct[{number}]{NO_EFFECT}{reason}")
        return warnings


def _split_into_blocks(items: Sequence[Item]) -> Iterator[list[Item]]:
    """Split a submission into parts that each fit into one proposal."""
    block: list[Item] = []
    size = 0
    for item in items:
        item_bytes = sum(map(len, item)) + ITEM_BYTES
        if block and size + item_bytes > BLOCK_BYTES_MAX:
            yield block
            block, size = [], 0
        block.append(item)
        size += item_bytes
    yield block
