"""The label, the page and the next step of an open amount."""

from urllib.parse import quote

from gridpact.community.views.payments.open_amounts import OpenAmount, State
from gridpact.core.text.translation import Message

PATH = "/office/payments"
_CHIPS: dict[State, tuple[Message, str]] = {
    "overdue": (Message("Overdue"), "bad"),
    "may_have_paid": (Message("May have paid"), "wait"),
    "needs_statement": (Message("Statement needed"), "wait"),
    "overpaid": (Message("Overpaid"), "wait"),
    "held": (Message("Payout held"), "wait"),
    "cancelled": (Message("Awaiting replacement"), "wait"),
    "awaits_debit": (Message("Only if also debited"), "wait"),
    "to_pay": (Message("To pay out"), "wait"),
    "advanced": (Message("Deducted from next payouts"), "wait"),
    "open": (Message("Not due yet"), ""),
    "carried": (Message("Carried forward"), ""),
    "at_bank": (Message("In a bank file"), "ok"),
}


def get_chip(amount: OpenAmount) -> tuple[Message, str]:
    """Return the label and the tone of an amount's state."""
    if amount.state == "to_pay" and amount.lacks_iban:
        return Message("IBAN missing"), "wait"
    return _CHIPS[amount.state]


def locate_amount(amount: OpenAmount) -> str:
    """Return the page on which an amount is settled by hand."""
    return f"{PATH}/items/{quote(amount.due.item.reference, safe='')}"


def choose_next_step(amount: OpenAmount) -> tuple[Message, str]:
    """Return the label and the page of the most useful action."""
    if amount.state == "cancelled":
        return Message("Issue replacement"), f"/office/closing/{amount.due.waits_for}"
    if amount.state == "may_have_paid" and amount.diverted:
        return Message("Review"), f"{PATH}/entries/{amount.diverted}"
    if amount.state == "may_have_paid":
        return Message("Match payments"), f"{PATH}/unmatched"
    if amount.state in ("at_bank", "needs_statement"):
        return Message("Import bank statement"), f"{PATH}/statements"
    if amount.state == "awaits_debit":  # That page warns of the file, and can withdraw it.
        return Message("Review"), f"{PATH}/files"
    if amount.is_planned:
        return Message("Create bank file"), f"{PATH}/files"
    if amount.state in ("held", "carried"):
        return Message("Review"), locate_amount(amount)
    if amount.state == "to_pay" and amount.lacks_iban:
        return Message("Enter the IBAN"), f"/office/members/{amount.member}/edit"
    if amount.is_remainder:
        return Message("Write off"), locate_amount(amount)
    if amount.state == "overpaid":
        return Message("Refund", context="verb"), locate_amount(amount)
    if amount.can_remind:
        return Message("Send reminder"), f"{PATH}/reminders?member={amount.member}"
    if amount.state == "to_pay" and amount.party.iban:  # That page says why the payout is held.
        return Message("Show next payouts"), f"{PATH}/files"
    return Message("Record cash payment"), locate_amount(amount)
