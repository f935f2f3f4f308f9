"""Amounts that invoices have taken over from other references, and how much of them is unpaid."""

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from datetime import date
    from sqlite3 import Connection


class CarriedAmounts(NamedTuple):
    """The members' accounts at the end of a day."""

    open_cents: Counter[str]
    """The open amounts by payment reference."""
    moved: dict[str, Counter[str]]
    """The cents that have left a reference, by the reference that has taken them over."""

    def trace(self, reference: str, cents: int) -> tuple[Counter[str], int]:
        """Follow a debt to the documents that have taken it over.

        A part payment of such a document counts for this debt last.

        Returns:
            the unpaid cents by the reference that has them now, and the cents paid with invoices.
        """
        unpaid = self._trace_unpaid(reference, cents, set())
        invoiced_cents = (+self.moved[reference]).total()
        return unpaid, max(0, invoiced_cents - unpaid.total() + unpaid[reference])

    def _trace_unpaid(self, reference: str, max_cents: int, seen: set[str]) -> Counter[str]:
        unpaid = +Counter({reference: min(max_cents, self.open_cents[reference])})
        if reference not in seen:
            seen.add(reference)
            for target, cents in (+self.moved[reference]).items():
                unpaid += self._trace_unpaid(target, min(cents, max_cents - unpaid.total()), seen)
        return unpaid


def select_carried_amounts(db: Connection, until: date) -> CarriedAmounts:
    """Return the open and the moved amounts at the end of a day."""
    amounts = CarriedAmounts(Counter(), defaultdict(Counter))
    for reference, cents, target in db.execute(
        "SELECT entry.reference, sum(cents), iif(type = 'brought_forward', invoices.reference, '')"
        " FROM account_entries AS entry LEFT JOIN invoices ON number = invoice"
        " WHERE day <= :until GROUP BY 1, 3"
        " UNION ALL SELECT debt, -cents, '' FROM set_offs WHERE day <= :until"
        # A debt that is lowered takes back what an invoice has taken over.
        " UNION ALL SELECT credit, cents, debt FROM set_offs WHERE day <= :until",
        {"until": str(until)},
    ):
        amounts.open_cents[reference] += cents
        if target not in ("", reference):
            amounts.moved[reference][target] -= cents
    return amounts
