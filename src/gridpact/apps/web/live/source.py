"""The market behind the pages, which takes some seconds to begin."""

from __future__ import annotations

import asyncio
from contextlib import asynccontextmanager, suppress
from datetime import datetime
from typing import TYPE_CHECKING

import structlog
from litestar.exceptions import ServiceUnavailableException

from gridpact.apps.web.api.ledger import Market
from gridpact.core.errors import GridpactError
from gridpact.core.text.times import zone_of
from gridpact.simulation.live import LiveMarket

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable
    from pathlib import Path

    from litestar import Litestar

    from gridpact.core.model import Scenario
    from gridpact.simulation.live import DeviceKey, LiveClock

_log = structlog.get_logger(__name__)


class LiveSource:
    """Runs a market as long as the server runs.

    Args:
        folder: gets the ledger.
        scenario: what to trade.
        clock_at: makes the market's clock, given the time at which people begin to watch.
        begins_at: hour of that time.
    """

    def __init__(
        self,
        folder: Path,
        scenario: Scenario,
        clock_at: Callable[[int], LiveClock],
        begins_at: int,
    ) -> None:
        self.scenario, self.zone = scenario, zone_of(scenario.time_zone)
        self._folder, self._clock_at = folder, clock_at
        day = scenario.first_day
        begins = datetime(day.year, day.month, day.day, begins_at, tzinfo=self.zone)
        self.begins_s = int(begins.timestamp())
        """Time at which people begin to watch; slots before it are traded at once."""
        self._market: LiveMarket | None = None

    @property
    def market(self) -> LiveMarket:
        """The market; raises ServiceUnavailableException until it trades."""
        if self._market is None:
            raise ServiceUnavailableException
        return self._market

    def has_device(self, member: str) -> bool:
        """See `DeviceKeys`."""
        return self.market.member(member).has_device

    def connect(self, member: str) -> DeviceKey:
        """See `DeviceKeys`."""
        return self.market.connect_device(member)

    def disconnect(self, member: str) -> None:
        """See `DeviceKeys`."""
        self.market.disconnect_device(member)

    def describe(self) -> Market:
        """Tell devices what they have to know."""
        now = self.market.now()
        return Market(
            name=now.name,
            market=now.market,
            genesis=self.market.engine.genesis_hash.hex(),
            currency=now.currency,
            slot_length_s=self.scenario.slot_length_s,
            now_s=now.time_s,
            speed=now.speed,
        )

    def clock_text(self, time_s: int) -> str:
        """Write a time of the market as its members' clocks show it."""
        return f"{datetime.fromtimestamp(time_s, self.zone):%H:%M}"

    @asynccontextmanager
    async def running(self, _: Litestar) -> AsyncIterator[None]:
        """Begin to trade while the first pages are served; stop with the server."""
        starting = asyncio.create_task(self._start())
        try:
            yield
        finally:
            starting.cancel()
            with suppress(asyncio.CancelledError):
                await starting
            if self._market is not None:
                await self._market.stop()

    async def _start(self) -> None:
        try:
            market = await LiveMarket.start(
                self._folder, self.scenario, self._clock_at, begins_s=self.begins_s
            )
            await market.until_trading()
        except GridpactError as error:
            _log.error("the market cannot begin", reason=str(error))
            return
        self._market = market
