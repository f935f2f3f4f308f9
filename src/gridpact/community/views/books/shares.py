"""The list of the holders of cooperative shares, and the question about those who have left."""

from dataclasses import astuple, dataclass
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community import clock
from gridpact.community.database.connection import read_database
from gridpact.community.database.shares import select_shares
from gridpact.community.findings import Finding, Level
from gridpact.community.office import command_line
from gridpact.community.payments.balances import list_billed_leavers
from gridpact.community.payments.other_items import read_shares
from gridpact.community.question_types import Question
from gridpact.community.views.books import labels
from gridpact.community.views.books.tables import Cell, Cents, Table
from gridpact.core.text.translation import Message, Money, join_messages, verbatim
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.database.shares import Shares
    from gridpact.community.invoicing.types import Party
    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.community.views.books.records import Records

AMOUNTS = {
    "subscribed_cents": Message("Subscribed"),
    "paid_cents": Message("Paid in"),
    "repaying_cents": Message("Being repaid"),
    "repaid_cents": Message("Repaid"),
    "held_cents": Message("Held", context="shares"),
}
"""The heading of each amount of a `Holder`."""


@dataclass(frozen=True, slots=True)
class Holder:
    """A row of the list of holders."""

    member: str
    number: str
    name: str
    subscribed_cents: int
    paid_cents: int
    repaying_cents: int
    """The repayment that waits for a payout."""
    repaid_cents: int
    """The repayment that was paid out or set off."""
    held_cents: int
    """The member's part of the equity: its subscription, less both kinds of repayment."""


def describe_holder(member: str, party: Party, shares: Shares) -> Holder:
    """Return a member's row."""
    return Holder(
        *(member, party.id, party.name),
        subscribed_cents=shares.subscribed_cents,
        paid_cents=shares.subscribed_cents - shares.unpaid_cents,
        repaying_cents=shares.repaying_cents,
        repaid_cents=shares.totals["repaid"] - shares.repaying_cents,
        held_cents=shares.held_cents,
    )


def list_holders(office: Office, records: Records, year: int) -> list[Holder]:
    """Return the present and former holders at the end of a year."""
    with read_database(office.folder) as db:
        shares = select_shares(db, date(year, 12, 31))
    holders = (describe_holder(key, records.parties[key], item) for key, item in shares.items())
    return sorted((item for item in holders if item.subscribed_cents), key=lambda item: item.name)


def tabulate_holders(holders: Sequence[Holder]) -> Table:
    """Return the list with its totals."""
    rows: list[list[Cell]] = [
        [item.number, item.name, *map(Cents, astuple(item)[3:])] for item in holders
    ]
    totals = (Cents(sum(getattr(item, name) for item in holders)) for name in AMOUNTS)
    header = (Message("Member number"), labels.MEMBER, *AMOUNTS.values())
    return Table(labels.SHARES, header, rows, (labels.TOTAL, "", *totals))


def ask_about_shares(office: Office, people: Sequence[Person]) -> Iterator[Question]:
    """Yield a question for each holder who has left, and whose last day is billed."""
    shares = read_shares(office.folder)
    leavers = list_billed_leavers(office) & shares.keys() if shares else set()
    for person in (item for item in people if item.id in leavers and item.member.points):
        if cents := shares[person.id].held_cents:
            text = Message(
                "{name} has left, and still holds shares of {amount}. Repay them when the statutes "
                "allow it.",
                name=person.member.name,
                amount=Money(cents * NANO_PER_CENT, office.settings.currency),
            )
            command = command_line("opening", office.folder, "TABLE", "--shares", "repaid")
            remedy = verbatim(f"To do so, run `{command} --date DAY`.")
            message = join_messages(" ", text, remedy).in_browser(text)
            # Statutes often delay a repayment by years, so an answer holds only for this year.
            value = f"{cents} {clock.today(office).year}"
            finding = Finding("share_not_repaid", Level.WARNING, message)
            yield Question(f"share:{person.id}", finding, value, person.id, changes_documents=False)
