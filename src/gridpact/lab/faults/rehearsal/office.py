"""The office of a rehearsal: it founds the market, imports readings and closes months."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Sequence
from datetime import date, timedelta
from random import Random
from typing import NamedTuple

from gridpact.community.office import LEDGER, MARKET, SETTINGS
from gridpact.community.trading.validators import OPERATOR
from gridpact.core.model import Phase, SlotState
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.lab.faults.rehearsal.consortium import Consortium, RehearsalError
from gridpact.lab.faults.rehearsal.village import ZONE, Village, compute_start_s
from gridpact.lab.invoice_sender import fill_in_sender
from gridpact.ledger.rules.keys import slot_key
from gridpact.node.engine.clock import compute_market_time_s
from gridpact.operations.view import read_ledger

FELLOWS = ("standby", "stadtwerk", "gemeinde")
"""The founding organisations besides the operator. The first is the standby operator."""
GENESIS = f"{OPERATOR}/genesis.json"
OPENING_S, GATE_S, WAIT_S = 90, 8, 30
"""Durations in real seconds of the founding, of a gate and of the wait for readings.

They are long enough for the founding, a failover and an import.
"""
DAY = timedelta(days=1)
LATE_SHARE = FAULTY_SHARE = 0.15
"""Probabilities that a day's file comes after the deadline, and that a second file corrects it."""
ATTEMPTS = 4
"""Attempts per command, since one fails if the office's node is down for too long."""


class Task(NamedTuple):
    """A step of the office's routine."""

    due_s: int
    """Market time at which the step is due, in Unix seconds."""
    action: str
    """`import`, `import-faulty`, `import-late` or `close`; the last two wait for a final day."""
    day: date


def plan_routine(days: Sequence[date], seed: int, speed: int) -> list[Task]:
    """Return the office's meter file imports and month closings, in order of time.

    The first day's file is faulty and the second is late. If their month is not the last, both are
    corrected only after it is closed.
    """
    rng, tasks = Random(f"{seed} routine"), []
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


class RehearsalOffice:
    """Runs the office's commands, by the rehearsal's clock."""

    def __init__(
        self, consortium: Consortium, village: Village, days: Sequence[date], speed: int
    ) -> None:
        self._consortium, self._village, self.days, self._speed = consortium, village, days, speed
        self._files = consortium.folder / "files"
        self.ledger = consortium.folder / OPERATOR / LEDGER
        self.repeated_commands = 0

    async def create_candidate(self, name: str) -> str:
        """Give an organisation a host and its keys, and return its candidate file."""
        host, file = self._consortium.switch.add_host(name), f"{name}.candidate"
        options = ("--name", name, "--host", host, "-o", file)
        await self._consortium.run(name, "community", "candidate", name, *options)
        return file

    async def join(self, name: str) -> None:
        """Hand the genesis file to an organisation, and start its node."""
        await self._consortium.run(name, "community", "join", name, "--genesis", GENESIS)
        self._consortium.start(name)

    async def create_market(self) -> None:
        """Found the market on four validators, and admit the members."""
        consortium, speed = self._consortium, self._speed
        options: list[object] = ["--name", "Rehearsal", "--market", "auction", "--unsealed"]
        options += ["--language", "en", "--time-zone", ZONE, "--slot-minutes", 60]
        options += ["--start", self.days[0], "--rehearsal", speed]
        options += ["--engine", "pbft", "--host", consortium.switch.add_host(OPERATOR)]
        for term, real_s in (("opening", OPENING_S), ("gate", GATE_S), ("wait", WAIT_S)):
            options += ["--term", f"{term}={real_s * speed}s"]
        for name in FELLOWS:
            options += ["--validator", await self.create_candidate(name)]
        await consortium.run(OPERATOR, "community", "init", OPERATOR, *options)
        fill_in_sender(path := consortium.folder / OPERATOR / SETTINGS)
        # A month is closed before its late files arrive, so that they become corrections.
        text = path.read_text("utf-8").replace("final_values = true", "final_values = false")
        path.write_text(text, "utf-8")
        consortium.start(OPERATOR)
        for name in FELLOWS:
            await self.join(name)
        await consortium.wait_until_caught_up()
        self._files.mkdir()
        await self._run("members", self._village.write_table(self._files / "members.csv"))
        if self._read_time_s() >= compute_start_s(self.days[0]):
            raise RehearsalError(f"the founding took more than {OPENING_S} s; use an idle machine")
        # The agents forecast from this day, which on a fast machine has not begun yet.
        await self.sleep_until(compute_start_s(self.days[0] - DAY))
        await self._run("import", self._village.write_file(self._files, self.days[0] - DAY))
        for member, limit in self._village.list_limits():
            await self._run("instruct", member, "--set", limit)
        consortium.log(f"founded the market with {self._village.size} members")

    async def follow_routine(self) -> None:
        """Import every day's meter file and close each month for billing, at the planned times."""
        for due_s, action, day in plan_routine(self.days, self._village.seed, self._speed):
            await self.sleep_until(due_s)
            if action in {"import-late", "close"}:
                await self._wait_until_final(day)
            if action == "close":
                await self._run("close", f"{day:%Y-%m}")
            else:
                is_faulty = action == "import-faulty"
                file = self._village.write_file(self._files, day, is_faulty=is_faulty)
                await self._run("import", file)
            self._consortium.log(f"office: {action} {day}")

    async def sleep_until(self, market_s: float) -> None:
        """Wait for a market time."""
        await asyncio.sleep((market_s - self._read_time_s()) / self._speed)

    def _read_time_s(self) -> float:
        with read_ledger(self.ledger) as view:
            return compute_market_time_s(view.genesis, time.time())

    async def _wait_until_final(self, day: date) -> None:
        key = slot_key(MARKET, compute_start_s(day + DAY) - SECONDS_PER_HOUR)

        async def is_final() -> bool:
            with read_ledger(self.ledger) as view:
                slot = view.get(key, SlotState)
            return slot is not None and slot.phase == Phase.FINAL

        await self._consortium.wait_until(f"{day} is final", is_final)

    async def _run(self, command: str, *arguments: object) -> None:
        for attempt in range(1, ATTEMPTS + 1):
            try:
                await self._consortium.run(OPERATOR, "community", command, OPERATOR, *arguments)
            except RehearsalError as error:
                if attempt == ATTEMPTS:
                    raise
                self.repeated_commands += 1
                self._consortium.log(f"office: retrying a command that failed: {error}")
                await self._consortium.wait_until_caught_up()
            else:
                return
