"""A client that advances billing days, so that voting weights change under faults."""

import asyncio
import contextlib
from collections.abc import Iterator, Sequence
from random import Random

from gridpact.core.codec import sha256
from gridpact.core.errors import GridpactError
from gridpact.core.model import OPEN_PHASES, Phase, Verdict
from gridpact.lab.faults.clients import RETRY_DELAY_S, FaultClient
from gridpact.lab.faults.history import History
from gridpact.lab.workload import Signed, Workload
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.ledger.rules.keys import VOTING, VotingWeights
from gridpact.ledger.scores.voting import ELECTED, ELECTED_MIN
from gridpact.node.devnet import Devnet

SLOTS_A_DAY = 96


class DayClient(FaultClient):
    """Signs for the operator, price authority and meters, and runs days of one slot each.

    The other clients trade on the first day, which never ends. If validators are elected, the last
    member, which has no client, casts the only ballot and changes it every day.
    """

    def __init__(self, devnet: Devnet, workload: Workload, history: History, rng: Random) -> None:
        super().__init__(0, devnet, workload, history, rng)
        self.epoch = 0
        """Number of times that the ledger has changed the voting weights."""
        self._elected = {validator.party for validator in workload.genesis.validators}
        self.steps = self._days()
        """Batches to submit; each is sent once the previous one is in blocks."""

    async def _run_operation(self) -> None:
        """Submit the billing day's next transactions, and retry until all are committed."""
        batch = next(self.steps)
        self.doing = f"move market time, phase {self._workload.phase}"
        while not await self._is_done(batch):
            await self._disconnect()
            await asyncio.sleep(RETRY_DELAY_S)

    def _days(self) -> Iterator[list[Signed]]:
        """Yield the transaction batches of an endless sequence of days."""
        slot = 0
        while True:
            slot += SLOTS_A_DAY
            yield self._workload.tariffs(slot, 1) + self._ballots()
            for phase in OPEN_PHASES:
                if phase == Phase.METERED:
                    yield self._workload.readings(slot)
                yield [self._workload.move(phase, slot)]

    def _ballots(self) -> list[Signed]:
        """Return a ballot for a new validator set, or nothing if validators are not elected."""
        genesis, previous = self._workload.genesis, self._elected
        if genesis.voting != ELECTED:
            return []
        names = [validator.party for validator in genesis.validators]
        while self._elected == previous:
            count = self._rng.randint(ELECTED_MIN, len(names))
            self._elected = set(self._rng.sample(names, count))
        return [self._workload.ballot(self._workload.members[-1], sorted(self._elected))]

    async def _is_done(self, batch: Sequence[Signed]) -> bool:
        """Submit transactions and return whether all of them were committed."""
        with contextlib.suppress(TimeoutError, GridpactError):
            async with asyncio.timeout(self._draw_timeout_s()):
                engine = await self._connect()
                for signed in batch:
                    await engine.submit(*signed)
                outcomes = await engine.receipts([sha256(envelope) for envelope, _ in batch])
                (voting,) = await engine.values([VOTING])
                if isinstance(voting, VotingWeights):
                    self.epoch = voting.epoch
                self.faults += [
                    f"a step of market time was rejected with {Verdict(outcome.verdict).name}"
                    for outcome in outcomes
                    if isinstance(outcome, Receipt) and outcome.verdict != Verdict.ACCEPTED
                ]
                return all(isinstance(outcome, Receipt) for outcome in outcomes)
        return False
