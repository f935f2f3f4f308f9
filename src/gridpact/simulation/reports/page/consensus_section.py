"""Section of the HTML report on the leaders and the cost of a run's simulated consensus."""

from collections import Counter
from typing import TYPE_CHECKING

from gridpact.core.text.amounts import count_text, fixed
from gridpact.core.text.markup import Html, joined, tag
from gridpact.ledger.settlement.score_parts import POINT_MICRO
from gridpact.simulation.reports.consensus import compare_protocols
from gridpact.simulation.reports.export.consensus_columns import CONSENSUS
from gridpact.simulation.reports.export.tables import csv_text
from gridpact.simulation.reports.names import labels_of, member_name
from gridpact.simulation.reports.page.elements import (
    Heading,
    Section,
    plot,
    saved_table,
    wide_table,
)
from gridpact.simulation.reports.page.plots import Figure, Spec, axis, escape_label, frame, title

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from gridpact.core.model import RunResult
    from gridpact.core.model.consensus_rounds import ConsensusDay, ConsensusRun

COLOURS = ("#e69f00", "#0072b2", "#009e73", "#cc79a7", "#56b4e9", "#d55e00", "#8c6d31")
"""One colour for each member that is drawn. They stay apart on a light and on a dark page."""
NAMED_MAX = len(COLOURS)
"""Number of members that a cell names and the plot draws; the CSV has all."""
PROFILES = {
    "paper": "our reading of its paper",
    "hardened": "our hardened version, which real validators run",
}
SCORES = {
    "weighted-raft": "From the second day on, their scores of the day before weight their votes "
    "and shorten their election timeouts.",
    "score-dpos": "From the second day on, only those with the best composite scores of the day "
    "before are delegates, and these propose in turn.",
}
BASELINES = {
    "raft": "The baseline is Raft with equal votes. Both times depend on where each day's leader "
    "sits, so another seed can reverse their order.",
    "dpos": "The baseline is our classic DPoS, which commits once every delegate has added two "
    "more blocks. Our reading of the paper omits the hashes that all delegates exchange, so it "
    "sends too few messages. The paper compares only the share of malicious delegates.",
    "pbft": "The baseline is our PBFT, which needs no bound on the delay of messages to be safe. "
    "Neither count includes the messages with which members send their bids.",
}
LIMITS = (
    "Nothing fails in this replay, the voters execute no blocks and start afresh each day, and "
    "consensus changed no trade and no score. The times are simulated, with our link delays of 5 "
    "to 25 ms and unlimited bandwidth."
)


def consensus_sections(result: RunResult) -> list[Section]:
    """Return the section on the simulated consensus; none if the run had no profile."""
    if (run := result.consensus) is None:
        return []
    labels = labels_of(result)
    opening = (
        f"After the run, {len(run.days[0].weights)} members committed its transactions on a "
        f"simulated network with {run.protocol}, in {PROFILES[run.profile]}. "
        + (SCORES.get(run.protocol, "") if run.has_scores else "Their votes count equally.")
    )
    figures = (leaders_figure(run, labels),) if run.has_scores else ()
    body = joined(
        tag("p", opening),
        *(plot(figure, result.scenario.name) for figure in figures),
        _tabulate_days(run, labels),
        tag("h3", f"The median round among {len(run.days[-1].weights)} voters"),
        tag("p", f"Both protocols had the same voters, links and rounds. {BASELINES[run.baseline]}")
        if run.baseline
        else Html(),
        _tabulate_protocols(run),
        tag("p", LIMITS, class_="note"),
        saved_table(result, CONSENSUS),
    )
    return [Section("consensus", "Simulated consensus", body, figures)]


def _count_leads(day: ConsensusDay) -> Counter[str]:
    return Counter(row.commit.leader for row in day.rounds)


