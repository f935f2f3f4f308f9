"""Grid section of the HTML report: voltages, loadings, curtailment, violations and paths."""

import polars as pl

from gridpact.core.model import GridResult, RunResult
from gridpact.core.model.grid import CurtailmentRule, GridLimits
from gridpact.core.text.amounts import (
    count_text,
    counted,
    energy_text,
    kwh_text,
    percent_text,
    real_text,
)
from gridpact.core.text.formatting import NO_BREAK
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.text.times import start_text, zone_of
from gridpact.core.units import UWH_PER_WH
from gridpact.simulation.reports.export.columns import (
    CUTS,
    GRID_SLOTS,
    PATH_SEPARATOR,
    PATHS,
    VIOLATIONS,
    slot_violations,
)
from gridpact.simulation.reports.export.tables import frame_of, table_csv
from gridpact.simulation.reports.page.elements import (
    Heading,
    Section,
    pairs,
    plot,
    rest_note,
    saved_table,
    small_table,
    wide_table,
)
from gridpact.simulation.reports.page.plots import (
    Figure,
    axis,
    bars_of,
    edge_note,
    level,
    one_panel,
    steps,
    title,
)
from gridpact.simulation.reports.physics import (
    NO_CURTAILMENT,
    GridTotals,
    can_curtail,
    farthest_buses,
    fullest_branches,
    grid_sentence,
    grid_totals,
    violation_text,
)
from gridpact.simulation.reports.timeline import Timeline

PLACES_SHOWN = 10
"""Number of branches and buses listed."""
ROWS_SHOWN = 20
"""Number of curtailed trades and violations listed."""

CUT_HEADINGS = (
    Heading("Slot", holds="time"),
    Heading("Seller", holds="words"),
    Heading("Buyer", holds="words"),
    Heading("Traded", "kWh"),
    Heading("Curtailed", "kWh"),
    Heading("Bottleneck", holds="words"),
)
MARGIN = 1.08
"""Axis headroom above the highest line."""

RULE_TEXTS = {
    None: "none; limits are checked, but no trade is curtailed",
    CurtailmentRule.PRO_RATA: "all trades over the bottleneck are curtailed by the same share",
    CurtailmentRule.LAST_IN_FIRST_OUT: "the latest trade over the bottleneck is curtailed first",
}


def grid_section(result: RunResult, timeline: Timeline) -> Section | None:
    """Show voltages, loadings, curtailment, losses; None without a network."""
    totals = grid_totals(result)
    if result.grid is None or totals is None:
        return None
    words = grid_sentence(result)
    if totals.converged_slots:
        words += (
            " One per unit (pu) is the nominal voltage; a loading of 100 % is the current that a "
            "branch may carry continuously."
        )
    if not totals.converged_slots:
        violations = _render_violations(result, totals)
        body = joined(tag("p", words), _render_curtailments(result), violations)
        return Section("grid", "Grid", joined(body, pairs(_facts(result, result.grid, totals))))
    figures = (voltage_figure(result, timeline), loading_figure(result, timeline))
    extremes = tag("div", _branches(result), _buses(result), class_="columns")
    body = joined(
        tag("p", words),
        *(plot(figure, result.scenario.name) for figure in figures),
        extremes if totals.is_complete else Html(),
        _render_curtailments(result),
        paths_part(result),
        _render_violations(result, totals),
        tag("h3", "The network"),
        pairs(_facts(result, result.grid, totals)),
    )
    return Section("grid", "Grid", body, figures)


def _branches(result: RunResult) -> Html:
    rows = [
        (branch, f"{real_text(loading, 1)}{NO_BREAK}%")
        for branch, loading in fullest_branches(result, PLACES_SHOWN)
    ]
    if not rows:
        return tag(
            "div",
            tag("h3", "Most heavily loaded branches"),
            tag("p", "No branch has a known rating."),
        )
    return small_table("Most heavily loaded branches", rows)


def _buses(result: RunResult) -> Html:
    rows = (
        (bus, f"{real_text(lowest, 4)} to {real_text(highest, 4)}")
        for bus, lowest, highest in farthest_buses(result, PLACES_SHOWN)
    )
    return small_table("Buses furthest from 1 pu", rows)


