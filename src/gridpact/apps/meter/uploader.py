"""Upload pending readings and fetch prices, retrying while the server is unreachable."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Sequence
from contextlib import AsyncExitStack

from gridpact.apps.client.server import MAX_BATCH, Server, ServerError
from gridpact.apps.client.signer import Signer
from gridpact.apps.meter.clock import Clock
from gridpact.apps.meter.device_key import DeviceKeyFile
from gridpact.apps.meter.health import Health, Log
from gridpact.apps.meter.orders import place_orders
from gridpact.apps.meter.outlook_feed import OutlookFeed
from gridpact.apps.meter.overview import compute_overview
from gridpact.apps.meter.prices import fetch_market_prices, fetch_window_prices
from gridpact.apps.meter.settings import Device, Meter
from gridpact.apps.meter.signed_readings import submit_readings
from gridpact.apps.meter.store import MeterStore
from gridpact.apps.meter.trading import Trader
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Verdict
from gridpact.core.units import MS_PER_S, SECONDS_PER_DAY
from gridpact.node.signer.keyfile import SigningKey

MIN_RETRY_S, MAX_RETRY_S = 2.0, 300.0
"""Minimum and maximum retry delay; the delay doubles after each failure."""
DELIVERY_WAIT_S = 1.0


class Uploader:
    """The task that connects a device to the market."""

    def __init__(
        self,
        meter: Meter,
        device: Device,
        store: MeterStore,
        clock: Clock,
        health: Health,
        log: Log,
        feed: OutlookFeed | None = None,
    ) -> None:
        self._meter, self._device, self._store = meter, device, store
        self._clock, self._health, self._log = clock, health, log
        self.slot_ended = asyncio.Event()
        """Set when a slot may be ready to send."""
        self.slot_ended.set()
        self.time_requested = asyncio.Event()
        """Set once the market's time has been requested, whether or not the request succeeded."""
        self._feed = feed
        self._tasks: list[asyncio.Task[None]] = []
        """The agent and the feed, which sign for the ledger that the server has now."""

    async def run(self) -> None:
        """Send until the task is cancelled."""
        delay_s, signer = MIN_RETRY_S, None
        async with Server(self._device.server) as server, AsyncExitStack() as cleanup:
            cleanup.callback(self._stop_tasks)
            while True:
                await self.slot_ended.wait()
                self.slot_ended.clear()
                try:
                    known, signer = signer, await self._connect(server, signer)
                    if signer is not known:
                        self._start_tasks(server, signer)
                    reason = await self._send(server, signer)
                except ServerError as error:
                    reason, delay_s = str(error), max(delay_s, error.wait_s)
                except InputError as error:  # The meter is still read meanwhile.
                    reason, delay_s = str(error), MAX_RETRY_S
                if not reason:
                    self._health.clear("market", "The market is reachable again.")
                    delay_s = MIN_RETRY_S
                    continue
                self._health.report(
                    "market", f"{reason}. Readings are stored and will be sent later."
                )
                await asyncio.sleep(delay_s)
                delay_s = min(2 * delay_s, MAX_RETRY_S)
                self.slot_ended.set()

    def _start_tasks(self, server: Server, device: Signer) -> None:
        """Start the feed, and in a real market the member's agent if its key is configured."""
        self._stop_tasks()  # The server may have another ledger now.
        market = device.market
        if self._feed is not None:
            feed = self._feed.run(server, device, self._device.owner)
            self._tasks.append(asyncio.create_task(feed))
        orders, key = self._meter.settings.orders, self._meter.member_key
        if orders is not None and key is not None and market.start_s is not None:
            file = orders.locate_key(self._meter.folder)
            signer = Signer(self._device.owner, key, market, file.find_key)
            trader = Trader(signer, orders, self._store, self._health, self._log)
            self._tasks.append(asyncio.create_task(trader.run(server)))

    def _stop_tasks(self) -> None:
        while self._tasks:
            self._tasks.pop().cancel()

    async def _connect(self, server: Server, known: Signer | None) -> Signer:
        """Fetch the market's genesis hash and time; each demo run starts a new ledger."""
        try:
            market = await server.market()
        finally:
            self.time_requested.set()
        if known is not None and known.market.genesis == market.genesis:
            if market.speed == 1:  # In a faster market, the time in a response is already stale.
                self._clock.synchronize(market)
            return known
        self._clock.synchronize(market)
        if market.slot_length_s != self._meter.limits.length_s:
            minutes = market.slot_length_s / 60
            text = (
                f"{market.name} has slots of {minutes:g} minutes. Set slot_minutes = {minutes:g} "
                "and name a new file as `keep`"
            )
            raise InputError([Problem("slot_minutes", text)])
        self._log(f"connected with {market.name}")
        key = SigningKey(bytes.fromhex(self._device.key))
        file = DeviceKeyFile(self._meter.folder / self._meter.settings.device)
        return Signer(self._device.device, key, market, file.find_key)

    async def _send(self, server: Server, signer: Signer) -> str:
        """Send all pending readings; return the reason if some remain, else an empty string."""
        outcomes: Counter[str] = Counter()
        has_waited = False
        while True:
            batch = await submit_readings(self._store, server, signer, self._device.owner)
            outcomes.update(outcome for _, outcome in batch.outcomes)
            if batch.rejection is Verdict.NOT_DELIVERED and not has_waited:
                # The operator marks a slot as delivered a moment after it ends.
                has_waited = True
                await asyncio.sleep(DELIVERY_WAIT_S)
            elif batch.rejection is not None or not batch.outcomes:
                break
        self._log_outcomes("readings", outcomes)
        await self._fetch_prices(server, signer)
        await self._place_orders(server, signer)
        if batch.rejection is None:
            return ""
        return f"The market rejected a reading: {batch.rejection.name.lower().replace('_', ' ')}"

    async def _place_orders(self, server: Server, signer: Signer) -> None:
        """Place orders in a simulated live market, if the member's key is configured."""
        orders, key = self._meter.settings.orders, self._meter.member_key
        if orders is None or key is None or signer.market.start_s is not None:
            return
        file = orders.locate_key(self._meter.folder)
        member = Signer(self._device.owner, key, signer.market, file.find_key)
        meter, now_ms = self._meter, self._clock.now_ms()
        expected = compute_overview(
            self._store,
            meter.settings.prices,
            meter.zone,
            meter.limits.length_s,
            now_ms // MS_PER_S,
        ).expected
        verdicts = await place_orders(self._store, server, member, orders, expected, now_ms)
        self._log_outcomes(
            "orders", Counter(verdict.name.lower().replace("_", " ") for verdict in verdicts)
        )

    def _log_outcomes(self, subject: str, outcomes: Counter[str]) -> None:
        if outcomes:
            summary = ", ".join(f"{count} {outcome}" for outcome, count in outcomes.items())
            self._log(f"{subject}: {summary}")

    async def _fetch_prices(self, server: Server, signer: Signer) -> None:
        """Fetch the missing prices of the last two days, and the tariffs of the next one."""
        now_s = self._clock.now_ms() // MS_PER_S
        since_s = now_s - 2 * SECONDS_PER_DAY
        known = {price.start_s for price in self._store.prices(since_s) if price.is_settled}
        starts: Sequence[int] = [
            slot.energy.start_s
            for slot in self._store.since(since_s)
            if slot.energy.start_s not in known
        ]
        # The newest come first, so that slots whose prices never appear cannot block the others.
        prices = await fetch_market_prices(server, signer.market, starts[-MAX_BATCH:])
        length_s = signer.market.slot_length_s
        coming = range(now_s - now_s % length_s, now_s + SECONDS_PER_DAY + length_s, length_s)
        prices += await fetch_window_prices(server, signer.market, coming)
        if prices:
            self._store.keep_prices(prices)
