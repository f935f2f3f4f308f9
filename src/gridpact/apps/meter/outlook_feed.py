"""Fetch the home's schedule, limits and prices, and pass on its battery's state of charge."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from http import HTTPStatus

from gridpact.apps.client.outlook import BATTERY_PATH, OUTLOOK_PATH, Outlook, Setpoints
from gridpact.apps.client.server import Server, ServerError
from gridpact.apps.client.signer import Signer
from gridpact.apps.meter.clock import monotonic_ms
from gridpact.apps.meter.health import Health
from gridpact.core.errors import InputError
from gridpact.core.units import MS_PER_S

POLL_S = 60
"""Market time between two requests. A schedule appears several minutes before its slot."""
MIN_PAUSE_S = 1.0
"""Shortest real time between two requests in a rehearsal."""
RECHECK_S = 3600.0
"""Pause after a server without these routes, such as an older version or a simulation."""


class OutlookFeed:
    """Keeps the latest outlook, which still gives the setpoints while the server is unreachable."""

    def __init__(self, health: Health) -> None:
        self._health = health
        self.outlook: Outlook | None = None
        self.on_change: Callable[[], None] = lambda: None
        self._fetched_ms, self._speed = 0, 1.0
        self._percent: float | None = None
        """The state of charge that arrived since the last request."""

    def find_setpoints(self) -> Setpoints | None:
        """Return the values that hold now; None before the first outlook."""
        if self.outlook is None:
            return None
        elapsed_s = (monotonic_ms() - self._fetched_ms) / MS_PER_S * self._speed
        return self.outlook.find_setpoints(self.outlook.time.timestamp() + elapsed_s)

    def record_charge(self, payload: bytes) -> None:
        """Take a state of charge in percent for the next request."""
        with suppress(ValueError):
            if 0 <= (percent := float(payload)) <= 100:
                self._percent = percent
                return
        self._percent = None
        text = "The battery's state of charge is not a number from 0 to 100. Publish only that."
        self._health.report("battery", text)

    async def run(self, server: Server, signer: Signer, owner: str) -> None:
        """Exchange data with the server until the task is cancelled."""
        market = signer.market
        poll_s = min(POLL_S, market.slot_length_s / 4)
        pause_s = max(MIN_PAUSE_S, poll_s / (market.speed or poll_s))
        self._percent = None  # It may have waited for hours for the first connection.
        while True:
            try:
                await self.exchange(server, signer, owner)
            except (ServerError, InputError) as error:
                if isinstance(error, ServerError) and error.status == HTTPStatus.NOT_FOUND:
                    await asyncio.sleep(RECHECK_S)
                    self._percent = None
                    continue
                self._health.report("outlook", f"The schedule and prices are not updated: {error}")
            else:
                self._health.clear("outlook", "The schedule and prices are updated again.")
            await asyncio.sleep(pause_s)

    async def exchange(self, server: Server, signer: Signer, owner: str) -> None:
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
        self.outlook, self._fetched_ms, self._speed = outlook, monotonic_ms(), signer.market.speed
        self.on_change()
