"""Run the member's agent on the meter computer, against a real market's HTTP API."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Mapping, Sequence

from gridpact.apps.client.messages import STATE_PATH, MemberState
from gridpact.apps.client.server import Server
from gridpact.apps.client.signer import Signer
from gridpact.apps.meter.health import Health, Log
from gridpact.apps.meter.orders import StandingLimits
from gridpact.apps.meter.store import MeterStore
from gridpact.core.codec import Wire, decode
from gridpact.core.model import Verdict
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.app.genesis_files import genesis_from_bytes
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.kernel.key_parts import parse_namespace
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.transactions import CancelOrder, Kind, PlaceOrder
from gridpact.node.client.submitter import Author
from gridpact.operations.agents.battery import BatteryReport
from gridpact.operations.agents.contract import load_agent
from gridpact.operations.agents.forecast import HISTORY_DAYS
from gridpact.operations.agents.history import SlotEnergy
from gridpact.operations.agents.member import MemberAgent
from gridpact.operations.agents.order_batches import split_orders
from gridpact.operations.agents.scarcity import Coverage
from gridpact.operations.duty import Context, OverdueWork, Request, Wake
from gridpact.operations.view import LedgerView

POLL_S, FAST_POLL_S = 300, 15
"""Market time between two rounds: by default, and for an agent that reacts to other members."""
MIN_PAUSE_S = 1.0
"""Shortest real time between two rounds, which limits the load on the server."""
RETRY_S = 10.0
_RACES = {Verdict.NONCE_USED, Verdict.NONCE_AHEAD, Verdict.BAD_SIGNATURE}
"""Results of a transaction that another one has overtaken, or a rotation of its key."""


class _Snapshot(LedgerView):
    """A ledger view of the state entries that the server sent, each decoded on first use."""

    def __init__(self, genesis: Genesis, encoded: Mapping[str, bytes]) -> None:
        super().__init__(genesis)
        self._encoded = encoded
        self._values: dict[str, Wire] = {}

    def value(self, key: str) -> Wire | None:
        if key not in self._values and key in self._encoded:
            self._values[key] = decode(LEAVES[parse_namespace(key)].wire_type, self._encoded[key])
        return self._values.get(key)

    def keys(self, prefix: str) -> list[str]:
        return sorted(key for key in self._encoded if key.startswith(prefix))


class Trader:
    """The task that trades for the member, whether or not the meter delivers readings."""

    def __init__(
        self, signer: Signer, limits: StandingLimits, store: MeterStore, health: Health, log: Log
    ) -> None:
        self._signer, self._store, self._health, self._log = signer, store, health, log
        self._unread: dict[int, SlotEnergy] = {}
        """Stored slots that the agent has not seen; its thread cannot use the database."""
        self._read_until_s = int(signer.market.now_s) - HISTORY_DAYS * SECONDS_PER_DAY
        self._battery: BatteryReport | None = None
        self._planned_wh: dict[int, int] = {}
        self._coverage: dict[int, Coverage] = {}
        self._agent = MemberAgent(
            Author(signer.party, lambda digest: signer.key.sign(digest)),  # noqa: PLW0108 - it rotates
            overrides=limits.as_instructions(),
            local_readings=self._take_unread,
            read_battery=lambda: self._battery,
            read_planned_wh=lambda _: self._planned_wh,
            read_coverage=lambda _: self._coverage,
        )
        self._is_confirmed = False
        """Whether the ledger accepted the nonces of the last batch, so that none is pending."""

    async def run(self, server: Server) -> None:
        """Trade until the task is cancelled."""
        while True:
            try:
                pause_s = await self.trade(server)
            except Exception as error:  # noqa: BLE001 - a failing agent must not stop the readings
                self._is_confirmed = False
                self._health.report("orders", f"No orders are placed: {error}")
                pause_s = RETRY_S
            await asyncio.sleep(pause_s)

    async def trade(self, server: Server) -> float:
        """Send the agent's requests; return the real seconds until the next round."""
        signer = self._signer
        state = await signer.fetch(server, STATE_PATH, MemberState)
        view = _Snapshot(genesis_from_bytes(state.genesis), state.entries)
        self._battery, self._planned_wh = state.battery, state.planned_net_wh
        self._coverage = state.coverage
        market, party = view.genesis.markets[0], view.party(signer.party)
        slots = [slot.energy for slot in self._store.since(self._read_until_s)]
        self._unread |= {slot.start_s: slot for slot in slots}
        self._read_until_s = max([self._read_until_s, *(slot.start_s for slot in slots)])
        # An agent that is paused or has nothing to order makes no forecast, and so takes no slot.
        oldest_s = self._read_until_s - HISTORY_DAYS * SECONDS_PER_DAY
        self._unread = {
            start_s: slot for start_s, slot in self._unread.items() if start_s >= oldest_s
        }
        context = Context(view, market, signer.party, state.now_s)
        # A forecast of one-minute slots takes long enough to delay readings.
        steps = await asyncio.to_thread(lambda: list(self._agent(context)))
        requests = [step for step in steps if isinstance(step, Request)]
        if requests and party is not None:
            await self._send(server, requests, party.nonce)
            return MIN_PAUSE_S
        if problems := [step.what for step in steps if isinstance(step, OverdueWork)]:
            self._health.report("orders", f"The agent could not {problems[0]}.")
        else:
            self._health.clear("orders", "The agent trades again.")
        poll_s = FAST_POLL_S if load_agent(market.mechanism).polls else POLL_S
        wakes = [step.at_s - state.now_s for step in steps if isinstance(step, Wake)]
        pause_s = min(poll_s, market.slot_length_s, *(wake for wake in wakes if wake > 0))
        return max(MIN_PAUSE_S, pause_s / (signer.market.speed or pause_s))

    def _take_unread(self) -> list[SlotEnergy]:
        slots, self._unread = list(self._unread.values()), {}
        return slots

    async def _send(self, server: Server, requests: Sequence[Request], last_nonce: int) -> None:
        # The nonce is from the state on which the requests were planned, so they cannot repeat a
        # batch that has been executed since. A single one cannot overtake a pending batch either.
        batch = requests if self._is_confirmed else requests[:1]
        signed = [
            self._signer.sign(nonce, request.kind, request.body, request.payload)
            for nonce, request in enumerate(batch, last_nonce + 1)
        ]
        verdicts = await server.submit(signed)
        self._is_confirmed = _RACES.isdisjoint(verdicts)
        counts: Counter[str] = Counter()
        for request, verdict in zip(batch, verdicts, strict=True):
            counts[verdict.name.lower().replace("_", " ")] += len(split_orders(request)) or 1
            if request.on_verdict is not None and verdict not in _RACES:
                request.on_verdict(verdict)
        self._log(f"orders: {', '.join(f'{count} {name}' for name, count in counts.items())}")
        if not self._is_confirmed:
            await self._cancel_overtaken(server, batch, verdicts, last_nonce)

    async def _cancel_overtaken(
        self, server: Server, batch: Sequence[Request], verdicts: Sequence[Verdict], last_nonce: int
    ) -> None:
        """Cancel the orders of a batch that another transaction of the member has overtaken.

        That transaction may have changed the limits. The next round orders these slots again.
        """
        overtaken = [
            CancelOrder(order.body.market, order.body.slot_start_s, nonce)
            for nonce, (request, verdict) in enumerate(
                zip(batch, verdicts, strict=True), last_nonce + 1
            )
            if verdict == Verdict.ACCEPTED
            for order in split_orders(request)
            if isinstance(order.body, PlaceOrder)
        ]
        if overtaken:
            first_nonce = await self._signer.last_nonce(server) + 1
            await server.submit(
                [
                    self._signer.sign(nonce, Kind.CANCEL, body, None)
                    for nonce, body in enumerate(overtaken, first_nonce)
                ]
            )
