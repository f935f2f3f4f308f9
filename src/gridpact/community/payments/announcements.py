"""The set-offs that new documents state, so that each announces the amount that will be paid."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from msgspec import UNSET

from gridpact.community.payments.balances import derive_transfers
from gridpact.community.payments.set_offs import sum_transfers

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.office import Office


def announce_set_offs(office: Office, bills: Sequence[ClosedBill]) -> None:
    """State on each drafted document the part of it that its member's account settles."""
    drafts = [document for bill in bills for document in bill.documents if not document.is_direct]
    settled = sum_transfers(derive_transfers(office, drafts))
    for bill in bills:
        bill.documents[:] = [
            replace(document, account_cents=document.sign * cents or UNSET)
            for document in bill.documents
            for cents in (settled.get(document.reference, 0),)
        ]
