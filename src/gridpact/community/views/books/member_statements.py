"""The statements of a year that one member may read."""

from dataclasses import replace
from typing import TYPE_CHECKING

from gridpact.community.views.books.letters import (
    compose_account_statement,
    compose_producer_statement,
)
from gridpact.community.views.books.statements import (
    compute_account_statements,
    compute_producer_statements,
)

if TYPE_CHECKING:
    from datetime import date

    from gridpact.community.views.books.pdf import Letter
    from gridpact.community.views.books.records import Records
    from gridpact.community.views.summary.service import MoneyView


def list_statement_years(records: Records, member: str, today: date) -> list[int]:
    """Return the years from a member's first booking to the current one, the latest first."""
    years = {today.year, *(row.day.year for row in records.journal if row.member == member)}
    return list(range(max(years), min(years) - 1, -1))


def compose_member_statements(
    records: Records, money: MoneyView, member: str, year: int, today: date
) -> dict[str, Letter]:
    """Return the letters of the office's books: `account`, and for a producer also `feed-in`."""
    own = replace(
        records,
        journal=[row for row in records.journal if row.member == member],
        parties={member: records.parties[member]},
    )
    account = compute_account_statements(own, year)[member]
    letters = {"account": compose_account_statement(own, money, account, today)}
    for statement in compute_producer_statements(own, year):
        letters["feed-in"] = compose_producer_statement(own, money, statement, today)
    return letters