def largest_cuts(result: RunResult) -> list[tuple[str, ...]]:
    """Return all curtailments as rows for `CUT_HEADINGS`, largest first."""
    zone = zone_of(result.scenario.time_zone)
    cuts = frame_of(result, CUTS).sort("curtailed_wh", descending=True, maintain_order=True)
    return [
        (
            start_text(int(row["start_utc"].timestamp()), zone),
            row["seller"],
            row["buyer"],
            kwh_text(row["energy_wh"], 3),
            kwh_text(row["curtailed_wh"], 3),
            row["bound_by"],
        )
        for row in cuts.iter_rows(named=True)
    ]


def _render_curtailments(result: RunResult) -> Html:
    """Render the largest curtailments with their parties, the binding element and the rule."""
    rows = largest_cuts(result)
    if not rows:
        return Html()
    network = result.scenario.network
    rule = f": {RULE_TEXTS[network.rule]}" if network else ""
    return joined(
        tag("h3", "Curtailed trades"),
        tag(
            "p",
            f"Energy that the grid cannot carry is neither delivered nor paid for{rule}. The "
            "largest curtailments come first.",
        ),
        wide_table("Curtailed trades", CUT_HEADINGS, rows[:ROWS_SHOWN]),
        rest_note(ROWS_SHOWN, len(rows)),
        saved_table(result, CUTS),
    )


def _render_violations(result: RunResult, totals: GridTotals) -> Html:
    """List the violations that curtailment could not resolve."""
    violations = sorted(slot_violations(result), key=lambda row: -row.violation.severity)
    if not violations:
        return Html()
    zone = zone_of(result.scenario.time_zone)
    rows = (
        (start_text(row.slot.slot.start_s, zone), violation_text(row.violation))
        for row in violations[:ROWS_SHOWN]
    )
    headings = (Heading("Slot", holds="time"), Heading("Limit", holds="words"))
    title, why = "Limits violated", "This market does not curtail trades."
    if totals.has_curtailed:
        title += " despite curtailment"
    if (network := result.scenario.network) and network.rule is None:
        why = "This scenario does not curtail trades."
    elif can_curtail(result):
        why = (
            "Curtailing trades could not prevent these violations, which come from consumption, "
            "untraded generation and forecast errors."
        )
    return joined(
        tag("h3", title),
        tag(
            "p", f"The violations are computed from metered energy, and the worst come first. {why}"
        ),
        wide_table(title, headings, rows),
        rest_note(ROWS_SHOWN, len(violations)),
        saved_table(result, VIOLATIONS),
    )


def _facts(result: RunResult, grid: GridResult, totals: GridTotals) -> dict[str, str]:
    limits = limits_of(result)
    network = result.scenario.network
    facts = {
        "Network": grid.reference,
        "Size": f"{count_text(len(grid.buses))} buses, {count_text(len(grid.branches))} branches",
        "Power flow": f"solved in {count_text(totals.converged_slots)} of "
        f"{count_text(totals.slots)} slots",
        "Limits": f"{real_text(limits.vm_min_pu, 2)} to {real_text(limits.vm_max_pu, 2)} pu, "
        f"loading {real_text(limits.loading_max_percent, 0)}{NO_BREAK}%",
        "Losses": energy_text(totals.losses_wh),
        "Net import": f"{energy_text(totals.from_outside_wh)} from the external grid",
    }
    if network is not None:
        facts["Curtailment"] = RULE_TEXTS[network.rule] if can_curtail(result) else NO_CURTAILMENT
    if grid.unsupported:
        facts["Not modelled"] = _render_lines(grid.unsupported)
    if grid.unsupplied:
        facts["Without supply"] = _render_lines(grid.unsupplied)
    return facts


def _render_lines(texts: tuple[str, ...]) -> Html:
    return joined(*(tag("div", text) for text in texts))


def limits_of(result: RunResult) -> GridLimits:
    """Return the limits of voltages and loadings."""
    network = result.scenario.network
    return GridLimits() if network is None else network.limits


