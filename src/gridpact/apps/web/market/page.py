"""The market page's texts, figures and cards in the reader's language."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import NamedTuple, cast

from gridpact.apps.web.charts.plot import Plot
from gridpact.apps.web.framework.request_context import RequestContext
from gridpact.apps.web.market import charts
from gridpact.apps.web.market.congestion import CongestedSpan, merge_spans
from gridpact.apps.web.market.crossing import plot_crossing
from gridpact.apps.web.market.day import Exchange, MarketDay
from gridpact.apps.web.market.details import Details
from gridpact.apps.web.market.grid import GridSlot, compute_power_w
from gridpact.apps.web.market.intensity import DayFactors
from gridpact.apps.web.market.map.canvas import write_path
from gridpact.apps.web.market.map.drawing import MapView, draw_slot, format_loading, format_power
from gridpact.apps.web.market.reader import MarketState
from gridpact.apps.web.market.request_charts import plot_request_cards
from gridpact.community.views.contracts.savings import add_vat
from gridpact.community.views.energy.types import Slot
from gridpact.core.model import FeePayer, Side
from gridpact.core.text.formatting import get_price_unit
from gridpact.core.text.translation import Message, join_messages
from gridpact.core.units import MICRO_PER_CENT
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.grid_limits import Cause, Congestion
from gridpact.ledger.settlement.network_fees import fee_micro_per_kwh


class Figure(NamedTuple):
    """A key figure."""

    label: str
    value: str
    unit: str
    note: str


class MapCard(NamedTuple):
    """The map in each frame, with its caption."""

    drawings: dict[str, MapView]
    summary: str
    busiest_cable: str
    congestion: list[CongestedSpan]
    congested_cables: dict[str, str]
    """SVG path of the cables that would be overloaded, by frame."""
    voltage_cables: dict[str, str]
    """SVG path of the cables that lead to a bus with a voltage limit, by frame."""


@dataclass(frozen=True, slots=True)
class Page:
    """The parts of the page that change only with the market's state."""

    cards: list[str]
    """Names of the cards for which there is data, most important first."""
    figures: list[Figure]
    plots: dict[str, Plot]
    map: MapCard | None
    carbon_notes: list[Message]
    """The mean intensity of the members' power, and the source of the grid's."""


def compose_page(state: MarketState, context: RequestContext) -> Page:
    """Return the market page's content for a market state, cached for each language."""
    if context.translator not in state.pages:
        state.pages[context.translator] = _compose(state, context)
    return cast("Page", state.pages[context.translator])


def find_current_slot(day: MarketDay, now: datetime) -> Slot | None:
    """Return the last measured slot, unless it is too old to stand for the present."""
    if not day.measured:
        return None
    slot = day.measured[-1]
    return slot if 0 <= now.timestamp() - slot.end_s <= 2 * (slot.end_s - slot.start_s) else None


def _compose(state: MarketState, context: RequestContext) -> Page:
    day, translator = state.day, context.translator
    unit = get_price_unit(context.site.currency)
    carbon_notes = []
    plots: dict[str, Plot] = {}
    has_prices = day is not None and bool(day.tariffs)
    has_energy = day is not None and bool(day.measured)
    has_carbon = has_energy and state.carbon is not None
    available = {
        "map": state.grid is not None,
        "energy": has_energy,
        "curves": state.curves is not None,
        "prices": has_prices,
        "trades": day is not None and any(slot.energy_wh for slot in day.contracted),
        "carbon": has_carbon,
    }
    names = [name for name, has_data in available.items() if has_data]
    if paper := context.folder.paper:
        names += [*state.details.list_cards(), "figures"]
        if "curves" in names:
            names.append("crossing")
        if context.folder.has_elections:
            names.append("turn")
        cards = [name for name in paper.cards if name in names]
        heights = dict.fromkeys(cards, charts.SMALL) | dict.fromkeys(cards[:2], charts.MEDIUM)
    else:
        cards = _order_cards(names)
        heights = _choose_heights(cards, state.details)
    if day is not None:
        plots |= charts.plot_details(day, state.details, translator, heights)
        plots |= plot_request_cards(day, state.details, translator, unit)
        if has_energy and "energy" in cards:
            plots["energy"] = charts.plot_energy(day, translator, heights["energy"])
        if "prices" in cards:
            plots["prices"] = charts.plot_prices(
                day, state.expected, translator, unit, heights["prices"]
            )
        if "carbon" in cards and state.carbon is not None:
            # The forecast knows the neighbours' share, but not which of their plants will run.
            expected = () if state.has_fuel else state.expected
            plots["carbon"] = charts.plot_carbon(
                day, expected, state.carbon, translator, heights["carbon"]
            )
            carbon_notes = _describe_carbon(day, state.carbon, state.market)
            if "chains" in cards:  # A low chart shares their place on the first screen.
                plots["station"] = charts.plot_carbon(day, (), state.carbon, translator, 130)
                cards.remove("carbon")
    if "curves" in cards and state.curves is not None:
        plots["curves"] = charts.plot_curves(state.curves, translator, unit, heights["curves"])
    if "crossing" in cards and state.curves is not None:
        plots["crossing"] = plot_crossing(state.curves, state.details.stages, translator, unit)
    figures = [] if day is None else _list_figures(state, day, context)
    card = None
    if "map" in cards and state.grid is not None:
        card = _draw_map(state.grid, state.congestion, context)
    return Page(cards, figures, plots, card, carbon_notes)


