"""Deposits and payouts attested by the operator, and withdrawals by members."""

from gridpact.core.codec import Natural, Wire
from gridpact.core.model import Verdict
from gridpact.ledger.kernel import (
    Account,
    AmountOverflowError,
    Draft,
    Leg,
    Privacy,
    Secret,
    account_key,
    secret_key,
    system_key,
)
from gridpact.ledger.kernel.salts import hmac_of
from gridpact.ledger.limits.check import begin_check
from gridpact.ledger.oversight.notices import note_manual_rows
from gridpact.ledger.rules.interfaces import Call, DeferredContext, rules_version
from gridpact.ledger.rules.keys import Leaf
from gridpact.ledger.rules.transactions import Deposit, MoneyPayload, Withdraw

BANK = system_key("bank")
UNIQUE_REFERENCES_SINCE = 6
"""First version of the rules that books a member's bank reference only once."""


class BookedTransfer(Wire, frozen=True):
    """The record that a bank reference has been booked for a member."""

    phase: Natural
    """Number of the barrier that booked it."""


LEAVES = (Leaf("booked", BookedTransfer, Privacy.OWNED),)


def deposit(call: Call, body: Deposit, _: MoneyPayload) -> Verdict:
    """Request a credit to a participant. Rejections: none before the barrier."""
    return Verdict.ACCEPTED


def apply_deposit(claimed: DeferredContext, body: Deposit, payload: MoneyPayload) -> Verdict:
    """Credit the participant against the bank. Rejections: those of `_book`."""
    account, amount = account_key(body.participant), payload.amount_nano
    legs = Leg(BANK, -amount, 0), Leg(account, amount, 0)
    return _book(claimed, body.participant, amount, payload.reference, legs)


def pay_out(call: Call, body: Deposit, _: MoneyPayload) -> Verdict:
    """Request a debit for a bank transfer to a participant. Rejections: none before the barrier."""
    return Verdict.ACCEPTED


def apply_payout(claimed: DeferredContext, body: Deposit, payload: MoneyPayload) -> Verdict:
    """Debit the participant, even below zero. Rejections: those of `_book`."""
    account, amount = account_key(body.participant), payload.amount_nano
    legs = Leg(account, -amount, 0), Leg(BANK, amount, 0)
    return _book(claimed, body.participant, -amount, payload.reference, legs)


def _book(
    claimed: DeferredContext, member: str, amount_nano: int, reference: str, legs: tuple[Leg, Leg]
) -> Verdict:
    """Post a bank transfer, unless its reference was booked in the same direction before.

    Rejections: UNKNOWN_PARTY, REFERENCE_BOOKED, APPROVAL_MISSING.
    """
    draft, direction = claimed.draft, "in" if amount_nano > 0 else "out"
    if draft.get(account_key(member), Account) is None:
        return Verdict.UNKNOWN_PARTY
    key = None
    if reference and rules_version(claimed.rules, draft) >= UNIQUE_REFERENCES_SINCE:
        key = _booked_key(draft, member, f"{direction}/{reference}")
        if draft.entry(key) is not None:
            return Verdict.REFERENCE_BOOKED
    # This comes first, because a rejection must leave the reference unused.
    verdict = post_transfer(claimed, member, amount_nano, legs, reference)
    if verdict == Verdict.ACCEPTED and key is not None:
        draft.put(key, BookedTransfer(draft.phase))
    return verdict


def post_transfer(
    claimed: DeferredContext,
    member: str,
    amount_nano: int,
    legs: tuple[Leg, Leg],
    reference: str = "",
) -> Verdict:
    """Post money between a member and the bank, positive if the member is credited.

    Rejections: APPROVAL_MISSING if it exceeds the member's limit.
    """
    if check := begin_check(claimed):
        if check.book_transfer(member, amount_nano, reference):
            return Verdict.APPROVAL_MISSING
        check.require_range()
    claimed.draft.post(*legs)
    if check:
        check.store(claimed.draft)
        note_manual_rows(claimed, claimed.rules.genesis.markets[0].market, check.manual_rows)
    return Verdict.ACCEPTED


def _booked_key(draft: Draft, member: str, transfer: str) -> str:
    """Return the key of a transfer, hashed with the member's secret because keys are public."""
    secret = draft.require(secret_key(member), Secret).secret
    return f"booked/{member}/{hmac_of(secret)(f'booked/{transfer}'.encode()).hex()[:32]}"


def withdraw(call: Call, body: Withdraw, payload: MoneyPayload) -> Verdict:
    """Move the amount to escrow immediately. A credit limit does not cover withdrawals.

    Rejections: UNKNOWN_PARTY, INSUFFICIENT_FUNDS.
    """
    key = account_key(call.sender)
    account = call.draft.get(key, Account)
    if account is None:
        return Verdict.UNKNOWN_PARTY
    amount = payload.amount_nano
    if account.available_nano < amount:
        return Verdict.INSUFFICIENT_FUNDS
    call.draft.post(Leg(key, -amount, amount))
    return Verdict.ACCEPTED


def apply_withdraw(claimed: DeferredContext, body: Withdraw, payload: MoneyPayload) -> Verdict:
    """Pay out the escrowed amount, or refund it.

    The limit applies here too, because the office holds the keys of most members.

    Rejections: APPROVAL_MISSING, OVERFLOW of the bank's balance.
    """
    account, amount = account_key(claimed.sender), payload.amount_nano
    legs = Leg(account, 0, -amount), Leg(BANK, amount, 0)
    try:
        verdict = post_transfer(claimed, claimed.sender, -amount, legs)
    except AmountOverflowError:
        verdict = Verdict.OVERFLOW
    if verdict != Verdict.ACCEPTED:
        # The deferred transaction is deleted either way, so its escrow has to be released.
        claimed.draft.post(Leg(account, amount, -amount))
    return verdict
