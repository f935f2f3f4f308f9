"""A paper's results as one offline page, as JSON and as a few lines for the terminal."""

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Self

from msgspec import to_builtins

from gridpact.core.output_files import require_output_folder
from gridpact.core.text.markup import Html, joined, tag
from gridpact.papers.claims import MEANINGS, NOT_IN_COPY, EvaluatedClaim, Studies, Verdict
from gridpact.papers.outline import Exhibit, Paper
from gridpact.papers.page import NUMBERS, PAGE, Claim, Table, paragraphs, write_page
from gridpact.papers.plots import Plot
from gridpact.simulation.reports.page.document import document
from gridpact.simulation.reports.page.elements import Section, pairs, plot
from gridpact.simulation.reports.page.plots import Figure

STAND_INS = (
    "Our copy of the paper is its text alone, without tables and figures, so the data behind "
    "these results are stand-ins."
)


@dataclass(frozen=True, slots=True)
class PaperReport:
    """The results of a paper's experiments, beside the paper's own."""

    paper: Paper
    studies: Studies
    seeds: Mapping[str, int]
    """Number of seeds by experiment."""
    headlines: Sequence[Claim]
    exhibits: Sequence[Exhibit]
    claims: Sequence[EvaluatedClaim]

    @classmethod
    def build(cls, paper: Paper, studies: Studies, seeds: int | None = None) -> Self:
        """Evaluate the studies that `paper.run(seeds)` has returned."""
        return cls(
            paper,
            studies,
            paper.choose_seeds(seeds),
            paper.headlines(studies),
            paper.exhibits(studies),
            paper.evaluate(studies),
        )

    @property
    def text(self) -> str:
        """The title and the headlines, for a terminal."""
        rows = (f"{row.name}\n  paper: {row.theirs}; here: {row.ours}" for row in self.headlines)
        return "\n".join([f"{self.paper.key}: {self.paper.title} (on stand-in data)", *rows])

    @property
    def json(self) -> dict[str, object]:
        """The headlines, all verdicts and the data of each experiment, as JSON values."""
        counts = Counter(claim.verdict for claim in self.claims)
        return {
            "paper": self.paper.key,
            "seeds": dict(self.seeds),
            "headlines": to_builtins(self.headlines),
            "counts": {verdict.value: counts[verdict] for verdict in Verdict},
            "claims": to_builtins(self.claims),
            "experiments": {name: study.json for name, study in self.studies.items()},
        }

    @property
    def html(self) -> str:
        """The self-contained page: results first, and everything long at the end, folded."""
        paper = self.paper
        (best,) = (exhibit for exhibit in self.exhibits if exhibit.place == paper.best)
        others = [exhibit for exhibit in self.exhibits if exhibit is not best]
        links = (tag("a", item.place, href=f"#{_make_id(item)}") for item in self.exhibits)
        header = tag(
            "header",
            tag("div", tag("strong", "gridpact"), tag("span", paper.key), class_="masthead"),
            tag("h1", paper.title),
            tag("p", paper.summary, class_="lead"),
        )
        headlines = tag(
            "section",
            *map(_render_headline, self.headlines),
            tag("p", STAND_INS, class_="note"),
            id="headlines",
            aria_label="Main results",
        )
        main = tag(
            "main",
            tag("div", self._render_exhibit(best), headlines, class_="opening"),
            tag("nav", *links, aria_label="The paper's figures and tables"),
            *(self._render_exhibit(exhibit) for exhibit in others if not exhibit.is_folded),
            *(self._fold_exhibit(exhibit) for exhibit in others if exhibit.is_folded),
            Section("data", "Stand-in data and seeds", self._render_data()).folded,
            Section("readings", "How we read the paper", _render_readings(paper.readings)).folded,
            Section("verdicts", "Verdicts on all claims", _render_verdicts(self.claims)).folded,
        )
        body = tag("div", header, main, tag("footer", paper.citation), class_="paper-page")
        figures = [
            _rename_figure(exhibit, exhibit.part)
            for exhibit in self.exhibits
            if isinstance(exhibit.part, Plot)
        ]
        return document(f"{paper.key}: {paper.title}", body, figures, "study.css")

    def write(self, folder: Path) -> Path:
        """Write the page and `study.json`, and return the path of the page."""
        return write_page(folder, self.paper.key.lower(), self.html, self.json)

    def _split_exhibit(self, exhibit: Exhibit) -> tuple[str, Html, Html]:
        """Return an exhibit's title, its caption, and its plot or table."""
        match exhibit.part:
            case Plot(title, caption) as drawn:
                figure = plot(_rename_figure(exhibit, drawn), self.paper.key.lower())
                return title, paragraphs(caption), figure
            case Table(title, words=caption) as table:
                return title, paragraphs(caption), replace(table, words="").html
            case reason:
                return "", Html(), tag("p", reason)

    def _render_exhibit(self, exhibit: Exhibit) -> Html:
        title, caption, content = self._split_exhibit(exhibit)
        heading = tag("h2", tag("small", exhibit.place), " ", title)
        return tag("section", heading, tag("div", caption), content, id=_make_id(exhibit))

    def _fold_exhibit(self, exhibit: Exhibit) -> Html:
        title, caption, content = self._split_exhibit(exhibit)
        heading = f"{exhibit.place}: {title}" if title else exhibit.place
        return Section(_make_id(exhibit), heading, joined(caption, content)).folded

    def _render_data(self) -> Html:
        seeds = ", ".join(f"{count} for {name}" for name, count in self.seeds.items())
        return pairs({**self.paper.data, "seeds in this run": seeds})


def check_folder(folder: Path) -> None:
    """Raise InputError if a folder is no place for a page, so that no long run is wasted."""
    require_output_folder(folder, {PAGE, NUMBERS})


def _make_id(exhibit: Exhibit) -> str:
    return "-".join(re.findall(r"\w+", exhibit.place.lower()))


def _rename_figure(exhibit: Exhibit, drawn: Plot) -> Figure:
    """Name a figure after its place, because two studies may use the same name."""
    return replace(drawn.figure, name=_make_id(exhibit))


def _render_headline(row: Claim) -> Html:
    values = (
        tag("div", tag("dt", label), tag("dd", value))
        for label, value in (("paper", row.theirs), ("here", row.ours))
    )
    return tag("article", tag("h3", row.name), tag("dl", *values), tag("p", row.gap))


def _render_readings(readings: Mapping[str, str]) -> Html:
    return joined(
        *(
            tag("p", point, " ", tag("b", "Our reading:"), f" {reading}.")
            for point, reading in readings.items()
        )
    )


def _render_verdicts(claims: Sequence[EvaluatedClaim]) -> Html:
    """Render every verdict; claims that only lack their table share one sentence."""
    lacking = [
        claim for claim in claims if (claim.theirs, claim.verdict) == (NOT_IN_COPY, Verdict.UNKNOWN)
    ]
    named = dict.fromkeys(claim.name.partition(": ")[0] for claim in lacking)
    places = "; ".join(f"section {place}" if place[0].isdigit() else place for place in named)
    note = f"These parts cannot be compared, because our copy lacks their numbers: {places}."
    items = [tag("p", note)] if lacking else []
    for claim in claims:
        if claim not in lacking:
            facts = {"verdict": tag("b", claim.verdict), "paper": claim.theirs, "here": claim.ours}
            remarks = {"why": claim.gap}
            if claim.control:
                remarks["control"] = f"{claim.control}: {claim.control_result}"
            items += [tag("h3", claim.name), pairs(facts | remarks)]
    return joined(*items, tag("h3", "What the verdicts mean"), pairs(MEANINGS))
