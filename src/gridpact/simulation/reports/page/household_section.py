"""Section of the HTML report on batteries, deferrable and flexible loads, and vehicles."""

from collections.abc import Callable

from gridpact.core.model import HomeResult, RunResult
from gridpact.core.model.assets import Planning
from gridpact.core.text.amounts import counted, fixed, kwh_text
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.text.times import start_text, zone_of
from gridpact.core.units import UWH_PER_KWH, WH_PER_KWH
from gridpact.simulation.reports.export.columns import HOMES, SLOTS
from gridpact.simulation.reports.export.tables import table_csv
from gridpact.simulation.reports.names import labels_of, member_name
from gridpact.simulation.reports.page.elements import (
    Heading,
    Section,
    plot,
    rest_note,
    saved_table,
    wide_table,
)
from gridpact.simulation.reports.page.plots import Figure, bars_of, one_panel, title
from gridpact.simulation.reports.papers import get_joint_loop
from gridpact.simulation.reports.timeline import Timeline

SHORTFALLS_SHOWN = 50

PLANNING_TEXTS = {
    Planning.SELF_CONSUMPTION: "self-consumption",
    Planning.ARBITRAGE: "arbitrage",
    Planning.OPTIMISED: "optimised",
    Planning.LOCAL_MARKET: "local market",
    Planning.PLAIN: "plain",
}

COLUMNS: tuple[tuple[Heading, Callable[[HomeResult], int], int], ...] = (
    (Heading("Shortfalls"), lambda home: len(home.shortfalls), 1),
    (Heading("Into battery", "kWh"), lambda home: home.charged_wh, WH_PER_KWH),
    (Heading("Out of battery", "kWh"), lambda home: home.discharged_wh, WH_PER_KWH),
    (
        Heading("Battery losses", "kWh"),
        lambda home: home.conversion_loss_uwh + home.self_discharge_uwh,
        UWH_PER_KWH,
    ),
    (Heading("Deferrable loads", "kWh"), lambda home: home.deferrable_wh, WH_PER_KWH),
    (Heading("Flexible loads", "kWh"), lambda home: home.flexible_wh, WH_PER_KWH),
    (Heading("Into vehicles", "kWh"), lambda home: home.vehicle_charged_wh, WH_PER_KWH),
    (Heading("Out of vehicles", "kWh"), lambda home: home.vehicle_discharged_wh, WH_PER_KWH),
    (Heading("Heat pump", "kWh"), lambda home: home.heat_pump_wh, WH_PER_KWH),
    (Heading("Heat supplied", "kWh"), lambda home: home.heat_wh, WH_PER_KWH),
    (Heading("Too cold", "K h"), lambda home: home.cold_mkh, 1000),
    (Heading("Still needed at the end", "kWh"), lambda home: home.unfinished_wh, WH_PER_KWH),
    (Heading("Generation curtailed", "kWh"), lambda home: home.spilled_wh, WH_PER_KWH),
    (Heading("Fallback plans"), lambda home: home.fallback_plans, 1),
)
"""Heading, value reader and divisor to the heading's unit, for each column."""


def homes_section(result: RunResult, timeline: Timeline) -> Section | None:
    """Render members' batteries, loads and vehicles; None if no member has any."""
    if not result.homes:
        return None
    moved = any(slot.stored_wh for slot in result.slots)
    # A page that opens with the papers has this plot in the section on [CESDT23].
    figures = (storage_figure(result, timeline),) if moved and not get_joint_loop(result) else ()
    words = f"{counted(len(result.homes), 'member')} can store energy or shift consumption in time."
    body = joined(
        tag("p", words),
        *(plot(figure, result.scenario.name) for figure in figures),
        _table(result),
        saved_table(result, HOMES),
        _shortfalls(result),
    )
    return Section("homes", "Homes", body, figures)


def _table(result: RunResult) -> Html:
    """Render one row per member, omitting columns that are zero for all."""
    used = [column for column in COLUMNS if any(column[1](home) for home in result.homes)]
    headings = [Heading("Member", holds="words"), Heading("Planning", holds="words")]
    labels = labels_of(result)
    rows = (
        (
            member_name(home.participant_id, labels),
            PLANNING_TEXTS[home.planning],
            *(fixed(read(home), unit, 0 if unit == 1 else 2) for _, read, unit in used),
        )
        for home in result.homes
    )
    return wide_table("Homes", headings + [heading for heading, _, _ in used], rows)


def _shortfalls(result: RunResult) -> Html:
    """List the shortfalls, which are energy requirements that were not met."""
    shortfalls = [shortfall for home in result.homes for shortfall in home.shortfalls]
    if not shortfalls and any(home.cold_mkh for home in result.homes):
        return tag("p", "Some houses fell below their comfort band; see the column Too cold.")
    if not shortfalls:
        return tag("p", "There were no shortfalls.")
    zone, labels = zone_of(result.scenario.time_zone), labels_of(result)
    rows = (
        (
            member_name(shortfall.participant_id, labels),
            shortfall.asset,
            start_text(shortfall.due_s, zone),
            kwh_text(shortfall.missing_wh, 3),
        )
        for shortfall in shortfalls[:SHORTFALLS_SHOWN]
    )
    headings = (
        Heading("Member", holds="words"),
        Heading("Device", holds="words"),
        Heading("Due", holds="time"),
        Heading("Missing", "kWh"),
    )
    return joined(
        tag("h3", "Shortfalls: energy that was due but not available"),
        wide_table("Shortfalls", headings, rows),
        rest_note(SHORTFALLS_SHOWN, len(shortfalls), "tables/shortfalls.parquet has all rows"),
    )


def storage_figure(result: RunResult, timeline: Timeline) -> Figure:
    """Draw the energy charged into and discharged from batteries."""
    stored_kwh = timeline.kwh("stored_wh")
    into = bars_of(timeline, "Into batteries", [max(0.0, kwh) for kwh in stored_kwh], "trade")
    out = bars_of(timeline, "Out of batteries", [min(0.0, kwh) for kwh in stored_kwh], "offer")
    layout = one_panel(timeline)
    layout["barmode"] = "relative"
    layout["yaxis"] |= {"title": title("kWh"), "zeroline": True}
    for trace in (into, out):
        trace["yaxis"] = "y"
    return Figure(
        name="storage",
        label="Energy into batteries and out of them over time, all members",
        data=[into, out],
        layout=layout,
        csv=table_csv(result, SLOTS, ["stored_wh"]),
    )
