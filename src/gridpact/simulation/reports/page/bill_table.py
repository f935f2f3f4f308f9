"""Bill table of the HTML report, with one row per member and a totals row."""

from collections.abc import Mapping

from gridpact.core.model import RunResult
from gridpact.core.text.amounts import (
    energy_text,
    kwh_text,
    money_exact,
    money_fixed,
)
from gridpact.core.text.markup import Html, joined, tag
from gridpact.simulation.reports.baseline import describe_final_energy_column
from gridpact.simulation.reports.estimates import MARK_EXPLAINED, estimates_by_member, mark_estimate
from gridpact.simulation.reports.export.bill_columns import BILLS
from gridpact.simulation.reports.names import labels_of
from gridpact.simulation.reports.page.elements import member_link, saved_table, search_field
from gridpact.simulation.reports.totals import (
    Account,
    accounts_of,
    all_accounts,
    as_shown,
    bill_digits,
    totals_of,
)
from gridpact.simulation.reports.winners import change_class

MEMBER = "Member"
ENERGIES = ("Bought", "Sold", "From grid", "To grid")
"""Headings of the energy columns, in kWh."""
SUMS = ("Difference", "Bill", "Without market")
"""Headings of the amount columns; fees follow, and a market-specific column if it is not zero."""


def bills_table(
    result: RunResult, words: str, pages: Mapping[str, str], own: str, fees: str
) -> Html:
    """Render the table of members' bills, with `words` as its introduction and a CSV link.

    `own` is the heading of the column for market-specific charges, such as lost deposits, and
    `fees` that of the column for fees.
    """
    currency = result.scenario.currency
    accounts, everybody = accounts_of(result), all_accounts(result)
    lost = everybody.lost_deposits_nano != 0
    digits, estimated = bill_digits(result), estimates_by_member(result)
    labels = labels_of(result)
    rows = (
        _row(
            _name(account.participant_id, pages, labels),
            account,
            digits,
            lost=lost,
            estimated=account.participant_id in estimated,
        )
        for account in accounts
    )
    if not accounts:
        return tag("p", "There are no bills.")
    return joined(
        tag("p", words),
        tag("p", _notes(result), class_="note"),
        search_field("member", len(accounts), "bills-by-member"),
        tag(
            "div",
            tag(
                "table",
                tag("thead", tag("tr", *_headings(currency, fees, own if lost else ""))),
                tag("tbody", *rows),
                tag(
                    "tfoot",
                    _row(
                        tag("td", "All members", data_value=""),
                        everybody,
                        digits,
                        lost=lost,
                        estimated=bool(estimated),
                    ),
                ),
                class_="bills",
                id="bills-by-member",
            ),
            class_="scroll",
            tabindex="0",
            role="region",
            aria_label="Bills by member",
        ),
        saved_table(result, BILLS),
        tag(
            "p",
            "If your Excel uses a decimal comma, open bills.xlsx instead of the CSV file.",
            class_="note",
        ),
    )


def _notes(result: RunResult) -> str:
    """Explain signs, marks and rounding of the amounts."""
    notes = "The member pays negative amounts and receives positive ones."
    if final_energy := describe_final_energy_column(result):
        notes += f" {final_energy}"
    curtailed_wh = totals_of(result).curtailed_wh
    if curtailed_wh:
        notes += (
            f" The {energy_text(curtailed_wh)} that the grid could not carry appear on the "
            "sellers' and buyers' bills as not delivered, at no charge."
        )
    if result.estimated:
        notes += f" {MARK_EXPLAINED}"
    if result.credits:
        notes += " Corrections are included; the original bills are in the section Corrections."
    return (
        f"{notes} Each amount is rounded separately, so a column may not add up exactly to its "
        "total."
    )


def _headings(currency: str, fees: str, own: str) -> list[Html]:
    amounts = (*SUMS, fees, *([own] if own else []))
    return [
        _heading(MEMBER, ""),
        *(_heading(name, currency) for name in amounts),
        *(_heading(name, "kWh") for name in ENERGIES),
    ]


def _heading(title: str, unit: str) -> Html:
    return tag(
        "th",
        tag("button", title, type="button"),
        tag("small", unit),
        scope="col",
        data_order="number" if unit else "text",
    )


def _name(participant: str, pages: Mapping[str, str], labels: Mapping[str, str]) -> Html:
    """Render a member's name cell, with the id below a label; the search matches both."""
    link = member_link(participant, pages, labels)
    if participant not in labels:
        return tag("td", link, data_value=participant)
    search_text = f"{labels[participant]} {participant}"
    return tag("td", link, tag("small", participant), data_value=search_text)


def _row(
    name: Html,
    account: Account,
    digits: int,
    *,
    lost: bool,
    estimated: bool,
) -> Html:
    energies = (
        account.bought_wh,
        account.sold_wh,
        account.grid_import_wh,
        account.grid_export_wh,
    )
    shown = as_shown(account, digits)
    difference = money_fixed(shown.difference_nano, digits, signed=True)
    total = money_fixed(shown.total_nano, digits)
    others = ("baseline_nano", "fees_nano", *(["lost_deposits_nano"] if lost else []))
    return tag(
        "tr",
        name,
        _amount(account.difference_nano, difference, change_class(account.difference_nano)),
        _amount(account.total_nano, mark_estimate(total, estimated=estimated)),
        *(
            _amount(getattr(account, name), money_fixed(getattr(shown, name), digits))
            for name in others
        ),
        *(tag("td", kwh_text(energy, 2), data_value=str(energy)) for energy in energies),
    )


def _amount(nano: int, shown: str, colour: str | bool = False) -> Html:
    """Render a rounded amount, with the exact value as a tooltip."""
    return tag("td", shown, data_value=str(nano), title=money_exact(nano), class_=colour)
