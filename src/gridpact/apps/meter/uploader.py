"""Upload pending readings and fetch prices, retrying while the server is unreachable."""

import asyncio
import random
from collections import Counter
from contextlib import AsyncExitStack

from gridpact.apps.client.server import Server, ServerError
from gridpact.apps.client.signer import Signer
from gridpact.apps.meter.clock import Clock, find_next_s
from gridpact.apps.meter.device_key import DeviceKeyFile
from gridpact.apps.meter.health import Health, Log
from gridpact.apps.meter.orders import place_orders
from gridpact.apps.meter.outlook_feed import OutlookFeed
from gridpact.apps.meter.overview import compute_overview
from gridpact.apps.meter.prices import fetch_market_prices, list_window_prices
from gridpact.apps.meter.settings import Device, Meter
from gridpact.apps.meter.signed_readings import submit_readings
from gridpact.apps.meter.store import MeterStore
from gridpact.apps.meter.trading import Trader
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Verdict
from gridpact.core.units import MS_PER_S, SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.ledger.rules.terms import TermsHistory, terms_key
from gridpact.node.signer.keyfile import SigningKey

MIN_RETRY_S, MAX_RETRY_S = 2.0, 300.0
"""Minimum and maximum retry delay; the delay doubles after each failure."""
DELIVERY_WAIT_S = 0.5
"""Real time that the operator needs to mark a slot as delivered after its end."""
SPREAD = 1 / 15
"""Fraction of a slot over which the devices' readings arrive: one minute of a quarter hour."""
PRICES_S = 2 * SECONDS_PER_HOUR
"""Market time between two requests for the prices of past slots, which only the overview shows."""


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
        self._offset = random.random()
        self._last_nonce: int | None = None
        """The device's last nonce, while the market accepts all its readings."""
        self._prices_due_s = self._review_due_s = 0.0

    async def run(self) -> None:
        """Send until the task is cancelled."""
        delay_s = MIN_RETRY_S
        signer: Signer | None = None
        async with Server(self._device.server) as server, AsyncExitStack() as cleanup:
            cleanup.callback(self._stop_tasks)
            while True:
                await self.slot_ended.wait()
                if signer is not None:
                    await self._wait_for_turn(signer.market.slot_length_s)
                self.slot_ended.clear()
                last_nonce, self._last_nonce = self._last_nonce, None
                try:
                    if signer is None or last_nonce is None or self._is_time_due():
                        known, signer = signer, await self._connect(server, signer)
                        if signer is not known:
                            last_nonce = None
                            self._prices_due_s = self._review_due_s = 0
                            self._start_tasks(server, signer)
                    reason = await self._send(server, signer, last_nonce)
                    if reason and last_nonce is not None:
                        # The ledger, the key or the clock may have changed since the last check.
                        self.slot_ended.set()
                        continue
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

    async def _wait_for_turn(self, length_s: int) -> None:
        """Wait for this device's moment after the end of a slot; older readings go at once."""
        if (speed := self._clock.speed) and (pending := self._store.waiting(1)):
            age_s = self._clock.now_ms() / MS_PER_S - pending[0].energy.start_s - length_s
            turn_s = self._offset * SPREAD * length_s
            await asyncio.sleep(DELIVERY_WAIT_S + (turn_s - max(0, age_s)) / speed)

    def _is_time_due(self) -> bool:
        # Only a market in real time sets the clock again.
        return (self._clock.has_jumped and self._clock.speed == 1) or self._are_prices_due()

    def _are_prices_due(self) -> bool:
        # A due time that is too far ahead means that the clock was set back.
        return not 0 < self._prices_due_s - self._clock.now_ms() // MS_PER_S <= PRICES_S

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

    async def _send(self, server: Server, signer: Signer, last_nonce: int | None) -> str:
        """Send all pending readings; return the reason if some remain, else an empty string."""
        outcomes: Counter[str] = Counter()
        has_waited = False
        owner = self._device.owner
        while True:
            batch = await submit_readings(self._store, server, signer, owner, last_nonce)
            last_nonce = batch.last_nonce
            outcomes.update(outcome for _, outcome in batch.outcomes)
            if batch.rejection is Verdict.NOT_DELIVERED and not has_waited:
                has_waited = True
                await asyncio.sleep(2 * DELIVERY_WAIT_S)
            elif batch.rejection is not None or not batch.outcomes:
                break
        self._log_outcomes("readings", outcomes)
        self._last_nonce = last_nonce
        if self._are_prices_due():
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
        """Fetch the prices of recent slots, and the tariffs of the next day."""
        market, length_s = signer.market, signer.market.slot_length_s
        now_s = self._clock.now_ms() // MS_PER_S
        (history,) = await server.values(TermsHistory, [terms_key(market.market)])
        until_s = now_s + SECONDS_PER_DAY + PRICES_S + length_s
        prices = list_window_prices(history, range(now_s - now_s % length_s, until_s, length_s))
        # A slot is settled about an hour after its end at the latest. A late reading can still
        # change its price, so all slots that the overview uses are fetched again once a day.
        since_s = now_s - 2 * SECONDS_PER_DAY
        if 0 < self._review_due_s - now_s <= SECONDS_PER_DAY:
            since_s = int(self._prices_due_s) - 2 * PRICES_S
        starts = [slot.energy.start_s for slot in self._store.since(since_s)]
        prices += await fetch_market_prices(server, market, starts)
        if prices:
            self._store.keep_prices(prices)
        self._prices_due_s = find_next_s(now_s, PRICES_S, self._offset)
        self._review_due_s = find_next_s(now_s, SECONDS_PER_DAY, self._offset)
