"""Fetch the home's schedule, limits and prices, and pass on its battery's state of charge."""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from datetime import datetime
from http import HTTPStatus
from typing import Any

from msgspec.structs import replace

from gridpact.apps.client.outlook import BATTERY_PATH, OUTLOOK_PATH, Outlook, Setpoints
from gridpact.apps.client.server import Market, Server, ServerError
from gridpact.apps.client.signer import Signer
from gridpact.apps.meter.clock import RequestTimer, find_next_s, monotonic_ms
from gridpact.apps.meter.health import Health
from gridpact.core.errors import InputError
from gridpact.core.model import Phase
from gridpact.core.units import MS_PER_S
from gridpact.ledger.rules.timetable import Schedule, schedule_key

REFRESH_S = 900
"""Longest market time between two outlooks, and so the delay of changed instructions or limits."""
TICK_S = 60
"""Market time after which the outlook is published again, or a failed request is repeated."""
HOLD_S = 330
"""Market time for which a state of charge waits for a newer one, or for the next request."""
RECHECK_S = 3600.0
"""Pause after a server without these routes, such as an older version or a simulation."""


class OutlookFeed:
    """Keeps the latest outlook, which still gives the setpoints while the server is unreachable."""

    def __init__(self, health: Health) -> None:
        self._health = health
        self.outlook: Outlook | None = None
        """The outlook to publish, which is brought up to the present between two requests."""
        self._fetched: Outlook | None = None
        self.on_change: Callable[[], None] = lambda: None
        self._fetched_ms, self._speed = 0, 1.0
        self._percent: float | None = None
        """The state of charge that arrived since the last request."""
        self._percent_ms = 0

    def find_setpoints(self) -> Setpoints | None:
        """Return the values that hold now; None before the first outlook."""
        if self._fetched is None:
            return None
        now_s = self._fetched.time.timestamp() + self._measure_age_s(self._fetched_ms)
        return self._fetched.find_setpoints(now_s)

    def _measure_age_s(self, since_ms: int) -> float:
        return (monotonic_ms() - since_ms) / MS_PER_S * self._speed

    def record_charge(self, payload: bytes) -> None:
        """Take a state of charge in percent for the next request."""
        with suppress(ValueError):
            if 0 <= (percent := float(payload)) <= 100:
                self._percent = percent
                self._percent_ms = monotonic_ms()
                return
        self._percent = None
        text = "The battery's state of charge is not a number from 0 to 100. Publish only that."
        self._health.report("battery", text)

    def _forget_charge(self) -> None:
        self._percent = None

    async def run(self, server: Server, signer: Signer, owner: str) -> None:
        """Exchange data with the server until the task is cancelled."""
        market, timer = signer.market, RequestTimer(signer.market)
        period_s = min(REFRESH_S, market.slot_length_s)
        due_s = report_due_s = 0.0
        late_s: int | None = None  # The start of a slot whose clearing the last outlook lacks.
        self._forget_charge()  # It may have waited for hours for the first connection.
        while True:
            now_s = timer.now_s()
            is_report_due = self._percent is not None and (
                now_s >= report_due_s or self._measure_age_s(self._percent_ms) >= HOLD_S
            )
            is_due = now_s >= due_s or is_report_due
            try:
                if is_due or (late_s is not None and await _is_cleared(server, market, late_s)):
                    if self._percent is not None:
                        report_due_s = now_s + period_s + TICK_S
                    late_s = await self._find_late_clearing(server, market, now_s, period_s)
                    timer.synchronize((await self.exchange(server, signer, owner)).time.timestamp())
                    # This is two to five minutes before a quarter hour. The server's time has
                    # whole seconds, so it may lie just before the moment that was due.
                    due_s = find_next_s(timer.now_s() + 2, period_s, 2 / 3 + timer.offset / 5)
                else:
                    self._repeat()
            except (ServerError, InputError) as error:
                due_s = 0
                self._percent = None
                if isinstance(error, ServerError) and error.status == HTTPStatus.NOT_FOUND:
                    await asyncio.sleep(RECHECK_S)
                    self._percent = None
                    continue
                self._health.report("outlook", f"The schedule and prices are not updated: {error}")
            else:
                self._health.clear("outlook", "The schedule and prices are updated again.")
            tick_s = timer.now_s() + min(TICK_S, period_s / 4)
            await timer.sleep_until(min(tick_s, due_s or tick_s))

    async def _find_late_clearing(
        self, server: Server, market: Market, now_s: float, period_s: int
    ) -> int | None:
        """Return the start of the coming slot if it should be in the schedule and is not yet."""
        if self.outlook is not None and self.outlook.schedule is None:
            return None
        start_s = int(now_s + period_s * 0.35) // period_s * period_s
        return None if await _is_cleared(server, market, start_s) else start_s

    def _repeat(self) -> None:
        """Publish the outlook as of now, because automations act on its time and first entries."""
        if (outlook := self._fetched) is not None:
            now_s = outlook.time.timestamp() + int(self._measure_age_s(self._fetched_ms))
            changes: dict[str, Any] = {
                name: [entry for entry in entries if entry.end.timestamp() > now_s]
                for name in Outlook.__struct_fields__
                if isinstance(entries := getattr(outlook, name), list)
            }
            time = datetime.fromtimestamp(now_s, outlook.time.tzinfo)
            self.outlook = replace(outlook, time=time, **changes)
            self.on_change()

    async def exchange(self, server: Server, signer: Signer, owner: str) -> Outlook:
        """Send any new state of charge, and fetch the outlook."""
        # The server dates a value by its arrival, so one that fails is not sent again later.
        percent, self._percent = self._percent, None
        outlook = None
        if percent is not None:
            path = f"{BATTERY_PATH}?owner={owner}&percent={percent:.1f}"
            try:
                outlook = await signer.fetch(server, path, Outlook)
                self._health.clear("battery", "The state of charge reaches the agent again.")
            except ServerError as error:
                self._health.report("battery", f"The state of charge was not accepted: {error}")
        if outlook is None:
            outlook = await signer.fetch(server, f"{OUTLOOK_PATH}?owner={owner}", Outlook)
        self.outlook = self._fetched = outlook
        self._fetched_ms, self._speed = monotonic_ms(), signer.market.speed
        self.on_change()
        return outlook


async def _is_cleared(server: Server, market: Market, at_s: int) -> bool:
    """Return whether the slot at a time awaits no clearing; this costs far less than an outlook."""
    if market.start_s is None:
        return True
    (schedule,) = await server.values(Schedule, [schedule_key(market.market)])
    return schedule is None or not any(
        day.start_s + day.count(Phase.CLEARED) * market.slot_length_s <= at_s < day.end_s
        for day in schedule.days
    )
