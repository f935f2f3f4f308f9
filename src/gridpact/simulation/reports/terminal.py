"""Final terminal output of `gridpact run`: gains, key figures, warnings and next commands."""

from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from rich.table import Table
from rich.text import Text

from gridpact.core.model import RunResult, SlotResult
from gridpact.core.text.amounts import count_text, kwh_text, mean_price_text
from gridpact.core.text.formatting import MINUS, NO_BREAK
from gridpact.core.text.markup import text_of
from gridpact.core.text.times import start_text, zone_of
from gridpact.simulation.reports.commands import PROGRAM, checking_commands, paper_markets_command
from gridpact.simulation.reports.facts import DOT, facts_of, heading_of
from gridpact.simulation.reports.market import market_report
from gridpact.simulation.reports.names import labels_of
from gridpact.simulation.reports.off_bill import describe_off_bill_money
from gridpact.simulation.reports.papers import get_joint_loop, list_steps
from gridpact.simulation.reports.physics import describe_overload, grid_totals
from gridpact.simulation.reports.winners import describe_gain, ends_text, sides_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from rich.console import Console, ConsoleOptions, RenderableType, RenderResult


GAP = 2
"""Spaces between two columns."""
NARROWEST = 10
"""Minimum width of the text beside a label."""
REMARKS_SHOWN = 5
"""Maximum number of warnings printed; the HTML report has all of them."""
MAIN_FACTS = (
    *("Traded", "Contracts", "Requested", "Blocks", "Cleared", "Carbon"),
    *("Median round", "Commits", "Failures", "Ledger"),
)
"""Labels of the facts that the short summary shows, unless it has the papers' results."""
CAVEATS = ("Foresight", "Missed energy", "Too cold", "Late orders", "Corrections")
"""Labels of the facts that qualify the results, and that every summary shows."""
_ASCII = str.maketrans({MINUS: "-", NO_BREAK: " ", DOT: "-"})
"""Replacements for terminals without Unicode support."""
_UNICODE = str.maketrans({NO_BREAK: " "})


@dataclass(frozen=True, slots=True)
class RunSummary:
    """The main results of a run in about fifteen lines; print it like a `RunTable`."""

    result: RunResult
    report_path: Path
    program: str = PROGRAM

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        """Yield what ran, the gain, the main results, warnings and the next steps."""
        result, paper = self.result, Terminal(console, options.max_width, options.encoding)
        market = market_report(result)
        yield paper.text(heading_of(result, is_short=True), "dim")
        if overload := describe_overload(result):
            yield paper.text(overload, "bold yellow")
        if gains_nano := market.gains_nano():
            gain, sides = describe_gain(gains_nano, market.member, market.currency)
            excluded = describe_off_bill_money(result, with_premiums=market.gains_omit_premiums)
            yield paper.text(gain, "bold")
            yield from paper.hanging(Text(), f"{sides} {excluded}", 0)
        yield Text()
        rows = _list_main_results(result)
        indent = max(len(label) for label, _ in rows) + GAP
        for label, text in rows:
            yield from paper.hanging(Text(label, "dim"), text, indent)
        yield from _render_warnings(result.remarks, self.report_path, paper)
        yield Text()
        audit = checking_commands(result, self.program)[:1]
        comparison = get_joint_loop(result) and paper_markets_command(result, self.program)
        for command in [*audit, comparison] if comparison else audit:
            yield paper.format_copyable(command.broken(options.max_width))
        yield paper.format_copyable(f"Report: {self.report_path}")


def _list_main_results(result: RunResult) -> list[tuple[str, str]]:
    """Return the labels and texts of the short summary."""
    facts, grid = facts_of(result), grid_totals(result)
    rows = [(label, facts[label]) for label in MAIN_FACTS if label in facts]
    if run := get_joint_loop(result):
        rows = [
            (step.source or "Other", f"{step.value} {step.rest}")
            for step in list_steps(result, run)
        ]
    caveats = list(CAVEATS)
    if grid and (grid.has_curtailed or grid.violations):
        caveats.append("Curtailed")
    if any(home.shortfalls for home in result.homes):
        caveats.append("Homes")
    return rows + [(label, facts[label]) for label in caveats if label in facts]


