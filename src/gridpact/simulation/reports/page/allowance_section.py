"""Carbon allowance section of the HTML report, and its summary for the terminal."""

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
    """Describe the allowances due, those never surrendered, and the fines.

    A shortfall that is due again in the next cycle is counted once.
    """
    cycles = result.allowances
    owed = sum(cycle.owed for cycle in cycles)
    due, missing = (
        sum(getattr(cycle, name) for cycle in cycles) - owed for name in ("due", "missing")
    )
    words = f"{count_text(due)} due in {counted(len(cycles), 'carbon cycle')}"
    if not missing:
        return f"{words}, all surrendered"
    fines_nano = sum(cycle.fines_nano for cycle in cycles)
    fines = money_with_code(fines_nano, result.scenario.currency)
    return f"{words}, {count_text(missing)} missing; fines {fines}"


def allowances_section(result: RunResult) -> Section | None:
    """Render the totals of each compliance cycle; None if the run has no allowances."""
    cycles, policy = result.allowances, result.scenario.allowances
    if not cycles or policy is None:
        return None
    currency = result.scenario.currency
    digits = money_digits(cycle.fines_nano for cycle in cycles)
    headings = (
        Heading("First day", holds="time"),
        Heading("Last day", holds="time"),
        *(
            Heading(title)
            for title in ("Allocated", "Carried over", "Traded", "Due", "Surrendered", "Missing")
        ),
        Heading("Lapsed"),
        Heading("Banked"),
        Heading("Fines", currency),
    )
    rows = (
        (
            cycle.first_day,
            cycle.last_day,
            *(
                count_text(number)
                for number in (cycle.allocated, cycle.carried, cycle.traded, cycle.due)
            ),
            *(
                count_text(number)
                for number in (cycle.surrendered, cycle.missing, cycle.lapsed, cycle.banked)
            ),
            money_text(cycle.fines_nano, digits),
        )
        for cycle in cycles[:CYCLES_SHOWN]
    )
    body = joined(
        tag(
            "p",
            f"One allowance permits {policy.unit_g} g of CO2: {allowances_sentence(result)}. The "
            "cost of allowances is charged to members' accounts and does not appear on their "
            "bills.",
        ),
        wide_table("Carbon cycles", headings, rows),
        rest_note(CYCLES_SHOWN, len(cycles), "run.json has all cycles"),
        saved_table(result, ALLOWANCE_STATEMENTS),
    )
    return Section("allowances", "Allowances", body)