def voltage_figure(result: RunResult, timeline: Timeline) -> Figure:
    """Draw the lowest and highest voltage of any bus between the limits."""
    limits = limits_of(result)
    hover = "%{y:.4f} pu"
    low = steps(timeline, "Lowest voltage", timeline.values("vm_min_pu"), "bid", hover)
    high = steps(timeline, "Highest voltage", timeline.values("vm_max_pu"), "offer", hover)
    layout = one_panel(timeline)
    layout["yaxis"] |= {"title": title("pu"), "tickformat": ".2f"}
    layout["shapes"] = [level(limits.vm_min_pu, "dash"), level(limits.vm_max_pu, "dash")]
    shown = [value for trace in (low, high) for value in trace["y"] if value is not None]
    shown += [limits.vm_min_pu, limits.vm_max_pu]
    room = (max(shown) - min(shown)) * (MARGIN - 1)
    layout["yaxis"]["range"] = [min(shown) - room, max(shown) + room]
    layout["annotations"] = [
        edge_note(f"Upper limit {limits.vm_max_pu:g} pu", limits.vm_max_pu, x="left", y="top"),
        edge_note(f"Lower limit {limits.vm_min_pu:g} pu", limits.vm_min_pu, x="left", y="bottom"),
    ]
    return Figure(
        name="voltage",
        label="Lowest and highest voltage of any bus over time, and the limits",
        data=[low, high],
        layout=layout,
        csv=table_csv(result, GRID_SLOTS, ["vm_min_pu", "vm_min_bus", "vm_max_pu", "vm_max_bus"]),
    )


def loading_figure(result: RunResult, timeline: Timeline) -> Figure:
    """Draw the highest branch loading with its limit, and the curtailed energy."""
    limit = limits_of(result).loading_max_percent
    values = timeline.values("loading_max_percent")
    loading = steps(timeline, "Highest loading", values, "load", "%{y:.1f} %")
    data = [loading]
    layout = one_panel(timeline)
    layout["showlegend"] = True
    shown = [value for value in loading["y"] if value is not None]
    layout["yaxis"] |= {
        "title": title("%"),
        "range": [0, MARGIN * max([*shown, limit])],
    }
    layout["shapes"] = [level(limit, "dash")]
    layout["annotations"] = [edge_note(f"Limit {limit:g} %", limit, x="left", y="top")]
    if any(timeline.values("curtailed_wh")):
        data.append(bars_of(timeline, "Curtailed", timeline.kwh("curtailed_wh"), "offer"))
        layout["hoversubplots"] = "axis"
        layout["xaxis"]["anchor"] = "y2"
        layout["yaxis"]["domain"] = [0.42, 1]
        layout["yaxis2"] = axis() | {
            "fixedrange": True,
            "domain": [0, 0.30],
            "title": title("kWh"),
            "rangemode": "nonnegative",
        }
    columns = ["loading_max_percent", "loading_max_branch", "curtailed_wh", "cuts", "violations"]
    return Figure(
        name="loading",
        label="Highest loading of any branch over time, its limit, and curtailed energy",
        data=data,
        layout=layout,
        csv=table_csv(result, GRID_SLOTS, columns),
    )


BRANCHES_SHOWN = 10


def paths_part(result: RunResult) -> Html:
    """Render path statistics and the most used branches; empty without routing."""
    network = result.scenario.network
    if network is None or network.routing is None or not can_curtail(result):
        return Html()
    paths = frame_of(result, PATHS)
    if paths.is_empty():
        return joined(tag("h3", "Paths of traded energy"), tag("p", "No trade was routed."))
    total_wh = sum(paths["energy_wh"])
    lost_uwh = sum(slot.paths.losses_uwh for slot in result.slots if slot.paths is not None)
    words = (
        f"{energy_text(total_wh)} were routed over {counted(len(paths), 'path')}; the longest "
        f"passes {count_text(max(paths['branches']))} of the network's branches. "
        f"{percent_text(lost_uwh, total_wh * UWH_PER_WH)} of this energy is lost in transit. "
        "Paths only allocate branch capacity to trades; the physical flows are those of the "
        "power flow calculation."
    )
    carried = (
        paths.filter(pl.col("branches") > 0)
        .select(pl.col("path").str.split(PATH_SEPARATOR), "energy_wh")
        .explode("path")
        .group_by("path")
        .sum()
        .sort("energy_wh", "path", descending=[True, False])
    )
    rows = [(name, kwh_text(energy_wh, 1)) for name, energy_wh in carried[:BRANCHES_SHOWN].rows()]
    headings = (Heading("Branch", holds="words"), Heading("Traded energy", "kWh"))
    return joined(
        tag("h3", "Paths of traded energy"),
        tag("p", words),
        wide_table("Branches with most traded energy", headings, rows) if rows else Html(),
        # Not embedded as CSV: paths can list every branch, which would double the size of the page.
        tag("p", f"tables/{PATHS.name}.parquet lists all paths.", class_="note"),
    )
