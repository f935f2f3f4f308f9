"""The headline and the clock at the top of the market page."""

from datetime import datetime
from typing import NamedTuple

from gridpact.apps.web.framework.request_context import RequestContext
from gridpact.apps.web.market.page import find_current_slot
from gridpact.apps.web.market.reader import MarketState
from gridpact.core.registry import MARKETS
from gridpact.core.text.translation import Message
from gridpact.ledger.rules.timetable import list_plans

DAYLIGHT_HOURS = range(6, 20)
SELF_SUPPLY_MIN = 0.995
"""Share of their import above which members count as supplying themselves; it rounds to 100 %."""


class Gate(NamedTuple):
    """The next gate closure."""

    time: datetime
    left_s: int
    period_s: int
    """Time between two gates."""


class Band(NamedTuple):
    """The content of the banner at the top of the market page."""

    headline: str
    """Name of the template's headline sentence, in which `value` is emphasized."""
    value: str
    lead: list[Message]
    has_clock: bool
    gate: Gate | None
    problem: str
    """The error that stopped a simulation."""
    pause: str | None
    """The reason for which the validators record no trades."""


def describe_band(state: MarketState, context: RequestContext) -> Band:
    """Return the current content of the banner at the top of the market page."""
    simulation = context.folder.simulation
    has_clock = simulation is not None or (context.folder.has_market and state.terms is not None)
    pause = context.folder.find_pause() if has_clock else None
    gate = _find_gate(state, context) if has_clock and not pause else None
    problem = "" if simulation is None else simulation.market.now().problem
    lead = _write_lead(state, context, gate)
    return Band(*_choose_headline(state, context), lead, has_clock, gate, problem, pause)


def _choose_headline(state: MarketState, context: RequestContext) -> tuple[str, str]:
    day, translator = state.day, context.translator
    if day is None:
        return "general", ""
    if (slot := find_current_slot(day, context.now)) and slot.bought_wh:
        if slot.bought_wh >= SELF_SUPPLY_MIN * slot.import_wh:
            # Readings do not name their source. Only the demo's is known to be the sun.
            has_only_solar = context.folder.is_demo and not state.has_fuel
            is_solar = has_only_solar and context.now.hour in DAYLIGHT_HOURS
            return "sunshine" if is_solar else "self-supplied", ""
        if 100 * slot.bought_wh >= slot.import_wh:
            return "share", translator.format_percent(slot.bought_wh, slot.import_wh)
    if day.shared_wh >= 100:
        # Hidden slots are missing from the sum, and rounding down keeps "at least" true.
        is_whole = day.shared_wh >= (100_000 if day.is_complete else 10_000)
        step_wh = 1 if day.is_complete else 1000 if is_whole else 100
        energy = translator.format_energy(day.shared_wh // step_wh * step_wh, 0 if is_whole else 1)
        value = (
            energy if day.is_complete else translator.gettext("at least {energy}", energy=energy)
        )
        kind = "shared" if day.measured else "traded"
        return f"{kind}-today" if day.day == context.today else kind, value
    if slot and day.is_complete and not slot.export_wh:
        return "grid", ""
    return "general", ""


def _write_lead(state: MarketState, context: RequestContext, gate: Gate | None) -> list[Message]:
    translator, day = context.translator, state.day
    if state.recent:
        slots = [slot for own in state.recent.values() for slot in own]
        shared_wh = sum(slot.bought_wh for slot in slots)
        total = Message(
            "{period}: {count} members shared {energy}, which is {percent} of their consumption.",
            period=translator.format_period(min(state.recent), max(state.recent)),
            count=state.recent_members,
            energy=translator.format_energy(shared_wh, 0),
            percent=translator.format_percent(shared_wh, sum(slot.import_wh for slot in slots)),
        )
        return [total]
    lead = [
        Message("{count} member takes part.", "{count} members take part.", count=state.members)
    ]
    places = state.grid.places if state.grid and state.grid.grid.by_home else []
    sellers = sum(place.spare_w > 0 for place in places)
    buyers = sum(place.spare_w < 0 for place in places)
    if day and (slot := find_current_slot(day, context.now)) and slot.bought_wh and sellers:
        lead = [
            Message(
                "{count} home has power to spare, and {buyers} need some.",
                "{count} homes have power to spare, and {buyers} need some.",
                count=sellers,
                buyers=buyers,
            )
        ]
    if state.market.mechanism == "bilateral":
        lead.append(Message("Each contract has its own price."))
    elif gate is not None and gate.period_s == state.market.slot_length_s:
        lead.append(
            Message("The market sets a new price every {count} minutes.", count=gate.period_s // 60)
        )
    return lead


def _find_gate(state: MarketState, context: RequestContext) -> Gate | None:
    folder, now_s, market = context.folder, int(context.now.timestamp()), state.market
    # A demo that leads with the carbon's flow is not about trading.
    if market.mechanism == "sharing" or (folder.paper and "cables" in folder.paper.cards):
        return None
    times_s, period_s = list[int](), market.slot_length_s
    if folder.simulation is not None:
        listing, gate_s = (
            MARKETS.get(market.mechanism),
            folder.simulation.market.now().gate_closes_s,
        )
        times_s = [gate_s] if gate_s and listing and listing.match else []
    else:
        with folder.read_ledger() as view:
            for plan in list_plans(view, market):
                times_s += map(plan.compute_gate_s, plan.starts)
                period_s = (
                    plan.day.end_s - plan.day.start_s if plan.timetable.day_ahead else period_s
                )
    gate_s = min((time_s for time_s in times_s if time_s > now_s), default=None)
    if gate_s is None:
        return None
    return Gate(datetime.fromtimestamp(gate_s, context.now.tzinfo), gate_s - now_s, period_s)