@dataclass(frozen=True, slots=True)
class RunTable:
    """Full summary of a run that rich can print at any width.

    Commands stay copyable because they are wrapped only between words, never inside a hash. Print
    with `crop=False` in case one is wider than the terminal.
    """

    result: RunResult
    report_path: Path | None = None
    program: str = PROGRAM

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        """Yield the whole summary."""
        result, paper = self.result, Terminal(console, options.max_width, options.encoding)
        market = market_report(result)
        gains_nano = market.gains_nano()
        yield Text()
        if overload := describe_overload(result):
            yield paper.text(overload, "bold yellow")
        if gains_nano:
            yield paper.text(text_of(market.winners()), "bold")
            if off_bill := market.off_bill_text():
                yield paper.text(off_bill)
            yield from map(paper.text, ends_text(gains_nano, labels_of(result), market.currency))
        if sides_of(gains_nano.values()).lost:
            yield paper.text(market.bills_text())
        yield paper.text(heading_of(result), "dim")
        yield Text()
        yield from _render_market_table(result, paper)
        yield Text()
        facts = facts_of(result)
        indent = max(map(len, facts)) + GAP
        for label, fact in facts.items():
            yield from paper.hanging(Text(label, "dim"), fact, indent)
        yield Text()
        if result.remarks:
            yield from _render_warnings(result.remarks, self.report_path, paper)
            yield Text()
        for command in checking_commands(result, self.program):
            yield Text(command.purpose, style="dim")
            yield paper.format_copyable(command.broken(options.max_width))
        if self.report_path is not None:
            yield Text("Open the report", style="dim")
            yield paper.format_copyable(str(self.report_path))


@dataclass(frozen=True, slots=True)
class Terminal:
    """Output terminal of a report, with its width and encoding."""

    console: Console
    width: int
    encoding: str
    """Character encoding of the terminal."""

    def text(self, words: str, style: str = "") -> Text:
        """Return styled text; characters that cannot be encoded become question marks."""
        if self.encoding.startswith("utf"):
            return Text(words.translate(_UNICODE), style=style)
        encoded = words.translate(_ASCII).encode(self.encoding, "replace")
        return Text(encoded.decode(self.encoding), style=style)

    def format_copyable(self, words: str) -> Text:
        """Return text that is meant to be copied, and so is left for the terminal to wrap."""
        text = self.text(words, "cyan")
        text.no_wrap, text.overflow = True, "ignore"
        return text

    def hanging(self, label: Text, words: str, indent: int) -> Iterator[Text]:
        """Yield text beside a label, wrapped with a hanging indent."""
        width = max(self.width - indent, NARROWEST)
        for line in self.text(words).wrap(self.console, width, overflow="fold"):
            line.rstrip()
            yield Text.assemble(label, " " * (indent - len(label)), line)
            label = Text()


def _render_market_table(result: RunResult, paper: Terminal) -> Iterator[RenderableType]:
    """Yield the market's summary table.

    On a narrow terminal the headings are wrapped. If that is not enough, each amount gets a line.
    """
    heading, *rows = market_report(result).table()
    columns = list(zip(heading, *rows, strict=True))
    unwrapped = [max(map(len, column)) for column in columns]
    wrapped = [max(map(len, [*title.split(), *cells])) for title, *cells in columns]
    wrapped[0] = unwrapped[0]
    room = paper.width - GAP * (len(columns) - 1)
    widths = next((candidate for candidate in (unwrapped, wrapped) if sum(candidate) <= room), None)
    if widths is None:
        yield from _render_stacked_rows(heading, rows, paper)
        return
    table = Table.grid(padding=(0, GAP), pad_edge=False)
    table.add_column(no_wrap=True)
    for room in widths[1:]:
        table.add_column(justify="right", width=room)
    table.add_row(*(Text(word, style="dim") for word in heading))
    for row in rows:
        shown = [paper.text(cell) for cell in row]
        shown[-1].stylize("bold")
        table.add_row(*shown)
    yield table


def _render_stacked_rows(
    heading: Sequence[str], rows: Sequence[Sequence[str]], paper: Terminal
) -> Iterator[Text]:
    """Yield each row as a list of its amounts."""
    unit, *titles = heading
    indent = max(map(len, titles)) + 2 * GAP
    for name, *cells in rows:
        yield paper.text(f"{name}, {unit}", "bold")
        for title, cell in zip(titles, cells, strict=True):
            yield from paper.hanging(Text(f"{'':{GAP}}{title}", "dim"), cell, indent)


def _render_warnings(
    remarks: Sequence[str], report_path: Path | None, paper: Terminal
) -> Iterator[Text]:
    """Yield the first warnings and a pointer to the remaining ones."""
    for remark in remarks[:REMARKS_SHOWN]:
        yield from paper.hanging(Text("!", "bold yellow"), remark, GAP)
    more = len(remarks) - REMARKS_SHOWN
    if more > 0:
        where = "" if report_path is None else f" in {report_path.name}"
        yield Text(f"{'':{GAP}}and {count_text(more)} more{where}")


def slot_line(slot: SlotResult, time_zone: str, currency: str) -> str:
    """Format the time, mean trade price, traded and curtailed energy of a settled slot."""
    state = slot.state
    parts = [start_text(slot.slot.start_s, zone_of(time_zone))]
    if slot.traded_wh:
        parts.append(mean_price_text(slot.turnover_nano, slot.traded_wh, currency))
    parts.append(f"{kwh_text(slot.traded_wh, 2)} kWh traded")
    if state.curtailed_wh:
        parts.append(f"{kwh_text(state.curtailed_wh, 2)} kWh curtailed")
    return "  ".join(parts).replace(NO_BREAK, " ")
