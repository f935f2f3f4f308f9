"""The proof that drafts bill exactly the ledger's lines, fees, manual rows, VAT and rounding."""

from collections import Counter
from typing import TYPE_CHECKING, get_args

from gridpact.community.billing.bill_items import classify_line, get_day, get_energy_wh, get_purpose
from gridpact.community.billing.issue_log import list_unreplaced, name_bill
from gridpact.community.billing.series import Series
from gridpact.community.findings import build_stop
from gridpact.community.invoicing.shown_rows import round_lines
from gridpact.community.invoicing.types import Purpose
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT, money_nano

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.billing.bill_lines import BillLines
    from gridpact.community.billing.drafts import Row
    from gridpact.community.billing.office_rows import OfficeRows
    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.invoicing import Document, Line
    from gridpact.core.model import BillLine


def require_explained_totals(
    index: BillLines, office_rows: OfficeRows, period: str, bills: Sequence[ClosedBill]
) -> None:
    """Raise InputError if a draft has an amount that nothing explains, or lacks one."""
    facts, problems = office_rows.facts, []
    replaced = {
        f"{name_bill(period, bill.seller)}.replaced-{document.number}": document.purpose
        for bill, document in (
            list_unreplaced(facts.closed, period) if period in facts.closed else ()
        )
    }
    for bill in bills:
        if facts.is_own(bill.member) and not bill.documents:
            continue  # The community's own lines belong on no document.
        # A bill of a former period length has handed all its lines to other bills.
        is_obsolete = bill.bill not in ("", name_bill(period, bill.seller), *replaced)
        lines = [] if is_obsolete else index.list_invoiced(bill.member, period, bill.seller)
        deferred = set(bill.deferred)
        lines = [line for line in lines if line not in deferred] + bill.moved
        purposes: Sequence[Purpose | None] = (*get_args(Purpose), None)
        for purpose in [replaced[bill.bill]] if bill.bill in replaced else purposes:
            own_lines = [line for line in lines if get_purpose(line) == purpose]
            documents = [item for item in bill.documents if item.purpose == purpose]
            texts = [
                *_compare_with_ledger(own_lines, documents, purpose, facts.office.settings.currency)
            ]
            if purpose in ("invoice", "self_billed") and not is_obsolete:
                series = Series(bill.member, purpose, bill.seller)
                texts += _compare_with_facts(office_rows, series, period, documents)
            problems += [Problem(facts.people[bill.member].member.name, text) for text in texts]
    if problems:
        advice = Message(
            "No document was issued, because the totals cannot be proved. This is a fault in "
            "gridpact. Check the ledger with `gridpact ledger audit`, and report this message."
        )
        raise build_stop("total_unexplained", [*problems, Problem(period, advice)])


def _compare_with_ledger(
    lines: Sequence[BillLine], documents: Sequence[Document], purpose: Purpose | None, currency: str
) -> Iterator[Message]:
    rows = [line for document in documents for line in document.lines if line.is_on_ledger]
    items = [(line, (classify_line(line) or (None, None))[1]) for line in lines]
    ledger_nano = (1 if purpose == "self_billed" else -1) * sum(line.amount_nano for line in lines)
    rest_nano = sum(money_nano(row.price_micro, row.quantity_milli) for row in rows) - ledger_nano
    # Only a market's rows are inexact: each has a mean price, and a tiny lump sum has no row.
    lump_sums = {
        (item, get_day(line).replace(day=1), line.correction < 0)
        for line, item in items
        # A microgrid can pay a member's share of the gain without any energy.
        if item is not None and (item != "energy" or not line.energy_wh)
    }
    rest_wh: Counter[str | None] = Counter()
    for row in rows:
        rest_wh[row.type] += row.quantity_milli if row.unit == "kWh" else 0
    for line, item in items:
        rest_wh[item] -= get_energy_wh(line)
    if (
        2 * abs(rest_nano)
        > (sum(bool(row.item) for row in rows) + 2 * len(lump_sums)) * NANO_PER_CENT
    ):
        yield Message(
            "The draft differs from the ledger by {amount}.", amount=Money(rest_nano, currency)
        )
    elif energy_wh := rest_wh["energy"] or rest_wh["grid-energy"]:
        yield Message("The draft differs from the ledger by {energy} Wh.", energy=energy_wh)
    for document in documents:
        if round_lines(document)[0] != document.lines:
            yield Message("An amount on the draft is not its quantity times its price.")


def _compare_with_facts(
    office_rows: OfficeRows, series: Series, period: str, documents: Sequence[Document]
) -> Iterator[Message]:
    def identify(row: Row | Line) -> tuple[object, ...]:
        return row.what, row.quantity_milli, row.price_micro, row.vat.rate_permille

    facts = office_rows.facts
    lines = [line for document in documents for line in document.lines]
    drafted = Counter(identify(line) for line in lines if not line.is_on_ledger)
    if drafted != Counter(map(identify, office_rows.list_rows(series, period))):
        yield Message("The draft's fees, corrections or manual rows are not those that are due.")
    if any(
        line.vat.rate_permille
        != facts.get_vat(series, line.first_day or facts.get(period).first_day).rate_permille
        for line in lines
        if line.is_on_ledger and line.price_micro
    ):
        yield Message("A row on the draft has another VAT rate than its days.")
