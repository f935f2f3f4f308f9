"""A member's agent: it runs the market's plan for the member and retires its certificates."""

from bisect import bisect_right
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from datetime import tzinfo
from functools import partial
from typing import Any, cast

from gridpact.core.model import Phase, SlotState, Verdict
from gridpact.core.registry import MARKETS
from gridpact.core.text.times import zone_of
from gridpact.core.units import SECONDS_PER_HOUR, W_PER_KW
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.kernel.envelope import countersign_digest
from gridpact.ledger.rules.device_limits import get_rating, read_plant_w
from gridpact.ledger.rules.interfaces import rules_version
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.meters import active_meters, service_days
from gridpact.ledger.rules.standing_instructions import StoredInstructions, instructions_key
from gridpact.ledger.rules.terms import get_terms
from gridpact.ledger.rules.timetable import DayPlan, Schedule, schedule_key
from gridpact.ledger.rules.transactions import ORDER_BATCH_SINCE, Kind
from gridpact.node.client.submitter import Author
from gridpact.operations.agents.battery import BatteryReport
from gridpact.operations.agents.contract import (
    AgentContext,
    MarketAgent,
    MemberView,
    list_coming_plans,
    load_agent,
)
from gridpact.operations.agents.forecast import HISTORY_DAYS, Forecaster
from gridpact.operations.agents.history import History, SlotEnergy
from gridpact.operations.agents.instructions import (
    HomeInstructions,
    Instructions,
    decode_instructions,
    parse_instructions,
)
from gridpact.operations.agents.ledger_history import LedgerHistory
from gridpact.operations.agents.order_batches import batch_orders
from gridpact.operations.agents.preferences import plan_preferences
from gridpact.operations.agents.scarcity import Coverage
from gridpact.operations.agents.standard_profile import ANNUAL_KWH, StandardProfile
from gridpact.operations.allowances import plan_allowance_orders, watch_allowances
from gridpact.operations.certificate_orders import plan_certificate_orders, watch_certificates
from gridpact.operations.certificates import find_last_final_day, plan_retirements
from gridpact.operations.duty import Context, OverdueWork, Request, Step, Wake

RETRY_S = 300
"""Market time after which an agent plans again when one of its transactions was rejected."""
BATTERY_LEAD_S = SECONDS_PER_HOUR
"""Time before a slot's gate from which a home orders if its battery plans for the market."""


class _Task:
    """Decides when to plan: after a change of the inputs, and until all requests are accepted.

    This only saves work. A new process plans at once, and finds what was sent on the ledger.
    """

    def __init__(self) -> None:
        self._inputs: Hashable = object()
        self._unconfirmed = 0
        self._rejection: OverdueWork | None = None
        self._retry_s = 0
        self._sends_singly = False
        """True from the rejection of a batch of orders until a plan has been accepted in full."""
        self._notices: list[Step] = []
        """The last plan's wakes and overdue work, which the loop needs in every round."""

    def run(
        self, context: Context, inputs: Hashable, plan: Callable[[], Iterable[Step]], polls: bool
    ) -> Iterator[Step]:
        """Call `plan` if its inputs changed or a poll or retry is due, and yield its steps."""
        is_idle = not (polls or self._unconfirmed or self._notices or self._rejection)
        if is_idle and inputs == self._inputs:
            return  # This is the case for nearly every member in every round.
        is_woken = any(isinstance(s, Wake) and s.at_s <= context.now_s for s in self._notices)
        is_due = polls or self._unconfirmed or is_woken
        if inputs != self._inputs or (is_due and context.now_s >= self._retry_s):
            steps = list(plan())
            self._sends_singly &= self._unconfirmed > 0
            if len(steps) > 1 and not self._sends_singly and _takes_batches(context):
                steps = list(batch_orders(steps))
            self._inputs, self._retry_s = inputs, 0
            self._unconfirmed = sum(isinstance(step, Request) for step in steps)
            if not self._unconfirmed:
                self._rejection = None
            self._notices = [step for step in steps if isinstance(step, Wake | OverdueWork)]
            for step in steps:
                if isinstance(step, Request):
                    yield step._replace(on_verdict=partial(self._record, context, step))
                elif not isinstance(step, Wake | OverdueWork):
                    yield step
        yield from self._notices
        if self._rejection is not None:
            yield self._rejection
            yield Wake(self._retry_s)

    def _record(self, context: Context, request: Request, verdict: Verdict) -> None:
        if request.on_verdict is not None:
            request.on_verdict(verdict)
        if verdict == Verdict.ACCEPTED:
            self._unconfirmed -= 1
            if not self._unconfirmed:
                self._rejection = None
        elif request.kind == Kind.ORDER_BATCH:
            # One order, such as one whose gate has just closed, must not cost the other slots. The
            # next round sends each by itself, and reports those that are rejected again.
            self._sends_singly = True
            self._inputs = object()
        else:
            since_s = context.now_s if self._rejection is None else self._rejection.since_s
            what = f"{request.what}: rejected with {verdict.name}"
            self._rejection = OverdueWork(what, since_s, context.party)
            self._retry_s = context.now_s + min(RETRY_S, context.market.slot_length_s)