def _order_cards(names: Sequence[str]) -> list[str]:
    """Return the cards that every market has, in the order of a community's page."""
    cards = list(names)
    if "map" in cards and "energy" in cards:
        cards.remove("energy")
        if len(cards) < 5:
            cards.insert(1 + ("curves" in cards), "energy")
    if cards[:2] == ["curves", "prices"]:
        cards[:2] = "prices", "curves"
    if cards[2:] == ["trades"]:  # A table of three columns looks lost in a row of its own.
        cards[1:] = "trades", cards[1]
    return cards


def _choose_heights(cards: Sequence[str], details: Details) -> dict[str, int]:
    """Return the height of each card's chart on a community's page."""
    heights = dict.fromkeys([*cards, *details.list_cards()], charts.SMALL)
    heights |= dict.fromkeys(cards[:1], charts.LARGE if cards[1:] else charts.MEDIUM)
    return heights | {"curves": charts.SMALL + 20, "carbon": charts.SMALL}


def _describe_carbon(day: MarketDay, factors: DayFactors, market: Market) -> list[Message]:
    notes = []
    if means := factors.compute_means(day.measured, is_complete=day.is_complete):
        grams = round(means[0])
        note = Message("Mix of neighbours and grid: {grams} g/kWh on average", grams=grams)
        if market.carbon is None and not factors.mixes:
            note = Message(
                "The grid's CO₂ per kWh consumed: {grams} g on average, without neighbours' plants",
                grams=grams,
            )
        notes.append(note)
    if None in factors.mixes.values():
        notes.append(Message("The mix is hidden where it would reveal single plants' output."))
    if market.carbon is not None:  # Otherwise the factor is the office's setting.
        notes.append(join_messages(" ", *factors.count_sources(day.measured).describe()))
    return notes


def _list_figures(state: MarketState, day: MarketDay, context: RequestContext) -> list[Figure]:
    translator = context.translator
    figures = [_describe_price(state, day, context)] if day.tariffs else []
    import_wh = sum(slot.import_wh for slot in day.measured)
    has_sum = bool(day.shared_wh or day.is_complete)

    def add(label: Message, value: str, unit: str, note: Message) -> None:
        figures.append(Figure(_name_day(label, day, context), value, unit, translator.render(note)))

    label = Message("Shared") if import_wh else Message("Traded")
    energy = translator.format_fraction(day.shared_wh, 1000, 0 if day.shared_wh >= 100_000 else 1)
    if not has_sum:
        add(label, "\N{EN DASH}", "", Message("No published total"))
    elif import_wh:
        percent = translator.format_percent(day.shared_wh, import_wh)
        add(label, energy, "kWh", Message("{percent} of demand", percent=percent))
    else:
        add(label, energy, "kWh", Message("Contracts, not readings"))

    if day.tariffs and has_sum:
        label = Message("Saved", context="money") if day.measured else Message("Expected saving")
        saved = translator.format_money(day.saved_nano, context.site.currency)
        # The members' own suppliers' prices are private, so the sum cannot use them.
        add(label, saved, "", Message("All members, against standard tariffs"))

    current = find_current_slot(day, context.now)
    slots: Sequence[Slot] = [current] if current and current.import_wh else day.measured
    if state.carbon and (means := state.carbon.compute_means(slots, is_complete=day.is_complete)):
        intensity, grid = means
        title = (
            _name_day(Message("Mean carbon"), day, context)
            if slots is day.measured
            else _name_slot(Message("Carbon"), slots[0], day, context)
        )
        note = translator.gettext("Public grid: {grams} g", grams=round(grid))
        if state.market.carbon is None and not state.carbon.mixes:
            note = translator.gettext("Plants not counted. Grid: {grams} g", grams=round(grid))
        figures.append(Figure(title, translator.format_number(round(intensity)), "g CO₂/kWh", note))
    if export_wh := sum(slot.export_wh for slot in day.measured):
        percent = translator.format_percent(day.shared_wh, export_wh)
        share = Message("{percent} went to neighbours", percent=percent)
        energy = translator.format_fraction(export_wh, 1000, 1)
        add(Message("Fed in"), energy, "kWh", share if has_sum else Message(""))
    if import_wh:
        energy = translator.format_fraction(import_wh, 1000, 1)
        add(Message("Consumed"), energy, "kWh", Message("From neighbours and the grid"))
    figures.append(
        Figure(translator.gettext("Members"), translator.format_number(state.members), "", "")
    )
    return figures[:4]