def _tabulate_days(run: ConsensusRun, labels: Mapping[str, str]) -> Html:
    def list_members(values: Iterable[tuple[str, str]]) -> str:
        items = [joined(member_name(name, labels), f" ({value})") for name, value in values]
        shown = [part for item in items[:NAMED_MAX] for part in (", ", item)][1:]
        return joined(*shown, f" and {len(items) - NAMED_MAX} more" if items[NAMED_MAX:] else "")

    rows = []
    for day in run.days:
        leads = ((name, count_text(count)) for name, count in _count_leads(day).most_common())
        ranked = Counter(day.scores_micro).most_common()
        scores = list_members((name, fixed(score, POINT_MICRO, 1)) for name, score in ranked)
        row = (day.day, count_text(len(day.weights)), list_members(leads))
        rows.append((*row, scores or "none yet") if run.has_scores else row)
    headings = [Heading("Day", holds="time"), Heading("Voters")]
    headings.append(Heading("Leaders", "rounds", holds="words"))
    if run.has_scores:
        headings.append(Heading("Scores of the day before", "points", holds="words"))
    return wide_table("Leaders of each day", headings, rows)


def _tabulate_protocols(run: ConsensusRun) -> Html:
    headings = [
        Heading("Protocol", holds="words"),
        Heading("Messages"),
        Heading("Sent", "kB"),
        Heading("Leader commits", "ms"),
        Heading("All commit", "ms"),
    ]
    rows = (
        (
            figures.protocol,
            count_text(figures.messages),
            fixed(figures.sent_bytes, 1000, 1),
            fixed(figures.commit_us, 1000, 1),
            fixed(figures.everywhere_us, 1000, 1),
        )
        for figures in compare_protocols(run)
    )
    return wide_table("Cost of the median round", headings, rows)


def leaders_figure(run: ConsensusRun, labels: Mapping[str, str]) -> Figure:
    """Draw the scores with which each day began, above the rounds that each member led."""
    leads = [_count_leads(day) for day in run.days]
    totals = sum(leads, Counter[str]())
    names = sorted(run.days[0].weights, key=lambda name: -totals[name])
    days = [day.day for day in run.days]
    data: list[Spec] = []
    for name, colour in zip(names, COLOURS, strict=False):
        label = escape_label(labels.get(name, name))
        member: Spec = {"name": label, "legendgroup": colour, "x": days}
        points = [
            day.scores_micro[name] / POINT_MICRO if day.scores_micro else None for day in run.days
        ]
        line = {"type": "scatter", "mode": "lines+markers", "y": points, "showlegend": False}
        bars = {"type": "bar", "y": [count[name] for count in leads], "yaxis": "y2"}
        data += [
            member | line | {"marker": {"color": colour, "size": 9}, "yhoverformat": ".1f"},
            member | bars | {"marker": {"color": colour}},
        ]
    if rest := names[NAMED_MAX:]:
        counts = [sum(count[name] for name in rest) for count in leads]
        bars = {"type": "bar", "name": "others", "x": days, "y": counts, "yaxis": "y2"}
        data.append(bars | {"marker": {"color": "@grid"}})
    layout = frame()
    layout["barmode"] = "stack"
    layout["legend"] |= {"traceorder": "normal"}
    layout["xaxis"] |= {"type": "category", "anchor": "y2", "title": title("billing day")}
    layout["yaxis"] |= {"title": title("score of the day before"), "domain": [0.48, 1]}
    lower = {"title": title("rounds led"), "domain": [0, 0.42], "fixedrange": True}
    layout["yaxis2"] = axis() | lower
    rows: list[list[int | float | str]] = [
        [day.day, name, day.scores_micro.get(name, ""), day.weights.get(name, 0), count[name]]
        for day, count in zip(run.days, leads, strict=True)
        for name in sorted(names)
    ]
    return Figure(
        name="leaders",
        label="Scores of the members and the rounds that they led on each billing day",
        data=data,
        layout=layout,
        csv=csv_text(["day", "participant", "score_micro", "weight", "rounds_led"], rows),
    )
