"""Market comparison as a self-contained HTML page that also fits a phone."""

import json
from pathlib import Path

from gridpact.core.files import write_atomically
from gridpact.core.output_files import replace_output
from gridpact.core.text.markup import Html, joined, tag
from gridpact.simulation.comparison.metrics import Comparison
from gridpact.simulation.comparison.plots import gains_figure, import_figure, traded_figure
from gridpact.simulation.comparison.rows import column_name, measures_of
from gridpact.simulation.comparison.sentences import (
    heading_of,
    headline,
    lead_of,
    list_comparison_notes,
    rules_of,
)
from gridpact.simulation.comparison.summary import comparison_json
from gridpact.simulation.reports.page.document import document
from gridpact.simulation.reports.page.elements import Section, build_plot_section, pairs

PAGE, NUMBERS = "index.html", "comparison.json"


def write_comparison(comparison: Comparison, folder: Path) -> Path:
    """Write the page and its JSON data, and return the path of the page.

    Raises:
        StoreError: the write failed.
    """
    numbers = json.dumps(comparison_json(comparison), indent=2)
    with replace_output(folder, "comparison") as aside:
        write_atomically(aside / NUMBERS, f"{numbers}\n".encode())
        write_atomically(aside / PAGE, comparison_page(comparison).encode(errors="replace"))
    return folder / PAGE


def comparison_page(comparison: Comparison) -> str:
    """Return the page as text."""
    parts = _build_sections(comparison)
    links = (tag("a", part.title, href=f"#{part.name}") for part in parts)
    body = joined(
        tag(
            "header",
            tag(
                "div",
                tag("strong", "gridpact"),
                tag("span", heading_of(comparison)),
                class_="masthead",
            ),
            tag("h1", headline(comparison)),
            tag("p", lead_of(comparison), class_="lead"),
            tag("nav", *links, aria_label="Parts of this page"),
        ),
        tag("main", *(part.html for part in parts)),
    )
    figures = [figure for part in parts for figure in part.figures]
    name = f"{comparison.scenario}, {comparison.day}: markets compared"
    return document(name, body, figures, "comparison.css")


def _build_sections(comparison: Comparison) -> list[Section]:
    stem = comparison.scenario
    figures = Section("figures", "All figures", _render_metrics(comparison))
    parts = [figures]
    if comparison.markets:
        parts = [
            build_plot_section(
                "gains-by-member",
                "Who gained",
                "Each dot is a member: how much better off it was than in the same run without "
                "a market. Left of zero it lost. Point at a dot for its name; the CSV has all.",
                gains_figure(comparison),
                stem,
            ),
            figures,
            build_plot_section(
                "traded-over-time",
                "Traded over the day",
                "What members got from members. Markets that traded the same share a line.",
                traded_figure(comparison),
                stem,
            ),
            build_plot_section(
                "import-over-time",
                "Drawn from outside over the day",
                "All members together; below zero they fed energy out. Markets in which meters saw "
                "the same share a line.",
                import_figure(comparison),
                stem,
            ),
        ]
    remarks = list(list_comparison_notes(comparison))
    if remarks:
        listed = (tag("li", tag("b", name), f": {words}") for name, words in remarks)
        parts.append(Section("remarks", "What to know", tag("ul", *listed, class_="remarks")))
    return [*parts, Section("rules", "Rules", pairs(dict(rules_of(comparison))))]


def _render_metrics(comparison: Comparison) -> Html:
    """Render one table of markets per metric, side by side as far as they fit."""
    lists = (
        tag(
            "table",
            tag("caption", measure.heading, tag("small", measure.meaning)),
            tag(
                "tbody",
                *(
                    tag(
                        "tr", tag("th", column_name(day), scope="row"), tag("td", measure.text(day))
                    )
                    for day in comparison.days
                ),
            ),
        )
        for measure in measures_of(comparison)
    )
    return tag("div", *lists, class_="compared")
