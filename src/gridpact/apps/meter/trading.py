"""Run the member's agent on the meter computer, against a real market's HTTP API."""

import asyncio
from collections import Counter
from collections.abc import Hashable, Mapping, Sequence

from gridpact.apps.client.messages import STATE_PATH, MemberState
from gridpact.apps.client.server import Server
from gridpact.apps.client.signer import Signer
from gridpact.apps.meter.clock import RequestTimer, find_next_s
from gridpact.apps.meter.health import Health, Log
from gridpact.apps.meter.orders import StandingLimits
from gridpact.apps.meter.store import MeterStore
from gridpact.core.codec import Wire, decode
from gridpact.core.model import Phase, Verdict
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.ledger.app.genesis_files import genesis_from_bytes
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.kernel.key_parts import parse_namespace
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.keys import CLOCK, party_key
from gridpact.ledger.rules.timetable import schedule_key
from gridpact.ledger.rules.transactions import CancelOrder, Kind, PlaceOrder
from gridpact.node.client.submitter import Author
from gridpact.operations.agents.battery import BatteryReport
from gridpact.operations.agents.contract import list_coming_plans, load_agent
from gridpact.operations.agents.forecast import HISTORY_DAYS
from gridpact.operations.agents.history import SlotEnergy
from gridpact.operations.agents.member import MemberAgent
from gridpact.operations.agents.order_batches import split_orders
from gridpact.operations.agents.scarcity import Coverage
from gridpact.operations.duty import Context, OverdueWork, Request, Wake
from gridpact.operations.view import LedgerView

CHECK_S = 300
"""Market time between two checks of the public state, and so the delay of changed instructions."""
RECHECK_S = 15
"""Market time between two checks while a gate or clearing on which the agent depends is overdue."""
ROUND_S = SECONDS_PER_HOUR
"""Longest market time between two rounds, for what no check shows, such as traded certificates."""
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
        self._timer = RequestTimer(signer.market)

    async def run(self, server: Server) -> None:
        """Trade until the task is cancelled."""
        while True:
            try:
                await self._wait_for_change(server, *await self.trade(server))
            except Exception as error:  # noqa: BLE001 - a failing agent must not stop the readings
                self._is_confirmed = False
                self._health.report("orders", f"No orders are placed: {error}")
                await asyncio.sleep(RETRY_S)

    async def trade(self, server: Server) -> tuple[MemberState, int, float]:
        """Run the agent once, and send its requests.

        Returns:
            The state that it saw, the member's nonce after its requests, and the market time at
            which it must run again even if nothing changes.
        """
        signer = self._signer
        state = await signer.fetch(server, STATE_PATH, MemberState)
        self._timer.synchronize(state.now_s)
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
        nonce = party.nonce if party else 0
        problems = [step.what for step in steps if isinstance(step, OverdueWork)]
        agent = load_agent(market.mechanism)
        # An agent that polls may watch the entries that it now writes, such as its acceptances.
        if requests and (not await self._send(server, requests, nonce) or problems or agent.polls):
            await asyncio.sleep(min(1, RECHECK_S / (signer.market.speed or 1)))
            return state, nonce, 0
        if problems:
            self._health.report("orders", f"The agent could not {problems[0]}.")
        else:
            self._health.clear("orders", "The agent trades again.")
        period_s = RECHECK_S if agent.polls and agent.watch is None else ROUND_S
        due_s = find_next_s(state.now_s + 1, period_s, self._timer.offset)
        wakes = [step.at_s for step in steps if isinstance(step, Wake) and step.at_s > state.now_s]
        delay_s = self._timer.offset * market.slot_length_s / 15
        return state, nonce + len(requests), min([due_s, *(at_s + delay_s for at_s in wakes)])

    async def _wait_for_change(
        self, server: Server, state: MemberState, nonce: int, due_s: float
    ) -> None:
        """Watch three public entries until the agent has something to do, or until `due_s`.

        They cost the server far less than the member's state. The nonce shows every transaction of
        the member, such as new instructions.
        """
        member, timer = self._signer.party, self._timer
        genesis = genesis_from_bytes(state.genesis)
        market = genesis.markets[0]
        keys = [party_key(member), schedule_key(market.market), CLOCK]
        context = Context(_Snapshot(genesis, state.entries), market, member, state.now_s)
        inputs = _summarize_inputs(context)
        while (check_s := _find_check_s(context, timer)) < due_s:
            await timer.sleep_until(check_s)
            values = zip(keys, await server.encoded_values(keys), strict=True)
            view = _Snapshot(genesis, state.entries | {key: data for key, data in values if data})
            context = context._replace(view=view)
            party = view.party(member)
            if party is None or party.nonce != nonce or _summarize_inputs(context) != inputs:
                return
        await timer.sleep_until(due_s)

    def _take_unread(self) -> list[SlotEnergy]:
        slots, self._unread = list(self._unread.values()), {}
        return slots

    async def _send(self, server: Server, requests: Sequence[Request], last_nonce: int) -> bool:
        """Send requests; return whether all of them were sent and accepted."""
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
        return verdicts.count(Verdict.ACCEPTED) == len(requests)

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


def _summarize_inputs(context: Context) -> Hashable:
    """Return a value that changes when a day opens, or with the state that the agent watches."""
    plans = list_coming_plans(context.view, context.market, context.now_s)
    opened = [plan.day.day for plan in plans if plan.day.count(Phase.OPEN)]
    watch = load_agent(context.market.mechanism).watch
    return max(opened, default=""), watch and watch(context)


def _find_check_s(context: Context, timer: RequestTimer) -> float:
    """Return the time of the next check: the regular one, or one after a gate or clearing."""
    now_s, length_s = timer.now_s(), context.market.slot_length_s
    times = [find_next_s(now_s, min(CHECK_S, length_s), timer.offset)]
    if load_agent(context.market.mechanism).polls:
        for plan in list_coming_plans(context.view, context.market, context.now_s):
            # An answer to a call for offers is due within the clearing window.
            delay_s = 1 + timer.offset * min(length_s / 15, plan.timetable.clearing_s / 4)
            for phase in (Phase.CLOSED, Phase.CLEARED):
                if waiting := plan.list_waiting(phase):
                    at_s = plan.compute_due_s(phase, waiting[0]) + delay_s
                    times.append(at_s if at_s > now_s else now_s + RECHECK_S)
    return min(times)
