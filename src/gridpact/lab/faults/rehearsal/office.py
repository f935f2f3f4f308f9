"""The office of a rehearsal: it founds the market, and runs commands in its folder."""

import asyncio
import shutil
import time
from collections.abc import Sequence
from datetime import date, timedelta
from pathlib import Path

from gridpact.community.office import LEDGER, MARKET, SETTINGS
from gridpact.community.trading.validators import OPERATOR
from gridpact.core.model import Phase, SlotState
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.lab.faults.rehearsal.consortium import Consortium, RehearsalError
from gridpact.lab.faults.rehearsal.documents import Terms
from gridpact.lab.faults.rehearsal.namespaces import Switch
from gridpact.lab.faults.rehearsal.village import ZONE, Village, compute_start_s, write_terms
from gridpact.ledger.rules.keys import slot_key
from gridpact.node.engine.clock import compute_market_time_s
from gridpact.operations.view import read_ledger

PARTNERS = ("standby", "stadtwerk", "gemeinde")
"""The founding organisations besides the operator. The first is the standby operator."""
DEPUTY, WITNESS = PARTNERS[1:]
GENESIS = "genesis.json"
OPENING_S, GATE_S, WAIT_S = 90, 8, 30
"""Durations in real seconds of the founding, of a gate and of the wait for readings.

They are long enough for the founding, a failover and an import.
"""
DAY = timedelta(days=1)
ATTEMPTS = 4
"""Attempts per command, since one fails if the office's node is down for too long."""


class RehearsalOffice:
    """Runs the office's commands, by the rehearsal's clock."""

    def __init__(
        self,
        consortium: Consortium,
        switch: Switch,
        village: Village,
        days: Sequence[date],
        speed: int,
    ) -> None:
        self.switch = switch
        self.consortium, self.village, self.days, self.speed = consortium, village, days, speed
        self.name = OPERATOR
        """The validator whose folder is the office's."""
        self.files = consortium.folder / "files"
        self.desk = asyncio.Lock()
        """Held during a command, because an office does one thing at a time."""
        self.repeated_commands = 0

    @property
    def folder(self) -> Path:
        """The folder of the present office."""
        return self.consortium.folder / self.name

    @property
    def ledger(self) -> Path:
        """The ledger of the present office."""
        return self.folder / LEDGER

    async def create_candidate(self, name: str) -> str:
        """Give an organisation a host and its keys, and return its candidate file."""
        host, file = self.switch.add_host(name), f"{name}.candidate"
        options = ("--name", name, "--host", host, "--engine", self.consortium.engine, "-o", file)
        await self.consortium.run(name, "community", "candidate", name, *options)
        return file

    async def join(self, name: str, *options: object) -> None:
        """Hand the genesis file to an organisation, and start its node."""
        await self.consortium.run(name, "community", "join", name, "--genesis", GENESIS, *options)
        self.consortium.start(name)

    async def create_market(self) -> None:
        """Found the market on four validators, and admit the members."""
        consortium, speed = self.consortium, self.speed
        options: list[object] = ["--name", "Rehearsal", "--market", "auction", "--unsealed"]
        options += ["--language", "en", "--time-zone", ZONE, "--slot-minutes", 60]
        options += ["--start", self.days[0], "--rehearsal", speed, "--witness", WITNESS]
        options += ["--engine", consortium.engine, "--host", self.switch.add_host(OPERATOR)]
        for term, real_s in (("opening", OPENING_S), ("gate", GATE_S), ("wait", WAIT_S)):
            options += ["--term", f"{term}={real_s * speed}s"]
        for name in PARTNERS:
            options += ["--validator", await self.create_candidate(name)]
        await consortium.run(OPERATOR, "community", "init", OPERATOR, *options)
        shutil.copy(self.folder / GENESIS, consortium.folder)
        self.write_fees(self.village.build_terms(self.days, is_changed=False))
        path = self.folder / SETTINGS
        # A month is closed before its late files arrive, so that they become corrections.
        text = path.read_text("utf-8").replace("final_values = true", "final_values = false")
        path.write_text(text, "utf-8")
        consortium.start(OPERATOR)
        for name in PARTNERS:
            await self.join(name)
        await consortium.wait_until_caught_up()
        self.files.mkdir()
        await self.run("members", self.village.write_table(self.files / "members.csv"))
        if self._read_time_s() >= compute_start_s(self.days[0]):
            raise RehearsalError(f"the founding took more than {OPENING_S} s; use an idle machine")
        # The agents forecast from this day, which on a fast machine has not begun yet.
        await self.sleep_until(compute_start_s(self.days[0] - DAY))
        await self.run("import", self.village.write_file(self.files, self.days[0] - DAY))
        for member, limit in self.village.list_limits():
            await self.run("instruct", member, "--set", limit)
        consortium.log(f"founded the market with {self.village.size} members")

    def write_fees(self, terms: Terms) -> None:
        """Enter fees in the office's settings."""
        write_terms(self.folder / SETTINGS, terms)

    async def sleep_until(self, market_s: float) -> None:
        """Wait for a market time."""
        await asyncio.sleep((market_s - self._read_time_s()) / self.speed)

    def _read_time_s(self) -> float:
        with read_ledger(self.ledger) as view:
            return compute_market_time_s(view.genesis, time.time())

    async def wait_until_final(self, day: date) -> None:
        """Wait until a day can be invoiced."""
        key = slot_key(MARKET, compute_start_s(day + DAY) - SECONDS_PER_HOUR)

        async def is_final() -> bool:
            with read_ledger(self.ledger) as view:
                slot = view.get(key, SlotState)
            return slot is not None and slot.phase == Phase.FINAL

        await self.consortium.wait_until(f"{day} is final", is_final)

    async def run(self, command: str, *arguments: object) -> None:
        """Run a `community` command, and repeat it if it fails."""
        for attempt in range(1, ATTEMPTS + 1):
            try:
                async with self.desk:
                    await self.consortium.run(
                        self.name, "community", command, self.name, *arguments
                    )
            except RehearsalError as error:
                if attempt == ATTEMPTS:
                    raise
                self.repeated_commands += 1
                self.consortium.log(f"office: retrying a command that failed: {error}")
                await self.consortium.wait_until_caught_up()
            else:
                return
