"""The values of a document that a partner confirms, and its reasons for confirming none."""

from decimal import Decimal
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.billing.provenance import count_days
from gridpact.community.invoicing.received_pdf import STORED_FORM
from gridpact.community.views.proofs.invoice_data import INVOICES
from gridpact.community.views.proofs.issued import Status
from gridpact.core.text.amounts import kwh_text
from gridpact.node.membership.community_accounts import compact_iban

if TYPE_CHECKING:
    from gridpact.community.views.proofs.comparison import Comparison
    from gridpact.community.views.proofs.invoice_data import InvoiceData
    from gridpact.community.views.proofs.issued import DocumentClaim

REASONS = {
    Status.OTHER_TOTAL: "was never issued with this total. Do not pay it, and tell the partner.",
    Status.CANCELLED: "has been cancelled, so nothing is paid on it. Ask the office for the "
    "cancellation and any replacement.",
    Status.OTHER_ACCOUNT: "names an account that this partner does not list as the community's. "
    "Do not pay it before you have asked the partner.",
    Status.OTHER_CONTENT: "has the total of an issued document, but is not that document. It is "
    "forged, or the office has rebuilt it after a loss. Ask the partner before you pay.",
    Status.NO_ATTACHMENT: f"lacks the attachment {STORED_FORM}, without which its number and "
    "amount due cannot be confirmed. Ask the office for the original PDF.",
    Status.NOT_YET: "is not on this partner's ledger. It was never issued, or the partner is "
    "behind. Check it again later, and ask the partner if the answer stays the same.",
    Status.UNKNOWN: "has a total that this partner cannot confirm. Ask the partner before you pay.",
    Status.ERASED: "is of a member whose data have been erased, so no partner can confirm it.",
}
"""The rest of a sentence that begins with the name of the file."""


class ConfirmedValues(NamedTuple):
    """The names of a document's values by whether a partner vouches for them, and their text."""

    confirmed: list[str]
    unconfirmed: list[str]
    texts: list[str]


def describe_values(
    data: InvoiceData,
    claim: DocumentClaim,
    confirmed: tuple[str, ...],
    comparison: Comparison,
    *,
    is_seller_proved: bool,
) -> ConfirmedValues:
    """Separate the values that a partner has confirmed from those that only the office states."""
    account = next(iter(claim.accounts), "")
    if not account and data.type_code in INVOICES:  # The buyer pays a seller directly.
        account = compact_iban(data.parties["seller"][1])
        confirmed += ("account",) if account and is_seller_proved else ()
    total = f"{Decimal(abs(claim.total_nano)).scaleb(-9):.2f} {claim.currency}"
    direction = "in your favour" if claim.total_nano > 0 else "at your expense"
    values = {
        "total": f"the total of {total}, {direction}",
        "number": f"the number {data.number}",
        "reference": f"the reference {data.reference}",
        "due": "" if claim.cancels else f"the amount due of {data.due} {claim.currency}",
        "account": account and f"the account {account}",
    }
    texts = ["issued, and not cancelled:"]
    texts += [f"  {values[name]}" for name in confirmed if name != "due"]
    if "due" in confirmed and claim.total_nano < 0:
        payee = f" to {account}" if "account" in confirmed else ""
        reference = f"with the reference {data.reference}"
        texts.append(f"  pay {total}{payee}, {reference}, unless it is debited")
    elif "due" in confirmed:
        texts.append(f"  you receive {total}" if claim.total_nano else "  there is nothing to pay")
    days = count_days(comparison.readings.days)
    if comparison.energy_wh and (days.unconfirmed_days or days.released_days):
        energy = kwh_text(comparison.energy_wh, 3)
        texts.append(f"  {energy} kWh were billed; compare them with your grid operator's portal")
    unconfirmed = [name for name, text in values.items() if text and name not in confirmed]
    if unconfirmed:
        texts.append("according to the office alone:")
        texts += [f"  {values[name]}" for name in unconfirmed]
    return ConfirmedValues(list(confirmed), unconfirmed, texts)
