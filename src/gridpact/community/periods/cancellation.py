"""Take back a document by another one, which has a number of its own."""

from __future__ import annotations

import dataclasses
from typing import TYPE_CHECKING

from gridpact.community.database.invoices import ClosedBill
from gridpact.community.periods.close import issue, write_papers
from gridpact.community.periods.issue_log import (
    DOCUMENTS,
    document_count,
    plans,
    require_issued,
    save_bills,
)
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from datetime import date
    from pathlib import Path

    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey


def cancel(office: Office, number: str, key: SigningKey, today: date) -> tuple[Path, str]:
    """Cancel a document by another one, and finish a cancellation that was interrupted.

    Returns:
        its page, and the period of the document.
    Raises:
        InputError: there is no such document, it is a cancellation, or a closing was interrupted.
    """
    known = plans(office)
    found = (
        (period, papers, paper)
        for period, issued in known.items()
        for papers in issued
        for paper in papers.documents
        if number in (paper.number, paper.reference)
    )
    # A reference stands for the latest of its documents that is no cancellation.
    period, old, document = max(
        found, key=lambda hit: (not hit[2].cancels, hit[1].first_number), default=("", None, None)
    )
    if old is None or document is None:
        raise InputError([Problem(number, "is no document; `documents` has a page for each")])
    if document.cancels:
        text = f"takes back {document.cancels}, and cannot be taken back"
        raise InputError([Problem(number, text)])
    number = document.number
    issued, name = known[period], f"{period}.cancelled-{number}"
    if all(one.bill != name for one in issued):
        require_issued(office)
        own = document_count(office) + 1
        new = dataclasses.replace(
            document,
            number=f"{today.year}-{own:04}",
            cancels=number,
            replaces="",
            paid_cents=0,
            sent_cents=0,
            notes=(),
            issued=today,
            due=today,
        )
        issued.append(ClosedBill(old.member, own, [new], old.proof, name))
        save_bills(office, period, issued)
    issue(office, period, issued, key)
    write_papers(office, period, issued)
    own_number = next(one.documents[0].number for one in issued if one.bill == name)
    return office.folder / DOCUMENTS / period / f"{own_number}.pdf", period
