"""The file of bookings that BMD NTCS imports (BuErf, with named columns). Source: [BMD]."""

from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.community.database.journal import Account
from gridpact.community.views.books.accountant.cells import (
    ENCODING,
    fit_text,
    format_cents,
    format_period,
)

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.views.books.accountant.numbering import Row
    from gridpact.community.views.books.accountant.table import BmdTable

_HEADER = (
    "satzart;konto;gkonto;belegnr;belegdatum;buchdatum;buchsymbol;buchcode;prozent;steuercode;"
    "betrag;steuer;text;ausz-belegnr"
)
_DEBIT, _CREDIT = "1", "2"


def write_bmd(rows: Sequence[Row], table: BmdTable) -> bytes:
    """Return the file."""
    lines = [_HEADER, *(_format_row(row, table) for row in rows)]
    return "".join(f"{line}\r\n" for line in lines).encode(ENCODING)


def _format_row(row: Row, table: BmdTable) -> str:
    booking, amount = row.booking, row.booking.amount
    # The amount is that of the leading account: gross for a person, and net for any other.
    accounts, cents = (row.account, row.counter), amount.net_cents
    if booking.counter is Account.MEMBERS:
        accounts, cents = (row.counter, row.account), -amount.gross_cents
    if amount.is_reverse_charge and not amount.rate_permille:  # The tax profile has no rate.
        amount = amount._replace(rate_permille=10 * table.reverse_charge_percent)
    # BMD wants the VAT that the buyer owes with the sign of output VAT.
    vat_cents = amount.vat_cents - amount.owed_cents
    # Only the sign decides between debit and credit. A cancellation stays on its document's side.
    sides = {"invoice": _DEBIT, "credit_note": _CREDIT}
    days = (f"{day:%d.%m.%Y}" for day in (booking.day, booking.tax_day or booking.day))
    period = f" {format_period(*booking.supply)}" if booking.supply else ""
    cells = (
        *("0", *accounts, booking.voucher, *days, table.symbols[booking.kind]),
        sides.get(booking.kind, _DEBIT if cents > 0 else _CREDIT),
        str(Decimal(amount.rate_permille) / 10).replace(".", ",") if row.key else "",
        str(row.key or ""),
        format_cents(cents),
        format_cents(vat_cents) if row.key else "",
        fit_text(booking.text, 255 - len(period)) + period,
        booking.invoice,
    )
    return ";".join(cells)
