"""The office's routine in a rehearsal: imports, a change of fees, and each month's closing."""

from collections.abc import Sequence
from datetime import date
from random import Random
from typing import NamedTuple

from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.lab.faults.rehearsal.office import DAY, DEPUTY, WAIT_S, RehearsalOffice
from gridpact.lab.faults.rehearsal.readings import FileDelivery
from gridpact.lab.faults.rehearsal.takeover import lose_office, name_deputy
from gridpact.lab.faults.rehearsal.village import compute_start_s, get_change_day

LATE_SHARE = FAULTY_SHARE = 0.15
"""Probabilities that a day's file comes after the deadline, and that a second file corrects it."""


class Task(NamedTuple):
    """A step of the office's routine."""

    due_s: int
    """Market time at which the step is due, in Unix seconds."""
    action: str
    """`change-fees`, `import`, `import-faulty`, or on a final day `import-late` or `close`."""
    day: date


def plan_routine(days: Sequence[date], seed: int, speed: int) -> list[Task]:
    """Return the office's tasks, in order of time.

    The first day's file is faulty and the second is late. If their month is not the last, both are
    corrected only after it is closed.
    """
    rng, change_day = Random(f"{seed} routine"), get_change_day(days)
    tasks = [Task(compute_start_s(change_day), "change-fees", change_day)]
    last_s = compute_start_s(days[-1] + DAY) + WAIT_S * speed
    for index, day in enumerate(days):
        end_s = compute_start_s(day + DAY)
        late_s = min(end_s + WAIT_S * speed + rng.randint(2, 4) * 24 * SECONDS_PER_HOUR, last_s)
        draw = rng.random()
        if index == 0 or (index > 1 and draw < FAULTY_SHARE):
            tasks += [Task(end_s, "import-faulty", day), Task(late_s, "import-late", day)]
        elif index == 1 or draw < FAULTY_SHARE + LATE_SHARE:
            tasks.append(Task(late_s, "import-late", day))
        else:
            tasks.append(Task(end_s, "import", day))
        if (day + DAY).day == 1:
            tasks.append(Task(end_s + WAIT_S * speed + 1, "close", day))
    return sorted(tasks)


async def follow_routine(
    office: RehearsalOffice, files: FileDelivery, violations: list[str]
) -> None:
    """Do each task at its time. The office is destroyed right after it has closed its first month.

    Args:
        violations: receives those that do not stop the rehearsal.
    """
    consortium, village = office.consortium, office.village
    async with consortium.calm:
        await name_deputy(office)
    for due_s, action, day in plan_routine(office.days, village.seed, office.speed):
        await office.sleep_until(due_s)
        if action in {"import-late", "close"}:
            await office.wait_until_final(day)
        if action == "change-fees":
            async with consortium.calm:
                office.write_fees(village.build_terms(office.days))
                await consortium.pass_proposal(office.name, "--fees")
        elif action == "close":
            async with consortium.calm:
                await files.prepare_close(day)
                await office.run("close", period := f"{day:%Y-%m}")
                if office.name != DEPUTY:
                    violations += await lose_office(office, period)
        else:
            await files.deliver(day, is_faulty=action == "import-faulty")
        consortium.log(f"office: {action} {day}")
