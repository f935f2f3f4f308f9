"""The daily choice of the simulated voters and their weights, from the scores on the ledger."""

from collections.abc import Iterable, Mapping, Sequence
from numbers import Real

from gridpact.consensus.engines import ENGINES, PUBLISHED_ENGINES
from gridpact.consensus.raft import Profile
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Scenario
from gridpact.core.model.consensus_policy import Standing
from gridpact.core.model.consensus_rounds import Election
from gridpact.core.user_functions import call_user_function, name_function, show_value
from gridpact.ledger.rules.keys import composite_key, score_key
from gridpact.ledger.scores.delegates import CANDIDATES_A_DELEGATE, elect_by_score
from gridpact.ledger.scores.voting import BY_SCORE, DELEGATED, ELECTED_MIN, WEIGHT_MAX
from gridpact.ledger.scores.voting_by_score import weights_by_score
from gridpact.ledger.settlement.composite_score import CompositeParts, composite_micro
from gridpact.ledger.settlement.score_parts import (
    POINT_MICRO,
    ScoreParts,
    first_parts,
    member_score_micro,
)
from gridpact.node import EnginePort

SCORE_MAX = 10**12
"""Highest value of a user's score, whose millionths must fit into a table's 64 bits."""


class Elections:
    """The rule by which scores become seats and weights, and the bans that are in force."""

    def __init__(
        self, scenario: Scenario, candidates: Sequence[str], engine: str, profile: Profile
    ) -> None:
        self._scenario, self._candidates, self._profile = scenario, candidates, profile
        self.elects = scenario.voting == DELEGATED
        # As published, the other protocols count their voters equally.
        has_weights = profile is Profile.HARDENED or engine not in PUBLISHED_ENGINES
        self.weighs = engine == "weighted-raft" or (
            scenario.voting == BY_SCORE and has_weights and ENGINES[engine].weighted
        )
        self._score = scenario.consensus.score or ("wang24" if self.elects else "xiong23")
        self._bans_left: dict[str, int] = {}
        """Number of further elections from which each member is excluded."""

    @property
    def score_name(self) -> str:
        """The name of the score that decides; empty if the voters use none."""
        if not (self.elects or self.weighs):
            return ""
        return self._score if isinstance(self._score, str) else name_function(self._score)

    def ban(self, members: Iterable[str]) -> None:
        """Exclude replaced leaders from the next elections. Source: [WANG24], 3.3.2."""
        if self.elects:
            self._bans_left |= dict.fromkeys(members, self._scenario.consensus.ban_days)

    async def hold(self, engine: EnginePort) -> Election:
        """Choose the voters by the ledger's present scores.

        Raises:
            InputError: the user's score function returned an invalid value.
            UserFunctionError: it raised an exception.
        """
        standings = await self._read_standings(engine)
        scores = {row.member: self._rate(row) for row in standings} if self.score_name else {}
        if not any(scores.values()):
            scores = {}
        banned = {name for name, left in self._bans_left.items() if left}
        self._bans_left = {name: self._bans_left[name] - 1 for name in banned}
        seated = list(self._candidates)
        if self.elects:
            seats = max(ELECTED_MIN, len(seated) // CANDIDATES_A_DELEGATE)
            seated = elect_by_score({}, scores, [n for n in seated if n not in banned], seats)
            # Ours: if too few candidates are left, the best of the banned ones fill the seats.
            seated += elect_by_score({}, scores, banned, seats - len(seated))
        weights = dict.fromkeys(seated, 1)
        if self.weighs and any(scores.get(name) for name in seated):
            weights = self._weigh({name: scores[name] for name in seated})
        return Election(standings, scores, weights, tuple(sorted(banned - weights.keys())))

    def _weigh(self, scores: Mapping[str, int]) -> dict[str, int]:
        if self._profile is Profile.HARDENED:
            return weights_by_score(scores)
        # [XIONG23], 4.1, weighs in proportion to the score. A member without points stays a voter,
        # so that it still receives the blocks.
        best = max(scores.values())
        return {name: max(1, WEIGHT_MAX * score // best) for name, score in scores.items()}

    def _rate(self, standing: Standing) -> int:
        """Return a member's score in millionths of a point."""
        if isinstance(self._score, str):
            return int(round(POINT_MICRO * getattr(standing, self._score)))  # noqa: RUF046

        def describe() -> str:
            return f"the score {self.score_name} for {standing.member}"

        score: object = call_user_function(self._score, describe, standing)
        if not isinstance(score, Real) or not 0 <= float(score) <= SCORE_MAX:
            message = f"returned {show_value(score)}; return a number from 0 to {SCORE_MAX:.0e}"
            raise InputError([Problem(describe(), message)])
        return round(POINT_MICRO * float(score))

    async def _read_standings(self, engine: EnginePort) -> tuple[Standing, ...]:
        names, market = self._candidates, self._scenario.market_id
        all_parts = await engine.values([score_key(name, market) for name in names])
        composites = await engine.values([composite_key(name, market) for name in names])
        standings = []
        for name, stored, composite in zip(names, all_parts, composites, strict=True):
            parts = stored if isinstance(stored, ScoreParts) else first_parts(has_quota=False)
            values_micro = (
                parts.credit_micro,
                parts.volume_micro,
                parts.participation_micro,
                parts.certificates_micro,
                parts.carbon_micro or 0,
                member_score_micro(parts, self._scenario.participation_permille),
                composite_micro(composite) if isinstance(composite, CompositeParts) else 0,
            )
            standings.append(Standing(name, *(value / POINT_MICRO for value in values_micro)))
        return tuple(standings)
