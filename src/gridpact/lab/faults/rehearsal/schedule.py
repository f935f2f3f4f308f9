"""The seeded faults of a rehearsal, with its rotations of keys and rollbacks."""

import asyncio
from dataclasses import dataclass
from random import Random

from gridpact.lab.faults.rehearsal.office import DAY, WITNESS, RehearsalOffice
from gridpact.lab.faults.rehearsal.rollback import roll_back
from gridpact.lab.faults.rehearsal.rotations import rotate_keys
from gridpact.lab.faults.rehearsal.village import compute_start_s

FAULTS = (
    "partition-follower",
    "partition-leader",
    "partition-no-quorum",
    "kill-follower",
    "kill-leader",
    "kill-office",
)
ROTATE, ROLL_BACK = "rotate-keys", "roll-back"
STEPS = (*FAULTS, ROTATE, ROLL_BACK)
DURATION_S = (6, 20)
"""Range of a fault's real duration. The longer ones outlast a gate, so that slots can lapse."""
SETTLE_S = 2
"""Time allowed for committing the blocks that were in flight when a fault began."""
DAYS_PER_ROUND = 8
"""Each step occurs once per this many days, and at least once per rehearsal."""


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
    """Return the steps in order."""
    rounds = -(-days // DAYS_PER_ROUND)
    return [step for _ in range(rounds) for step in rng.sample(STEPS, len(STEPS))]


class FaultSchedule:
    """Injects one fault at a time, spread evenly over the trading days."""

    def __init__(self, office: RehearsalOffice, seed: int) -> None:
        self._consortium, self._office, self._rng = (
            office.consortium,
            office,
            Random(f"{seed} faults"),
        )
        self.records: list[FaultRecord] = []
        self.rotations: list[str] = []
        self.rollbacks: list[str] = []

    async def run(self) -> None:
        """Inject all faults; each starts once the network has recovered from the previous one."""
        days = self._office.days
        plan = plan_faults(len(days), self._rng)
        first_s, end_s = compute_start_s(days[0]), compute_start_s(days[-1] + DAY)
        for index, fault in enumerate(plan):
            await self._office.sleep_until(first_s + (end_s - first_s) * index / len(plan))
            async with self._consortium.calm:
                if fault == ROTATE:
                    await self._rotate_keys()
                elif fault == ROLL_BACK:
                    await self._roll_back()
                else:
                    await self._inject(fault)

    async def _rotate_keys(self) -> None:
        # Each round takes another validator, as long as there is one.
        names = self._rng.sample(sorted(self._consortium.nodes), len(self._consortium.nodes))
        validator = min(names, key=lambda name: f"signing {name}" in self.rotations)
        member = self._rng.choice(self._office.village.members)
        self.rotations += await rotate_keys(self._office, validator, member)

    async def _roll_back(self) -> None:
        # The witness would lose the files that arrive between the copy and the rollback.
        names = sorted(self._consortium.nodes.keys() - {self._office.name, WITNESS})
        name, other = self._rng.sample(names, 2)
        await self._consortium.wait_until_caught_up()
        await roll_back(self._consortium, name, other)
        self.rollbacks.append(name)

    async def _inject(self, fault: str) -> None:
        consortium = self._consortium
        statuses = await consortium.wait_until_caught_up()
        order = self._rng.sample(sorted(statuses), len(statuses))
        # CometBFT has no leader, since its validators propose in turn.
        leader = max(statuses.values(), key=lambda status: status.term).leader or order[-1]
        action, _, target = fault.partition("-")
        names = {
            "follower": [name for name in order if name not in {leader, self._office.name}][:1],
            "leader": [leader],
            "office": [self._office.name],
            "no-quorum": order[:2],
        }[target]
        seconds = self._rng.randint(*DURATION_S)
        consortium.log(f"{fault}: {', '.join(names)} for {seconds} s")
        if action == "kill":
            consortium.kill(*names)
        else:
            self._office.switch.partition(names)
        await asyncio.sleep(SETTLE_S)
        before = await consortium.read_statuses()
        await asyncio.sleep(seconds - SETTLE_S)
        after = await consortium.read_statuses()
        if action == "kill":
            consortium.start(*names)
        else:
            self._office.switch.partition(())
        blocks = {name: after[name].height - before[name].height for name in before.keys() & after}
        others = max((blocks[name] for name in blocks if name not in names), default=0)
        cut_off = max(blocks.get(name, 0) for name in names)
        self.records.append(FaultRecord(fault, names, seconds, others, cut_off))
        # Without a quorum all heights stayed equal, so only a new block shows the recovery.
        await consortium.wait_for_blocks(1)
        await consortium.wait_until_caught_up()
        consortium.log(f"recovered; the others committed {others} blocks meanwhile")