class MemberAgent:
    """The agent of one member, for the office's loop and for the meter program."""

    def __init__(
        self,
        author: Author,
        *,
        overrides: dict[str, Any] | None = None,
        local_readings: Callable[[], Iterable[SlotEnergy]] = tuple,
        owns_orders: bool = False,
        read_battery: Callable[[], BatteryReport | None] = lambda: None,
        read_planned_wh: Callable[[Context], Mapping[int, int]] = lambda _: {},
        read_coverage: Callable[[Context], Mapping[int, Coverage]] = lambda _: {},
    ) -> None:
        """Prepare the agent.

        Args:
            overrides: instructions that take precedence over those on the ledger.
            local_readings: returns readings that are not on the ledger, such as today's.
            owns_orders: see `AgentContext.owns_orders`.
            read_battery: see `AgentContext.read_battery`.
            read_planned_wh: see `AgentContext.read_planned_wh`.
            read_coverage: see `AgentContext.read_coverage`.
        """
        self._read_coverage = read_coverage
        self._read_battery, self._read_planned_wh = read_battery, read_planned_wh
        self._author, self._owns_orders = author, owns_orders
        self._overrides, self._local_readings = overrides or {}, local_readings
        self._ledger_history = LedgerHistory()
        self._forecaster: Forecaster | None = None
        self._agent: MarketAgent[Any] | None = None
        self._trading, self._retiring = _Task(), _Task()
        self._allowances = _Task()

    def __call__(self, context: Context) -> Iterator[Step]:
        """Yield the member's due transactions.

        Raises:
            InputError: the member's stored instructions are invalid. Nothing is sent then.
        """
        view, market = context.view, context.market
        schedule = view.get(schedule_key(market.market), Schedule)
        if schedule is None:
            return
        stored = view.get(instructions_key(context.party), StoredInstructions)
        opened = next((day.day for day in reversed(schedule.days) if day.count(Phase.OPEN)), "")
        # A market without an agent may still have certificates to retire.
        if MARKETS[market.mechanism].agent:
            agent = self._agent = self._agent or load_agent(market.mechanism)
            rating = get_rating(view, context.party)
            yield from self._trading.run(
                context,
                (stored, opened, rating, agent.watch and agent.watch(context)),
                partial(self._plan_trades, context, stored),
                agent.polls and agent.watch is None,
            )
            if (position := watch_allowances(context)) is not None:
                trade = partial(self._plan_allowances, context, stored)
                yield from self._allowances.run(context, (stored, position), trade, polls=False)
        if schedule.last_day:
            day = find_last_final_day(schedule)
            inputs = (stored, day, watch_certificates(context, day))
            retire = partial(self._plan_certificates, context, stored, day)
            yield from self._retiring.run(context, inputs, retire, polls=False)

    def _plan_certificates(
        self, context: Context, stored: StoredInstructions | None, last_day: str
    ) -> Iterable[Step]:
        has_agent = MARKETS[context.market.mechanism].agent
        instructions = self._read_instructions(context, stored) if has_agent else Instructions()
        if instructions.retire_certificates:
            yield from plan_retirements(context.view, context.party, last_day)
        yield from plan_certificate_orders(context, instructions, last_day)

    def _plan_allowances(
        self, context: Context, stored: StoredInstructions | None
    ) -> Iterable[Step]:
        return plan_allowance_orders(context, self._read_instructions(context, stored))

    def _read_instructions(self, context: Context, stored: StoredInstructions | None) -> Any:
        schema = load_agent(context.market.mechanism).instructions
        return parse_instructions(schema, decode_instructions(stored) | self._overrides)

    def _plan_trades(self, context: Context, stored: StoredInstructions | None) -> Iterable[Step]:
        instructions = self._read_instructions(context, stored)
        view, market, member, now_s, *_ = context
        terms = get_terms(view, market.market, now_s)
        agent = load_agent(market.mechanism)
        plan = agent.plan if instructions.trade else agent.pause
        if terms is None or plan is None:
            return
        zone = zone_of(terms.time_zone)
        days = list_coming_plans(view, market, now_s)
        slots = dict(_list_tradable_slots(context, days))
        if instructions.trade:
            yield from plan_preferences(context, instructions)
            if isinstance(instructions, HomeInstructions) and instructions.battery:
                # When a day opens, the plan cannot yet tell what its evening will have to spare.
                later = dict(_list_postponed_slots(days, now_s))
                slots = {start_s: slot for start_s, slot in slots.items() if start_s not in later}
                if later:
                    yield Wake(min(later.values()))
        yield from plan(
            AgentContext(
                member=member,
                market=market,
                instructions=instructions,
                now_s=now_s,
                zone=zone,
                slots=slots,
                view=MemberView(view, member),
                forecast=partial(self._forecast, context, instructions, zone),
                countersign=lambda statement: self._author.sign(
                    countersign_digest(genesis_hash(view.genesis), statement)
                ),
                owns_orders=self._owns_orders,
                read_battery=self._read_battery,
                read_planned_wh=partial(self._read_planned_wh, context),
                read_coverage=partial(self._read_coverage, context),
            )
        )

    def _forecast(
        self, context: Context, instructions: Instructions, zone: tzinfo, starts: Iterable[int]
    ) -> list[SlotEnergy]:
        wanted = list(starts)
        if not wanted:
            return []
        if self._forecaster is None or self._forecaster.history.zone != zone:
            self._forecaster = Forecaster(History((), zone, context.market.slot_length_s))
            self._ledger_history = LedgerHistory()
        history = self._forecaster.history
        history.update(self._ledger_history.read_changes(context, zone))
        history.update(self._local_readings())
        history.prune(HISTORY_DAYS)
        plant_w = read_plant_w(context.view, context.party)
        annual_kwh, plant_kw = instructions.annual_kwh, instructions.plant_kw
        profile = StandardProfile(
            zone,
            ANNUAL_KWH if annual_kwh is None else annual_kwh,
            plant_w / W_PER_KW if plant_kw is None else plant_kw,
        )
        adjust = load_agent(context.market.mechanism).adjust_history
        adjusted = adjust(history, instructions) if adjust else history
        # The member's own forecaster saves the backtest while the readings stay the same.
        forecaster = self._forecaster if adjusted is history else Forecaster(adjusted)
        return forecaster.forecast_slots(profile, wanted)


