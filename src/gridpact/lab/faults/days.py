"""Whole billing days while clients trade, so that voting weights change under faults."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Iterator, Sequence
from random import Random

from gridpact.core.codec import sha256
from gridpact.core.errors import GridpactError
from gridpact.core.model import OPEN_PHASES, Phase, Verdict
from gridpact.lab.faults.clients import AGAIN_S, FaultClient
from gridpact.lab.faults.history import History
from gridpact.lab.workload import Signed, Workload
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.ledger.rules.keys import VOTING, VotingWeights
from gridpact.ledger.rules.voting import ELECTED, ELECTED_MIN
from gridpact.node.devnet import Devnet

SLOTS_A_DAY = 96


class DayClient(FaultClient):
    """Signs for operator, price authority and meters: one day after the other, of one slot each.

    Clients trade on the first day, which never ends. Where members elect who decides, the last
    one, who is no client, votes alone and for others each day.
    """

    def __init__(
        self, devnet: Devnet, workload: Workload, history: History, chance: Random
    ) -> None:
        super().__init__(0, devnet, workload, history, chance)
        self.epoch = 0
        """How often the ledger has changed the voting weights."""
        self._elected = {validator.party for validator in workload.genesis.validators}
        self.steps = self._days()
        """What is sent next, a batch after the one before is in blocks."""

    async def _one(self) -> None:
        """Take the next step of a day, however often it has to be said."""
        batch = next(self.steps)
        self.doing = f"move market time, phase {self._workload.phase}"
        while not await self._is_done(batch):
            await self._leave()
            await asyncio.sleep(AGAIN_S)

    def _days(self) -> Iterator[list[Signed]]:
        """Write the transactions of days without end."""
        slot = 0
        while True:
            slot += SLOTS_A_DAY
            yield self._workload.tariffs(slot, 1) + self._ballots()
            for phase in OPEN_PHASES:
                if phase == Phase.METERED:
                    yield self._workload.readings(slot)
                yield [self._workload.move(phase, slot)]

    def _ballots(self) -> list[Signed]:
        """Write a vote for other validators than the last; none where nobody is elected."""
        genesis, held = self._workload.genesis, self._elected
        if genesis.voting != ELECTED:
            return []
        names = [validator.party for validator in genesis.validators]
        while self._elected == held:
            count = self._chance.randint(ELECTED_MIN, len(names))
            self._elected = set(self._chance.sample(names, count))
        return [self._workload.ballot(self._workload.members[-1], sorted(self._elected))]

    async def _is_done(self, batch: Sequence[Signed]) -> bool:
        """Hand a batch in, and tell whether all of it is in blocks."""
        with contextlib.suppress(TimeoutError, GridpactError):
            async with asyncio.timeout(self._patience_s()):
                engine = await self._anyone()
                for signed in batch:
                    await engine.submit(*signed)
                outcomes = await engine.receipts([sha256(envelope) for envelope, _ in batch])
                (voting,) = await engine.values([VOTING])
                if isinstance(voting, VotingWeights):
                    self.epoch = voting.epoch
                self.faults += [
                    f"{Verdict(outcome.verdict).name} to a step of market time"
                    for outcome in outcomes
                    if isinstance(outcome, Receipt) and outcome.verdict != Verdict.ACCEPTED
                ]
                return all(isinstance(outcome, Receipt) for outcome in outcomes)
        return False