def _name_day(label: Message, day: MarketDay, context: RequestContext) -> str:
    """Return the label of a figure that covers the page's day."""
    translator = context.translator
    if day.day == context.today:
        return translator.gettext("{figure} today", figure=label)
    name = translator.format_date(day.day, year=day.day.year != context.today.year)
    return translator.gettext("{figure} on {day}", figure=label, day=name)


def _name_slot(
    label: Message, slot: Slot | Exchange, day: MarketDay, context: RequestContext
) -> str:
    """Return the label of a figure that covers one slot."""
    translator = context.translator
    start, end = (translator.format_time(day.localize(s)) for s in (slot.start_s, slot.end_s))
    return f"{translator.render(label)} {start}\N{EN DASH}{end}"


def _describe_price(state: MarketState, day: MarketDay, context: RequestContext) -> Figure:
    """Return the running slot's price, or else the last metered slot's, or else the day's mean."""
    translator = context.translator
    unit, now_s = get_price_unit(context.site.currency), context.now.timestamp()
    running = [
        slot
        for slot in day.contracted
        if slot.start_s <= now_s < slot.end_s and slot.price_micro_per_kwh is not None
    ]
    priced = [slot for slot in day.exchanges if slot.price_micro_per_kwh is not None]
    current = find_current_slot(day, context.now)
    if running:
        # The label names the slot, because the page may be read after that slot has ended.
        label, priced = _name_slot(Message("Price"), running[0], day, context), running
    elif not priced:
        reason = Message("No trade yet") if day.is_complete else Message("No public price")
        return Figure(translator.gettext("Price"), "\N{EN DASH}", "", translator.render(reason))
    elif current and current.start_s == priced[-1].start_s:
        label, priced = _name_slot(Message("Price"), current, day, context), priced[-1:]
    else:
        label = _name_day(Message("Mean price"), day, context)
    # The prices are rounded first, so that the mean says no more than the chart.
    turnover = sum(round(slot.price_micro_per_kwh or 0, -3) * slot.energy_wh for slot in priced)
    energy_wh = sum(slot.energy_wh for slot in priced)
    price = translator.format_fraction(turnover, energy_wh * MICRO_PER_CENT, 1)
    payer = getattr(state.market.rules, "fee_payer", FeePayer.BUYER)
    fees = sum(
        fee_micro_per_kwh(payer, Side.BID, day.tariffs[slot.start_s]) * slot.energy_wh
        for slot in priced
    )
    office = context.folder.community
    vat_permille = office.read().office.settings.get_vat_permille(day.day) if office else 0
    full = add_vat((turnover + fees) // energy_wh, vat_permille)
    shown = translator.format_fraction(full, MICRO_PER_CENT, 1)
    charges = Message("{price} {unit} with all charges", price=shown, unit=unit)
    if context.folder.lacks_office:
        charges = Message("{price} {unit} with network fee, without VAT", price=shown, unit=unit)
    return Figure(label, price, unit, translator.render(charges))


def _draw_map(state: GridSlot, congestion: list[Congestion], context: RequestContext) -> MapCard:
    slot, flow, now, translator = state.slot, state.flow, context.now, context.translator
    drawings = {
        frame: draw_slot(plan, state.places, flow, translator, by_home=state.grid.by_home)
        for frame, plan in state.grid.plans.items()
    }
    parts = [translator.gettext("No readings yet")]
    if slot is not None:
        start, end = (datetime.fromtimestamp(s, now.tzinfo) for s in (slot.start_s, slot.end_s))
        parts = [f"{translator.format_time(start)}\N{EN DASH}{translator.format_time(end)}"]
        if start.date() != now.date():
            parts.insert(0, translator.gettext("Measured on {day}", day=start.date()))
        spare, taken = (
            format_power(translator, compute_power_w(wh, slot))
            for wh in (slot.export_wh, slot.import_wh)
        )
        if slot.export_wh and slot.import_wh:
            parts.append(
                translator.gettext(
                    "Sellers have {spare} to spare, neighbours take {taken}",
                    spare=spare,
                    taken=taken,
                )
            )
        elif slot.import_wh:
            parts.append(translator.gettext("Members take {taken}", taken=taken))
    percent = flow.busiest_cable_percent if flow and state.grid.by_home else None
    busiest = "" if percent is None else format_loading(translator, percent)

    def trace_cables(items: Sequence[Congestion]) -> dict[str, str]:
        branches = state.grid.find_branches(items)
        return {
            frame: "".join(write_path(c.points) for c in plan.cables if c.branch in branches)
            for frame, plan in state.grid.plans.items()
        }

    overloads = trace_cables([item for item in congestion if item.cause != Cause.VOLTAGE])
    voltages = trace_cables([item for item in congestion if item.cause == Cause.VOLTAGE])
    spans = merge_spans(congestion, now)
    return MapCard(drawings, " · ".join(parts), busiest, spans, overloads, voltages)
