"""Upload pending readings and fetch prices, retrying while the server is unreachable."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Callable, Sequence

from gridpact.apps.meter.client import MOST, Server, ServerError
from gridpact.apps.meter.clock import Clock
from gridpact.apps.meter.history import DAY_S
from gridpact.apps.meter.orders import place_orders
from gridpact.apps.meter.overview import overview
from gridpact.apps.meter.prices import market_prices
from gridpact.apps.meter.settings import Device, Meter
from gridpact.apps.meter.signed_readings import Signer, report
from gridpact.apps.meter.store import Kept
from gridpact.core.errors import InputError, Problem
from gridpact.node.signer.keyfile import SigningKey

Tell = Callable[[str], None]
"""Callback that prints a status line for the user."""
SOONEST_S, LATEST_S = 2.0, 300.0
"""Minimum and maximum retry delay; the delay doubles after each failure."""


class Sender:
    """The task that connects a device to the market."""

    def __init__(self, meter: Meter, device: Device, kept: Kept, clock: Clock, tell: Tell) -> None:
        self._meter, self._device, self._kept = meter, device, kept
        self._clock, self._tell = clock, tell
        self.currency = ""
        """The market's currency; empty until the server has responded."""
        self.finished = asyncio.Event()
        """Set when a slot may be ready to send."""
        self.finished.set()
        self.asked_time = asyncio.Event()
        """Set once the market's time has been requested, whether or not the request succeeded."""

    async def run(self) -> None:
        """Send until the task is cancelled."""
        pause_s, signer = SOONEST_S, None
        async with Server(self._device.server) as server:
            while True:
                await self.finished.wait()
                self.finished.clear()
                try:
                    signer = await self._greet(server, signer)
                    reason = await self._send(server, signer)
                except ServerError as error:
                    reason, pause_s = str(error), max(pause_s, error.wait_s)
                except InputError as error:  # keep reading the meter despite the error
                    reason, pause_s = str(error), LATEST_S
                if not reason:
                    pause_s = SOONEST_S
                    continue
                self._tell(f"{reason}; readings wait, next try in {pause_s:.0f} s")
                await asyncio.sleep(pause_s)
                pause_s = min(2 * pause_s, LATEST_S)
                self.finished.set()

    async def _greet(self, server: Server, known: Signer | None) -> Signer:
        """Fetch the market's genesis hash and time; each demo run starts a new ledger."""
        try:
            market = await server.market()
        finally:
            self.asked_time.set()
        if known is not None and known.market.genesis == market.genesis:
            if market.speed == 1:  # in a faster market the response time is already stale
                self._clock.follow(market)
            return known
        self._clock.follow(market)
        if market.slot_length_s != self._meter.limits.length_s:
            minutes = market.slot_length_s / 60
            text = f"slots of {market.name} last {minutes:g} minutes; write that, and a new `keep`"
            raise InputError([Problem("slot_minutes", text)])
        self._tell(f"connected with {market.name}")
        self.currency = market.currency
        return Signer(self._device.device, SigningKey(bytes.fromhex(self._device.key)), market)

    async def _send(self, server: Server, signer: Signer) -> str:
        """Send all pending readings; return the reason if some remain, else an empty string."""
        answers: Counter[str] = Counter()
        while True:
            found = await report(self._kept, server, signer, self._device.owner)
            answers.update(outcome for _, outcome in found.answered)
            if found.refused is not None or not found.answered:
                break
        if answers:
            told = ", ".join(f"{count} {outcome}" for outcome, count in answers.items())
            self._tell(f"readings: {told}")
        await self._ask_prices(server, signer)
        await self._order(server, signer)
        return f"the market answers {found.refused.name.lower()}" if found.refused else ""

    async def _order(self, server: Server, signer: Signer) -> None:
        """Place orders for the member if the member's key is configured."""
        orders, key = self._meter.settings.orders, self._meter.member_key
        if orders is None or key is None:
            return
        member = Signer(self._device.owner, key, signer.market)
        now_ms, settings, length_s = (
            self._clock.now_ms(),
            self._meter.settings,
            self._meter.limits[0],
        )
        seen = overview(self._kept, settings.prices, self._meter.zone, length_s, now_ms // 1000)
        verdicts = await place_orders(self._kept, server, member, orders, seen.expected, now_ms)
        if verdicts:
            told = Counter(verdict.name.lower().replace("_", " ") for verdict in verdicts)
            self._tell(f"orders: {', '.join(f'{n} {outcome}' for outcome, n in told.items())}")

    async def _ask_prices(self, server: Server, signer: Signer) -> None:
        """Fetch the missing prices of the last two days."""
        since_s = self._clock.now_ms() // 1000 - 2 * DAY_S
        known = {price.start_s for price in self._kept.prices(since_s)}
        starts: Sequence[int] = [
            slot.energy.start_s
            for slot in self._kept.since(since_s)
            if slot.energy.start_s not in known
        ]
        if starts:
            self._kept.keep_prices(await market_prices(server, signer.market, starts[:MOST]))
