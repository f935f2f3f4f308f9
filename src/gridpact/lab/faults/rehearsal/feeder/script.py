"""The steps of the rehearsal on a weak feeder. Commands and pages make every change.

The validators' clock cannot be paused. If a step misses its market time, the script raises
`TooSlowError`, and the caller starts again on a slower clock.
"""

import asyncio
import time
from collections.abc import Mapping
from contextlib import AsyncExitStack
from dataclasses import dataclass, field
from datetime import date
from typing import Any

from gridpact.community.office import LEDGER, MARKET, SETTINGS
from gridpact.community.trading.validators import OPERATOR, locate_local_validators
from gridpact.community.views.governance.elections import read_election
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.lab.faults.rehearsal.consortium import Consortium, RehearsalError
from gridpact.lab.faults.rehearsal.feeder import homes
from gridpact.lab.faults.rehearsal.feeder.browser import Browser
from gridpact.lab.faults.rehearsal.feeder.homes import BAD_DAYS, HOMES, Neighbourhood
from gridpact.lab.faults.rehearsal.invoices import DayReadings
from gridpact.lab.faults.rehearsal.office import DAY
from gridpact.lab.faults.rehearsal.village import ZONE, compute_start_s, write_terms
from gridpact.ledger.rules.grid_limits import grid_check_key
from gridpact.node.engine.clock import compute_market_time_s
from gridpact.node.runtime.ports import free_ports
from gridpact.operations.view import read_ledger

HOST, PARENT, NAME = "127.0.0.1", "parent", "rehearsal"
VALIDATORS = [home.backed for home in HOMES.values()]
SWITCHED_OFF = "validator-3"
WARM_UP = 2 * DAY
"""The clock starts with the founding, so the members join after some empty days."""
OPENING_H, GATE_H, WAIT_H = 48, 8, 4
"""Terms that leave seconds, on a fast clock, for the grid check and for each clearing."""


class TooSlowError(RehearsalError):
    """A step came too late for the market's clock."""


@dataclass(slots=True)
class Observations:
    """The households' readings and the commands' output. A pair is before and after a step."""

    readings: dict[date, DayReadings] = field(default_factory=dict)
    elections: list[Any] = field(default_factory=list)
    """The election before the defaulter's bad days, and after them."""
    standings: list[Any] = field(default_factory=list)
    """The defaulter's standing before its bad days, after them, and after the correction."""
    heights: list[int] = field(default_factory=list)
    """The office's height when a validator was switched off, and after the month was closed."""
    certificates: dict[str, Any] = field(default_factory=dict)
    invoices: list[Any] = field(default_factory=list)
    rejections: dict[str, str] = field(default_factory=dict)
    """The error of `verify --parent` for each document's number; empty if it has passed."""
    audit_error: str = ""


