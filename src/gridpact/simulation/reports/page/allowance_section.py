"""The part of the page about carbon allowances, and the sentence that the terminal has."""

from __future__ import annotations

from gridpact.core.model import RunResult
from gridpact.core.text.amounts import (
    count_text,
    counted,
    money_digits,
    money_text,
    money_with_code,
)
from gridpact.core.text.markup import joined, tag
from gridpact.simulation.reports.export.carbon_columns import ALLOWANCE_STATEMENTS
from gridpact.simulation.reports.page.elements import (
    Heading,
    Section,
    rest_note,
    saved_table,
    wide_table,
)

CYCLES_SHOWN = 62


def allowances_sentence(result: RunResult) -> str:
    """Say how many allowances were due, how many were never surrendered, and what that cost.

    What is missing in a cycle may be due in the next one again, and counts once here.
    """
    cycles = result.allowances
    owed = sum(each.owed for each in cycles)
    due, missing = (
        sum(getattr(each, name) for each in cycles) - owed for name in ("due", "missing")
    )
    words = f"{count_text(due)} due in {counted(len(cycles), 'carbon cycle')}"
    if not missing:
        return f"{words}, all surrendered"
    fines_nano = sum(each.fines_nano for each in cycles)
    fines = money_with_code(fines_nano, result.scenario.currency)
    return f"{words}, {count_text(missing)} missing; fines {fines}"


def allowances_section(result: RunResult) -> Section | None:
    """Show every carbon cycle with its sums; None when nobody needed allowances."""
    cycles, policy = result.allowances, result.scenario.allowances
    if not cycles or policy is None:
        return None
    currency = result.scenario.currency
    digits = money_digits(each.fines_nano for each in cycles)
    headings = (
        Heading("First day", holds="time"),
        Heading("Last day", holds="time"),
        *(
            Heading(title)
            for title in ("Allocated", "Carried", "Traded", "Due", "Surrendered", "Missing")
        ),
        Heading("Lapsed"),
        Heading("Kept"),
        Heading("Fines", currency),
    )
    rows = (
        (
            each.first_day,
            each.last_day,
            *(
                count_text(number)
                for number in (each.allocated, each.carried, each.traded, each.due)
            ),
            *(
                count_text(number)
                for number in (each.surrendered, each.missing, each.lapsed, each.banked)
            ),
            money_text(each.fines_nano, digits),
        )
        for each in cycles[:CYCLES_SHOWN]
    )
    body = joined(
        tag(
            "p",
            f"One allowance permits {policy.unit_g} g of CO2: {allowances_sentence(result)}. "
            "What allowances cost is charged to members' accounts and is on no bill.",
        ),
        wide_table("Carbon cycles", headings, rows),
        rest_note(CYCLES_SHOWN, len(cycles), "run.json has all"),
        saved_table(result, ALLOWANCE_STATEMENTS),
    )
    return Section("allowances", "Allowances", body)
