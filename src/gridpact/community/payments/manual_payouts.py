"""The payouts that a Swiss community may have made by hand, before it had payout files."""

from typing import TYPE_CHECKING

from gridpact.community.findings import Finding, Level, list_findings
from gridpact.community.payments.balances import account_items, payable_documents, read_attempts
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gridpact.community.banking.items import BatchItem
    from gridpact.community.office import Office


def check_manual_payouts(office: Office, payouts: Iterable[BatchItem]) -> list[Finding]:
    """Ask about each planned payout that was once on the list of transfers to make by hand.

    No statement can rule such a transfer out, because the bank may hold it for a later day.
    """
    if not office.settings.general_profile.swiss_payouts:
        return []
    documents = [issued.document for issued in payable_documents(office)]
    manual = {document.reference for document in documents if not document.payout_file}
    if documents and not manual:
        return []
    # An amount without a document, such as a seller's sales account, may have been listed too.
    automatic = {document.reference for document in documents} - manual
    items = {item.reference: item for item in account_items(office)}
    attempts = read_attempts(office)
    texts = (
        Message(
            "{name}, {number}: you may have transferred {amount} yourself already. If so, book "
            "the statement that has it before you create the file, or it is paid twice.",
            name=items[payout.reference].member.name,
            number=items[payout.reference].valid_number,
            amount=Money(-payout.cents * NANO_PER_CENT, office.settings.currency),
        )
        for payout in payouts
        if payout.reference not in automatic and not attempts.get(payout.reference)
    )
    return list_findings("payout_maybe_made", Level.CONFIRM, texts)
