"""Markdown report (`report.md`): the terminal summary and the first rows of the main tables."""

import re
from collections.abc import Iterable, Sequence
from pathlib import Path

from gridpact.core.files import write_atomically
from gridpact.core.model import RunResult
from gridpact.core.text.amounts import money_fixed, real_text
from gridpact.core.text.formatting import NO_BREAK
from gridpact.core.text.markup import text_of
from gridpact.simulation.reports.baseline import SHARES_NOTHING, describe_final_energy_column
from gridpact.simulation.reports.commands import NO_LEDGER, checking_commands, sharing_command
from gridpact.simulation.reports.estimates import MARK_EXPLAINED, estimates_by_member, mark_estimate
from gridpact.simulation.reports.facts import facts_of, heading_of
from gridpact.simulation.reports.market import MarketReport, market_report
from gridpact.simulation.reports.page.corrections_section import corrected_bills
from gridpact.simulation.reports.page.elements import Heading
from gridpact.simulation.reports.page.grid_section import CUT_HEADINGS, largest_cuts
from gridpact.simulation.reports.physics import (
    describe_overload,
    farthest_buses,
    forecast_sentence,
    fullest_branches,
    grid_sentence,
)
from gridpact.simulation.reports.totals import accounts_of, as_shown, bill_digits

ROWS_SHOWN = 10
"""Rows shown per table; the complete tables are in separate files."""
_ELSEWHERE = (
    "The plots and the full report are in `report.html`. All rows are in `tables/*.parquet`, "
    "`bills.csv` and `slots.csv`."
)
_SPECIAL = re.compile(r"([\\`*_{}\[\]<>|~$&])")


def write_markdown(result: RunResult, path: Path) -> None:
    """Write `report.md` of a run.

    Raises:
        StoreError: the write failed; the previous content of `path` is intact.
    """
    write_atomically(path, report_markdown(result).encode(errors="replace"))


def report_markdown(result: RunResult) -> str:
    """Return the report as markdown; text from the scenario is escaped."""
    market = market_report(result)
    heading, *rows = market.table()
    facts = ((name, fact) for name, fact in facts_of(result).items())
    sentences = (text_of(market.headline()), grid_sentence(result), forecast_sentence(result))
    parts = [
        f"# {escape_markdown(heading_of(result))}",
        *_format_gain(result, market),
        *(escape_markdown(sentence) for sentence in sentences if sentence),
        _format_table([Heading(heading[0], holds="words"), *map(Heading, heading[1:])], rows),
        _format_table([Heading("Item", holds="words"), Heading("Value", holds="words")], facts),
        *_format_grid(result),
        *_format_bills(result),
        *_format_top_rows("Corrections", *corrected_bills(result, {})),
        *_format_warnings(result),
        "## How to verify the ledger",
        *(
            [f"{command.purpose}:\n\n    {command.line}" for command in checking_commands(result)]
            or [NO_LEDGER]
        ),
        _ELSEWHERE,
    ]
    return "\n\n".join(parts).replace(NO_BREAK, " ") + "\n"


def _format_gain(result: RunResult, market: MarketReport) -> list[str]:
    """Format who gains and against what, and the command for the comparison with sharing."""
    if not market.gains_nano():
        return []
    winners = text_of(market.winners())
    sentences = (describe_overload(result), winners, market.off_bill_text(), SHARES_NOTHING)
    parts = [escape_markdown(sentence) for sentence in sentences if sentence]
    if command := sharing_command(result):
        parts.append(f"{command.purpose}:\n\n    {command.line}")
    return parts


def escape_markdown(text: str) -> str:
    r"""Escape text for markdown, on one line.

    >>> print(escape_markdown("a|b <i>"), escape_markdown("line-7"))
    a\|b \<i\> line-7
    """
    return _SPECIAL.sub(r"\\\1", " ".join(text.split()))


def _format_table(headings: Sequence[Heading], rows: Iterable[Sequence[str]]) -> str:
    titles = (
        f"{heading.title}, {heading.unit}" if heading.unit else heading.title
        for heading in headings
    )
    lines = [titles, *rows]
    formatted = ["| " + " | ".join(escape_markdown(cell) for cell in line) + " |" for line in lines]
    formatted.insert(
        1, "|" + "|".join("---" if heading.holds else "---:" for heading in headings) + "|"
    )
    return "\n".join(formatted)


def _format_top_rows(
    title: str, headings: Sequence[Heading], rows: Sequence[Sequence[str]]
) -> list[str]:
    """Format a titled table with its first rows and the row count; empty if there are no rows."""
    if not rows:
        return []
    heading = title if len(rows) <= ROWS_SHOWN else f"{title}: {ROWS_SHOWN} of {len(rows):,}"
    return [f"## {heading}", _format_table(headings, rows[:ROWS_SHOWN])]


def _format_grid(result: RunResult) -> list[str]:
    branches: list[Sequence[str]] = [
        (branch, real_text(loading, 1)) for branch, loading in fullest_branches(result, ROWS_SHOWN)
    ]
    buses: list[Sequence[str]] = [
        (bus, real_text(lowest, 4), real_text(highest, 4))
        for bus, lowest, highest in farthest_buses(result, ROWS_SHOWN)
    ]
    return [
        *_format_top_rows(
            "Most heavily loaded branches",
            [Heading("Branch", holds="words"), Heading("Highest loading", "%")],
            branches,
        ),
        *_format_top_rows(
            "Buses furthest from 1 pu",
            [Heading("Bus", holds="words"), Heading("Lowest", "pu"), Heading("Highest", "pu")],
            buses,
        ),
        *_format_top_rows("Curtailed trades", CUT_HEADINGS, largest_cuts(result)),
    ]


def _format_bills(result: RunResult) -> list[str]:
    """List the members with the largest and smallest gains."""
    accounts = sorted(accounts_of(result), key=lambda rounded: -rounded.difference_nano)
    digits = bill_digits(result)
    title = "Bills, largest gain first"
    if len(accounts) > ROWS_SHOWN:
        half = ROWS_SHOWN // 2
        title += f": the first and the last {half} of {len(accounts):,}"
        accounts = [*accounts[:half], *accounts[-half:]]
    currency, estimated = result.scenario.currency, estimates_by_member(result)
    rows: list[Sequence[str]] = [
        (
            rounded.participant_id,
            mark_estimate(
                money_fixed(rounded.total_nano, digits),
                estimated=rounded.participant_id in estimated,
            ),
            money_fixed(rounded.baseline_nano, digits),
            money_fixed(rounded.difference_nano, digits, signed=True),
        )
        for rounded in (as_shown(account, digits) for account in accounts)
    ]
    headings = [Heading("Member", holds="words"), Heading("Bill", currency)]
    headings += [Heading("Without market", currency), Heading("Difference", currency)]
    notes = (MARK_EXPLAINED if estimated else "", describe_final_energy_column(result))
    return [*_format_top_rows(title, headings, rows), *filter(None, notes)]


def _format_warnings(result: RunResult) -> list[str]:
    if not result.remarks:
        return []
    listed = "\n".join(f"- {escape_markdown(remark)}" for remark in result.remarks)
    return ["## Data corrections and exclusions", listed]
