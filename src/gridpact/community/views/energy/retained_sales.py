"""Records that keep a member's energy pages whole after its contract partner is erased.

The ledger records a sale only on the buyer's bill, and the buyer's saving depends on the seller's
VAT status. The invoices, which are retained anyway, state both.
"""

from datetime import date
from typing import TYPE_CHECKING, Any

import msgspec

from gridpact.community.billing.bill_items import get_day, get_energy_wh
from gridpact.community.json_lists import read_list, write_list
from gridpact.core.codec import decode
from gridpact.core.model import BillLine
from gridpact.ledger.kernel.key_parts import parse_bill_key
from gridpact.ledger.supply.bills import parse_contract, parse_seller

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.community.member_types import Person
    from gridpact.operations.view import StoreView

FILE = "retained-sales.json"


class RetainedSales(msgspec.Struct):
    """The records of one seller. They name its contracts, but no buyer."""

    seller: str
    lines: list[BillLine] = []
    """The daily lines of erased buyers' bills."""
    vat: str | dict[date, str] = ""
    """The seller's VAT status; empty until the seller itself is erased."""


def read_retained_sales(folder: Path) -> list[RetainedSales]:
    """Return the retained records of all sellers."""
    return read_list(folder / FILE, RetainedSales)


def retain_sales(folder: Path, view: StoreView, person: Person) -> None:
    """Store a member's purchases and VAT status before it is erased; this is safe to repeat."""
    records = {record.seller: record for record in read_retained_sales(folder)}
    bills = {key: parse_bill_key(key) for key in view.keys("bill/")}
    purchases: dict[str, list[BillLine]] = {}
    for key, (buyer, bill) in bills.items():
        seller = parse_seller(bill)
        if seller and buyer == person.id:
            lines = (decode(BillLine, document.data) for document in view.store.documents(key))
            purchases.setdefault(seller, []).extend(filter(parse_contract, lines))
        elif seller == person.id and not person.is_forgotten:
            records[seller] = RetainedSales(seller, vat=person.member.vat_timeline)
    for seller, own in purchases.items():
        record = records.setdefault(seller, RetainedSales(seller))
        if not record.vat:  # An erased seller has no pages.
            replaced = {line.reference for line in own}
            record.lines = [line for line in record.lines if line.reference not in replaced] + own
    if person.id in records:
        records[person.id].lines = []
    if records:
        write_list(folder / FILE, list(records.values()))


def list_own_sales(folder: Path, member_id: str) -> list[dict[str, Any]]:
    """List a seller's retained sales as JSON values."""
    return [
        {
            "day": str(get_day(line)),
            "contract": parse_contract(line),
            "energy_wh": get_energy_wh(line),
            "amount_nano": -line.amount_nano,
        }
        for record in read_retained_sales(folder)
        if record.seller == member_id
        for line in record.lines
    ]