class Script:
    """Founds the community and its parent chain, trades, and closes the month."""

    def __init__(
        self, consortium: Consortium, neighbourhood: Neighbourhood, speed: int, port: int | None
    ) -> None:
        self._consortium, self._neighbourhood, self._speed = consortium, neighbourhood, speed
        self._days, self._port = neighbourhood.days, port
        self._office = consortium.folder / OPERATOR
        first = (port or 0) + 2 * len(VALIDATORS)
        self._web_port, self._parent_port = (first, first + 1) if port else free_ports(HOST, 2)
        self._parent = f"http://{HOST}:{self._parent_port}"
        self._browsers: dict[str, Browser] = {}
        self.seen = Observations()

    async def run(self) -> None:
        """Run all steps, and stop the nodes.

        Raises:
            TooSlowError: a step came too late.
            RehearsalError: a command, a request or a node failed.
        """
        consortium = self._consortium
        await consortium.run(PARENT, "ledger", "parent", "init", PARENT)
        async with AsyncExitStack() as servers:
            await servers.enter_async_context(consortium.serve(PARENT, self._parent_port))
            await self._create_community()
            await servers.enter_async_context(consortium.serve(OPERATOR, self._web_port))
            for member in HOMES:
                await self._vote(member)
            consortium.log("the members have signed in and voted")
            await self._join_parent()
            async with asyncio.TaskGroup() as group:
                group.create_task(self._deliver())
                group.create_task(self._observe(self._days[-BAD_DAYS - 1]))
            await self._observe(self._days[-1])
            await self._close_month()
            # No further block is needed, and the running clock would only cost time.
            await asyncio.gather(*map(consortium.stop, list(consortium.nodes)))
            await self._verify()

    async def _create_community(self) -> None:
        consortium, folder, first = self._consortium, self._consortium.folder, self._days[0]
        homes.write_grid(folder / "feeder")
        options: list[object] = ["--name", "Rehearsal", "--unsealed", "--language", "en"]
        options += ["--market", "bilateral", "--slot-minutes", 60, "--time-zone", ZONE]
        options += ["--start", first - WARM_UP, "--rehearsal", self._speed]
        options += ["--local-validators", len(VALIDATORS), "--engine", consortium.engine]
        options += ["--voting", "delegates", "--certificates", "granular"]
        options += ["--grid", "csv:feeder", "--grid-limits"]
        options += ["--port", self._port] if self._port else []
        for term, hours in (("opening", OPENING_H), ("gate", GATE_H), ("wait", WAIT_H)):
            options += ["--term", f"{term}={hours}h"]
        await self._run("init", *options)
        for name in VALIDATORS[1:]:
            (locate_local_validators(self._office) / name).rename(folder / name)
        write_terms(self._office / SETTINGS, self._neighbourhood.build_terms())
        for name in VALIDATORS:
            consortium.start(name)
        await consortium.wait_until_caught_up()
        await self._run("members", self._neighbourhood.write_table(folder / "members.csv"))
        for member, instructions in homes.INSTRUCTIONS.items():
            await self._run("instruct", member, *(f"--set={text}" for text in instructions))
        self._require_before(compute_start_s(first) - OPENING_H * SECONDS_PER_HOUR, "the founding")
        consortium.log(f"founded the market on {len(VALIDATORS)} validators")

    async def _vote(self, member: str) -> None:
        address = f"http://{HOST}:{self._web_port}"
        invitation = await self._run("invite", member, "--url", address)
        self._browsers[member] = browser = Browser(address)
        await asyncio.to_thread(browser.join, invitation, HOMES[member].backed)

    async def _join_parent(self) -> None:
        settings, run = self._office / SETTINGS, self._consortium.run
        settings.write_text(f'parent = "{self._parent}"\n{settings.read_text("utf-8")}', "utf-8")
        await run(
            OPERATOR, "ledger", "parent", "request", OPERATOR, "--name", NAME, "-o", "request"
        )
        await run(PARENT, "validator", "proposal", "new", PARENT, "--admit-community", "request")
        self._consortium.log("the parent chain has admitted the community")

    async def _deliver(self) -> None:
        """Let the homes obey each day's limits, and import their readings."""
        for day in self._days:
            start_s = compute_start_s(day)
            await self._sleep_until(compute_start_s(day - DAY))
            with read_ledger(self._office / LEDGER) as view:
                if view.value(grid_check_key(MARKET, str(day))) is None:
                    raise TooSlowError(f"{day} has opened without a check of the grid")
            limits = await asyncio.to_thread(self._read_limits, day)
            self._require_before(start_s, f"the homes' request for the limits of {day}")
            self.seen.readings[day] = readings = self._neighbourhood.measure(day, limits)
            # The file comes in advance, which leaves the import a whole day.
            await self._sleep_until(start_s)
            await self._import(
                day, homes.drop_reading(readings) if day == self._days[-1] else readings
            )
            self._require_before(compute_start_s(day + DAY), f"the import of {day}")
            self._consortium.log(f"{day}: the homes obey {len(limits)} hourly limits")

    def _read_limits(self, day: date) -> Mapping[tuple[str, int], int]:
        return {
            (member, hour): limit_wh
            for member, browser in self._browsers.items()
            for hour, limit_wh in browser.read_limits(
                day, "export" if HOMES[member].plant_kw else "import"
            )
        }

    async def _observe(self, day: date) -> None:
        """Read the election that follows a day, and the defaulter's standing."""

        async def is_in_force() -> bool:
            with read_ledger(self._office / LEDGER) as view:
                election = read_election(view)
            # The count of a later day would also end the wait, and then is reported as too slow.
            return bool(
                election and election.day and election.day >= day and election.state != "waiting"
            )

        await self._sleep_until(compute_start_s(day + DAY) + WAIT_H * SECONDS_PER_HOUR)
        await self._consortium.wait_until(f"the election after {day} is in force", is_in_force)
        self.seen.elections.append(election := await self._ask("election"))
        await self._read_standing()
        if day != self._days[-1]:
            next_s = compute_start_s(day + 2 * DAY) + WAIT_H * SECONDS_PER_HOUR
            self._require_before(next_s, f"the election after {day}")
        self._consortium.log(f"elected after {day}: {', '.join(election['weights'])}")

    async def _read_standing(self) -> None:
        period = f"{self._days[-1]:%Y-%m}"
        [own] = (await self._ask("standing", homes.DEFAULTER, "--period", period))["members"]
        self.seen.standings.append(own)

    async def _close_month(self) -> None:
        """Switch an elected validator off, and correct and close the month without it."""
        consortium, last, seen = self._consortium, self._days[-1], self.seen
        period = f"{last:%Y-%m}"
        await consortium.stop(SWITCHED_OFF)
        consortium.log(f"switched {SWITCHED_OFF} off")
        seen.heights.append(self._read_height())
        await consortium.wait_for_blocks(2)
        await self._import(last, seen.readings[last])
        await self._run("close", period)
        seen.heights.append(self._read_height())
        consortium.log(f"corrected one reading, and closed {period}")

        async def is_anchored() -> bool:
            return not await self._try("ledger", "anchor", OPERATOR)

        # `close` anchors by itself, but waits only a few seconds for a busy parent.
        await consortium.wait_until("the invoices are anchored", is_anchored)

    async def _verify(self) -> None:
        seen, period = self.seen, f"{self._days[-1]:%Y-%m}"
        await self._read_standing()
        certificates = await self._ask("certificates", "--month", period)
        seen.certificates = {own["id"]: own for own in certificates["members"]}
        seen.invoices = (await self._ask("invoices"))["invoices"]
        for number in (invoice["number"] for invoice in seen.invoices):
            pdf = self._office / "documents" / period / f"{number}.pdf"
            options = "--parent", self._parent, "--community", NAME
            seen.rejections[number] = await self._try("verify", pdf, *options)
        seen.audit_error = await self._try("ledger", "audit", OPERATOR, "--anchored", self._parent)

    async def _try(self, *arguments: object) -> str:
        """Run a check by command, and return its error; empty if it has passed."""
        try:
            await self._consortium.run(OPERATOR, *arguments)
        except RehearsalError as error:
            return str(error)
        return ""

    async def _run(self, command: str, *arguments: object) -> str:
        return await self._consortium.run(OPERATOR, "community", command, OPERATOR, *arguments)

    async def _ask(self, command: str, *arguments: object) -> Any:
        return await self._consortium.run_json(OPERATOR, "community", command, OPERATOR, *arguments)

    async def _import(self, day: date, readings: DayReadings) -> None:
        path = self._consortium.folder / f"{day}.csv"
        await self._run("import", homes.write_file(path, day, readings))

    def _read_height(self) -> int:
        with read_ledger(self._office / LEDGER) as view:
            return view.store.height()

    def _read_time_s(self) -> int:
        with read_ledger(self._office / LEDGER) as view:
            return compute_market_time_s(view.genesis, time.time())

    async def _sleep_until(self, market_s: int) -> None:
        await asyncio.sleep((market_s - self._read_time_s()) / self._speed)

    def _require_before(self, market_s: int, step: str) -> None:
        if (late_s := self._read_time_s() - market_s) >= 0:
            raise TooSlowError(f"{step} came {late_s / self._speed:.1f} s too late")
