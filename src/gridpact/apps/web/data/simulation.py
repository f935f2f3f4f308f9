"""Lifecycle of the live market behind the pages, which takes a few seconds to start."""

import asyncio
from contextlib import asynccontextmanager, suppress
from datetime import datetime
from typing import TYPE_CHECKING

from litestar.exceptions import ServiceUnavailableException

from gridpact.apps.web.data.description import Market
from gridpact.core.errors import GridpactError
from gridpact.core.log import get_logger
from gridpact.core.text.times import zone_of
from gridpact.simulation.live import LiveMarket

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable
    from pathlib import Path

    from litestar import Litestar

    from gridpact.core.model import Scenario
    from gridpact.simulation.live import DeviceKey, LiveClock

_log = get_logger(__name__)


class SimulationSource:
    """Runs a market for the lifetime of the server.

    Args:
        folder: directory for the ledger.
        scenario: the scenario to trade.
        clock_at: creates the market clock from the time at which live trading starts.
        begins_at: local hour at which live trading starts.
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
        """Start of live trading, in Unix seconds. Earlier slots are traded without delay."""
        self._market: LiveMarket | None = None

    @property
    def market(self) -> LiveMarket:
        """The market; raises ServiceUnavailableException until it trades."""
        return self.require_started()

    def require_started(self) -> LiveMarket:
        """Return the market; raise ServiceUnavailableException until it trades."""
        if self._market is None:
            raise ServiceUnavailableException
        return self._market

    def has_device(self, member: str) -> bool:
        """Return whether the member has a registered device."""
        return self.market.member(member).has_device

    def connect(self, member: str) -> DeviceKey:
        """Register a new device for the member and return its key."""
        return self.market.connect_device(member)

    def disconnect(self, member: str) -> None:
        """Revoke the member's device."""
        self.market.disconnect_device(member)

    def describe(self) -> Market:
        """Return the market parameters that a device needs for signing."""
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

    @asynccontextmanager
    async def running(self, _: Litestar) -> AsyncIterator[None]:
        """Start the market in the background, and stop it when the server shuts down."""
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
            _log.error("cannot start the market", reason=str(error))
            return
        self._market = market
