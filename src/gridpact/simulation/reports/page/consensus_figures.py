"""Plots of members' scores and of commit times, in which a member always has the same colour."""

from datetime import timedelta
from typing import TYPE_CHECKING

from gridpact.core.units import MS_PER_DAY, MS_PER_S
from gridpact.ledger.settlement.score_parts import POINT_MICRO
from gridpact.simulation.reports.consensus import (
    US_PER_MS,
    list_defaults,
    list_elections,
    name_protocol,
)
from gridpact.simulation.reports.export.consensus_columns import VOTERS
from gridpact.simulation.reports.export.tables import csv_text, table_csv
from gridpact.simulation.reports.names import labels_of
from gridpact.simulation.reports.page.plots import Figure, Spec, escape_label, frame, level, title
from gridpact.simulation.reports.page.seats import find_lowest_seated_micro

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.core.model import RunResult
    from gridpact.core.model.consensus_rounds import ConsensusRun

FEW_DAYS = 10
"""Up to this many days, each has a tick and large marks."""
GREY_LINES = 18
"""Sum of the opacities of all grey lines, so that many of them do not hide the coloured ones."""
MARKS = {"seat": "circle", "no seat": "circle-open", "banned": "x", "default": "diamond-open"}


def draw_members(
    result: RunResult,
    days: Sequence[str],
    values: Mapping[str, Sequence[float]],
    colours: Mapping[str, str],
    unit: str,
) -> tuple[list[Spec], Spec]:
    """Return a line for each member over the days, grey unless it has a colour, and the layout."""
    labels, data = labels_of(result), []
    opacity = min(0.7, max(0.2, GREY_LINES / len(values)))
    for name in sorted(values, key=lambda name: name in colours):
        is_followed = name in colours
        line = {"color": colours.get(name, "@grid-light"), "width": 2.5 if is_followed else 1}
        data.append(
            _identify(name, labels)
            | {"type": "scatter", "mode": "lines", "x": days, "y": values[name], "line": line}
            | {"showlegend": is_followed, "opacity": 1 if is_followed else opacity}
            | {"legendrank": [*colours, name].index(name), "yhoverformat": ".1f"}
        )
    layout = frame()
    layout["xaxis"] |= {"type": "date", "showgrid": False, "tickformat": "%-d\n%B"}
    if len(days) <= FEW_DAYS:
        layout["xaxis"]["dtick"] = MS_PER_DAY
    layout["yaxis"] |= {"title": title(unit), "rangemode": "tozero"}
    return data, layout


def _identify(name: str, labels: Mapping[str, str]) -> Spec:
    """Name a member's trace. It keeps the id, by which `erasure` finds the plot."""
    return {"name": escape_label(labels.get(name, name)), "meta": name}


def scores_figure(result: RunResult, run: ConsensusRun, colours: Mapping[str, str]) -> Figure:
    """Draw the scores with which each day began, and mark seats, bans and defaults."""
    elections, defaults = list_elections(run), list_defaults(result)
    days = [str(result.scenario.first_day + timedelta(days=n)) for n in range(len(elections))]
    points = {
        row.member: [
            round(day.scores_micro.get(row.member, 0) / POINT_MICRO, 2) for day in elections
        ]
        for row in run.next_election.standings
    }
    data, layout = draw_members(result, days, points, colours, "score at the day's start")
    marked: dict[str, list[tuple[str, int]]] = {mark: [] for mark in MARKS}
    for name in colours:
        marked["default"] += [(name, number) for number in defaults.get(name, ())]
        for number, election in enumerate(elections if run.elects else ()):
            mark = "seat" if name in election.weights else "no seat"
            marked["banned" if name in election.banned else mark].append((name, number))
    if run.elects:
        lowest = [find_lowest_seated_micro(day) / POINT_MICRO for day in elections]
        line = {"color": "@ink", "width": 1.5, "dash": "dot"}
        data.append({"name": "lowest seat", "mode": "lines", "x": days, "y": lowest, "line": line})
    scale = min(1.0, max(0.35, (FEW_DAYS / len(days)) ** 0.5))
    for mark, cases in marked.items():
        marker = {"symbol": MARKS[mark], "size": scale * {"default": 17, "banned": 13}.get(mark, 9)}
        trace: Spec = {"mode": "markers", "name": mark, "legendgroup": mark, "hoverinfo": "skip"}
        placed = {"x": [days[n] for _, n in cases], "y": [points[name][n] for name, n in cases]}
        painted = marker | {"color": [colours[name] for name, _ in cases], "line": {"width": 0}}
        if MARKS[mark].endswith("open"):
            painted["line"] = {"width": 1.5}
        if cases:
            # The legend shows each mark in the colour of the text, which belongs to no member.
            key = {"x": [None], "y": [None], "marker": marker | {"color": "@ink", "size": 10}}
            data += [trace | key, trace | placed | {"marker": painted, "showlegend": False}]
    label = "Scores of the members on each day, with their seats, bans and defaults"
    return Figure("scores", label, data, layout, table_csv(result, VOTERS))


def commits_figure(result: RunResult, run: ConsensusRun, colours: Mapping[str, str]) -> Figure:
    """Draw the commit time of each round, in the colour of the leader that failed in it."""
    labels, rounds = labels_of(result), run.rounds

    def draw(times_us: Mapping[int, int], colour: str, size: int) -> Spec:
        times_ms = [round(time_us / US_PER_MS, 1) for time_us in times_us.values()]
        trace = {"type": "scatter", "mode": "markers", "x": list(times_us), "y": times_ms}
        hover = "round %{x}: %{y} ms"
        return trace | {"marker": {"color": colour, "size": size}, "hovertemplate": hover}

    by_failed: dict[str, dict[int, int]] = {}
    for row in rounds:
        failed = next((name for name in row.commit.replaced if name in colours), None)
        group = failed or ("another leader failed" if row.commit.replaced else "")
        by_failed.setdefault(group, {})[row.round] = row.commit.commit_us
    data = [draw(by_failed.pop("", {}), "@ink", 4) | {"name": name_protocol(run.protocol)}]
    if baseline_us := {row.round: row.baseline.commit_us for row in rounds if row.baseline}:
        data.append(draw(baseline_us, "@grid-light", 5) | {"name": name_protocol(run.baseline)})
    for name, times_us in by_failed.items():
        trace = draw(times_us, colours.get(name, "@grid"), 9) | _identify(name, labels)
        data.append(trace | {"name": f"{trace['name']} failed"} if name in colours else trace)
    layout = frame()
    layout["legend"]["itemsizing"] = "constant"
    layout["xaxis"] |= {"title": title("round"), "showgrid": False}
    layout["yaxis"] |= {"title": title("ms until the leader commits"), "rangemode": "tozero"}
    if by_failed:  # A timeout takes a hundred times as long as an ordinary round.
        layout["yaxis"] |= {"type": "log", "dtick": "D2", "minorloglabels": "complete"}
    if any(row.late_orders for row in rounds):
        limit = level(result.scenario.consensus.order_lead_s * MS_PER_S, "dot")
        layout["shapes"] = [limit | {"name": "gate closes", "showlegend": True}]
    rows: list[list[int | float | str]] = [
        [row.round, row.commit.commit_us, baseline_us.get(row.round, "")] for row in rounds
    ]
    csv = csv_text(["round", "commit_us", "baseline_commit_us"], rows)
    return Figure("commits", "Commit time of each round", data, layout, csv)
