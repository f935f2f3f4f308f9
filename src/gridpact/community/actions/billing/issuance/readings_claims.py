"""The statement of a draft on who confirmed its readings."""

from typing import TYPE_CHECKING

from gridpact.community.billing.bill_items import get_day
from gridpact.community.billing.provenance import (
    add_claim,
    is_confirmed,
    is_provenance_proof,
    list_billed_days,
    merge_days,
    rate_days,
    read_entries,
)
from gridpact.community.billing.recipients import (
    list_bill_sources,
)
from gridpact.ledger.app.proof_values import open_claim
from gridpact.ledger.kernel.key_parts import parse_bill_key
from gridpact.ledger.kernel.proofs import read_proof
from gridpact.ledger.oversight.types import Provenance
from gridpact.ledger.rules.terms import is_date

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.billing.bill_lines import BillLines
    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.invoicing.types import Document
    from gridpact.community.office import Office
    from gridpact.core.model import BillLine


def claim_for_drafts(
    office: Office, index: BillLines, member: str, names: Sequence[str], drafts: Sequence[Document]
) -> list[Document]:
    """Add the claim to a member's drafts, given the names of its own bill and its source bills."""
    bills = {name: index.read_all(member, name) for name in names}
    entries = read_entries(office, names)
    return [
        add_claim(office, draft, rate_days(list_billed_days(draft, bills), entries, names[0]))
        for draft in drafts
    ]


def claim_for_replacement(
    office: Office, index: BillLines, bill: ClosedBill, draft: Document, lines: Sequence[BillLine]
) -> Document:
    """Add the claim to a replacement, which carries the proofs of the original's `bill`.

    Those proofs lack the later corrections among its `lines`, so a correction can weaken the claim,
    but never strengthen it.
    """
    if not any(map(is_provenance_proof, bill.source_proofs)):
        return add_claim(office, draft, rate_days((("", get_day(line)) for line in lines), {}, ""))
    claims = (read_proof(proof).state for proof in (bill.proof, *list_bill_sources(bill)))
    statements = [open_claim(claim) for claim in claims if claim is not None]
    entries = {item.key: item.value for item in statements if isinstance(item.value, Provenance)}
    bills = {
        parse_bill_key(item.key).name: item.lines for item in statements if item.key not in entries
    }
    days = rate_days(list_billed_days(draft, bills), entries, next(iter(bills)))
    if later := set(lines).difference(*bills.values()):
        names = (key.name for key in office.entries.bills if key.member == bill.member)
        holders = {
            line: name
            for name in names
            if not is_date(name)
            for line in index.read_all(bill.member, name)
        }
        # The bill of a correction may be archived, and then nothing shows a confirmation.
        billed = [(holders.get(line, ""), get_day(line)) for line in later]
        corrected = rate_days(billed, read_entries(office, {name for name, _ in billed}), "")
        weaker = (item for item in corrected.values() if not is_confirmed(item))
        days = merge_days([*days.values(), *weaker])
    return add_claim(office, draft, days)