def _takes_batches(context: Context) -> bool:
    return rules_version(rules_of(context.view.genesis), context.view) >= ORDER_BATCH_SINCE


def _list_postponed_slots(plans: Sequence[DayPlan], now_s: int) -> Iterator[tuple[int, int]]:
    """Yield the start of each open slot for which a battery orders later, with that time."""
    for plan in plans:
        for start_s in plan.list_waiting(Phase.CLOSED):
            if (due_s := plan.compute_gate_s(start_s) - BATTERY_LEAD_S) > now_s:
                yield start_s, due_s


def _list_tradable_slots(
    context: Context, plans: Sequence[DayPlan]
) -> Iterator[tuple[int, SlotState]]:
    """Yield the uncleared slots that still take transactions and in which the member is metered."""
    view, market, member, now_s, *_ = context
    for plan in plans:
        closed = plan.list_waiting(Phase.CLEARED)
        open_ = plan.list_waiting(Phase.CLOSED)
        starts = (
            *closed[bisect_right(closed, now_s, key=plan.compute_lapse_s) :],
            *open_[bisect_right(open_, now_s, key=plan.compute_gate_s) :],
        )
        if not starts:
            continue
        slots = cast("list[SlotState]", [view.value(slot_key(market.market, s)) for s in starts])
        # A day opens as a whole, so all its slots have the same meters. A member that has left
        # since then still has its meter there.
        meters = active_meters(view, member, slots[0])
        services = (service_days(view, member, meter.meter) for meter in meters)
        if any(days is None or days.includes(plan.day.day) for days in services):
            yield from zip(starts, slots, strict=True)
