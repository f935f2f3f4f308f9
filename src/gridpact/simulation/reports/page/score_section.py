"""Sections of the HTML report on members' credit scores, voting weights and delegates."""

from typing import TYPE_CHECKING

from gridpact.core.text.amounts import fixed
from gridpact.core.text.markup import joined, tag
from gridpact.ledger.settlement.score_parts import POINT_MICRO
from gridpact.simulation.reports.export.tables import csv_text
from gridpact.simulation.reports.names import labels_of, member_name
from gridpact.simulation.reports.page.elements import (
    Heading,
    Section,
    build_plot_section,
    wide_table,
)
from gridpact.simulation.reports.page.plots import Figure, escape_label, frame, title
from gridpact.simulation.reports.page.seats import choose_colours
from gridpact.simulation.scenario.setting_effects import explain_unused_voting

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from gridpact.core.model import RoundScores, RunResult

DRAWN_MAX = 6
"""Number of members plotted, with the highest and lowest final credit; the CSV has all."""


def score_sections(result: RunResult) -> list[Section]:
    """Return the credit section, and the weights or delegates with which the engine voted."""
    sections = []
    if result.scores and result.scores[-1].credit_micro:
        words = (
            "A member's credit score is updated at the end of each billing day. It rises with "
            "fulfilled contracts and falls with unfulfilled ones."
        )
        colours = choose_colours(result, result.consensus) if result.consensus else {}
        figure = credit_figure(result.scores, labels_of(result), colours)
        sections.append(build_plot_section("credit", "Credit", words, figure, result.scenario.name))
    # Simulated voters have a section of their own.
    if result.consensus or not result.scores or explain_unused_voting(result.engine):
        return sections
    if result.scores[-1].delegates:
        return [*sections, _delegates(result)]
    # The weights after the last day would apply to a day that was not traded.
    used = [day for day in result.scores[:-1] if day.weights]
    return [*sections, _weights(used, labels_of(result))] if used else sections


def _weights(days: Sequence[RoundScores], labels: Mapping[str, str]) -> Section:
    """Render the members' voting weights that came into force after each billing day."""
    names = sorted({name for day in days for name in day.weights})
    headings = [Heading("After", holds="time")]
    headings += [Heading(member_name(name, labels)) for name in names]
    rows = [(day.day, *(str(day.weights.get(name, 0)) for name in names)) for day in days]
    words = (
        "Members vote on the ledger's blocks, at first with one vote each. A higher score then "
        "gives more voting weight. The score is that of Xiong et al. (2023), which combines "
        "credit, delivered energy and other components."
    )
    table = wide_table("Voting weights", headings, rows)
    return Section("weights", "Voting weights", joined(tag("p", words), table))


def _delegates(result: RunResult) -> Section:
    """Render each billing day's delegates, and the composite scores of the next election."""
    labels = labels_of(result)
    candidates = sorted({name for day in result.scores for name in (*day.delegates, *day.weights)})
    headings = [
        Heading("Day", holds="time"),
        Heading("Delegates during the day", holds="words"),
        Heading("Elected at its end", holds="words"),
        *(Heading(member_name(name, labels), "points") for name in candidates),
    ]

    def list_names(names: Iterable[str]) -> str:
        parts = [part for name in names for part in (", ", member_name(name, labels))]
        return joined(*parts[1:])

    rows = [
        (
            day.day,
            list_names(day.delegates),
            list_names(day.weights),
            *(fixed(day.composite_micro.get(name, 0), POINT_MICRO, 1) for name in candidates),
        )
        for day in result.scores
    ]
    words = (
        "Only delegates sign blocks; until the first election, all validators are delegates. "
        "They are elected at the end of each billing day by the composite score of Wang et al. "
        "(2024), not by credit. Half of it rates how closely a member's meters matched its "
        "contracts, so a surplus costs points, as does a shortfall. The other half rates the "
        "energy that it delivered or consumed under contract."
    )
    table = wide_table("Delegates and composite scores", headings, rows)
    return Section("delegates", "Delegates", joined(tag("p", words), table))


def credit_figure(
    scores: Sequence[RoundScores], labels: Mapping[str, str], colours: Mapping[str, str]
) -> Figure:
    """Draw the credit after each round, for the members with a colour or else for a few."""
    last = scores[-1].credit_micro
    order = sorted(last, key=lambda name: (-last[name], name))
    shown = order if len(order) <= DRAWN_MAX else order[: DRAWN_MAX // 2] + order[-DRAWN_MAX // 2 :]
    days = [daily.day for daily in scores]
    layout = frame()
    layout["xaxis"] |= {"type": "category", "title": title("billing day")}
    layout["yaxis"] |= {"title": title("points"), "range": [0, 100]}
    data = [
        {
            "type": "scatter",
            "mode": "lines+markers",
            "name": escape_label(labels.get(name, name)),
            "meta": name,
            "marker": {"color": colours.get(name)},
            "x": days,
            "y": [daily.credit_micro.get(name, 0) / POINT_MICRO for daily in scores],
            "hovertemplate": "%{y:.1f} points",
        }
        for name in colours or shown
    ]
    rows: list[list[int | float | str]] = [
        [daily.day, name, daily.credit_micro[name], daily.score_micro[name]]
        for daily in scores
        for name in sorted(daily.credit_micro)
    ]
    return Figure(
        name="credit",
        label="Credit of members after each billing day",
        data=data,
        layout=layout,
        csv=csv_text(["day", "participant", "credit_micro", "score_micro"], rows),
    )
