"""The seeded faults of a rehearsal, and its change of validators."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import dataclass
from random import Random

from gridpact.community.trading.validators import OPERATOR
from gridpact.lab.faults.rehearsal.consortium import Consortium
from gridpact.lab.faults.rehearsal.office import DAY, FELLOWS, RehearsalOffice
from gridpact.lab.faults.rehearsal.village import compute_start_s
from gridpact.ledger.rules.seats import Seats, get_seats
from gridpact.operations.view import read_ledger

FAULTS = (
    "partition-follower",
    "partition-leader",
    "partition-no-quorum",
    "kill-follower",
    "kill-leader",
    "kill-office",
)
CHANGE = "change-validators"
NEWCOMER = "coop"
DURATION_S = (6, 20)
"""Range of a fault's real duration. The longer ones outlast a gate, so that slots can lapse."""
SETTLE_S = 2
"""Time allowed for committing the blocks that were in flight when a fault began."""
DAYS_PER_ROUND = 8
"""Each fault type occurs once per this many days, and at least once per rehearsal."""


@dataclass(frozen=True, slots=True)
class FaultRecord:
    """A fault that was injected."""

    fault: str
    validators: list[str]
    """The validators that were killed or cut off."""
    seconds: int
    blocks: int
    """Number of blocks that the unaffected validators committed during the fault."""
    blocks_cut_off: int
    """Blocks that the validators behind a partition committed."""


def plan_faults(days: int, rng: Random) -> list[str]:
    """Return the faults in order, with the change of validators in the middle."""
    rounds = -(-days // DAYS_PER_ROUND)
    plan = [fault for _ in range(rounds) for fault in rng.sample(FAULTS, len(FAULTS))]
    plan.insert(len(plan) // 2, CHANGE)
    return plan


class FaultSchedule:
    """Injects one fault at a time, spread evenly over the trading days."""

    def __init__(self, consortium: Consortium, office: RehearsalOffice, seed: int) -> None:
        self._consortium, self._office, self._rng = consortium, office, Random(f"{seed} faults")
        self.records: list[FaultRecord] = []

    async def run(self) -> None:
        """Inject all faults; each starts once the network has recovered from the previous one."""
        days = self._office.days
        plan = plan_faults(len(days), self._rng)
        first_s, end_s = compute_start_s(days[0]), compute_start_s(days[-1] + DAY)
        for index, fault in enumerate(plan):
            await self._office.sleep_until(first_s + (end_s - first_s) * index / len(plan))
            await (self._change_validators() if fault == CHANGE else self._inject(fault))

    async def _inject(self, fault: str) -> None:
        consortium = self._consortium
        statuses = await consortium.wait_until_caught_up()
        leader = max(statuses.values(), key=lambda status: status.term).leader
        order = self._rng.sample(sorted(statuses), len(statuses))
        action, _, target = fault.partition("-")
        names = {
            "follower": [name for name in order if name not in {leader, OPERATOR}][:1],
            "leader": [leader],
            "office": [OPERATOR],
            "no-quorum": order[:2],
        }[target]
        seconds = self._rng.randint(*DURATION_S)
        consortium.log(f"{fault}: {', '.join(names)} for {seconds} s")
        if action == "kill":
            consortium.kill(*names)
        else:
            consortium.switch.partition(names)
        await asyncio.sleep(SETTLE_S)
        before = await consortium.read_statuses()
        await asyncio.sleep(seconds - SETTLE_S)
        after = await consortium.read_statuses()
        if action == "kill":
            consortium.start(*names)
        else:
            consortium.switch.partition(())
        blocks = {name: after[name].height - before[name].height for name in before.keys() & after}
        others = max((blocks[name] for name in blocks if name not in names), default=0)
        cut_off = max(blocks.get(name, 0) for name in names)
        self.records.append(FaultRecord(fault, names, seconds, others, cut_off))
        await consortium.wait_until_caught_up()
        consortium.log(f"recovered; the others committed {others} blocks meanwhile")

    async def _change_validators(self) -> None:
        """Admit a fifth validator and remove a founder. Later quorums need the newcomer's vote."""
        consortium, leaver = self._consortium, self._rng.choice(FELLOWS[1:])
        consortium.log(f"{CHANGE}: {NEWCOMER} replaces {leaver}")
        await self._pass_proposal(1, "--admit", await self._office.create_candidate(NEWCOMER))
        await self._wait_for_seats(f"{NEWCOMER} is admitted", lambda seats: bool(seats.joining))
        await self._office.join(NEWCOMER)
        await self._wait_for_seats(f"{NEWCOMER} has its seat", lambda seats: not seats.joining)
        consortium.log(f"{NEWCOMER} has taken its seat")
        await self._pass_proposal(2, "--remove", leaver, against=leaver)
        await self._wait_for_seats(f"{leaver} is removed", lambda seats: bool(seats.former))
        await consortium.stop(leaver)
        consortium.log(f"{leaver} is removed and stopped")

    async def _pass_proposal(self, number: int, *change: str, against: str = "") -> None:
        """Submit a governance proposal, and let just enough other validators approve it to pass."""
        consortium = self._consortium
        await consortium.wait_until_caught_up()
        await consortium.run(OPERATOR, "proposal", "new", OPERATOR, *change)
        voters = sorted(consortium.nodes.keys() - {OPERATOR, against})
        for name in voters[: 2 * len(consortium.nodes) // 3]:
            await consortium.wait_until_caught_up()
            await consortium.run(name, "proposal", "approve", name, number)

    async def _wait_for_seats(self, what: str, condition: Callable[[Seats], bool]) -> None:
        async def check() -> bool:
            with read_ledger(self._office.ledger) as view:
                return condition(get_seats(view.genesis, view))

        await self._consortium.wait_until(what, check)
