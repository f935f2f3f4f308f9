"""Money in and out: the operator attests what the bank booked, a member takes out what is free."""

from __future__ import annotations

from gridpact.core.model import Verdict
from gridpact.ledger.kernel import Account, AmountOverflowError, Leg, account_key, system_key
from gridpact.ledger.rules.interfaces import Call, Claimed
from gridpact.ledger.rules.transactions import Deposit, MoneyPayload, Withdraw

BANK = system_key("bank")


def deposit(call: Call, body: Deposit, _: MoneyPayload) -> Verdict:
    """Ask to credit a participant. Refusals: none before the barrier."""
    return Verdict.ACCEPTED


def apply_deposit(claimed: Claimed, body: Deposit, payload: MoneyPayload) -> Verdict:
    """Credit the participant against the bank. Refusals: UNKNOWN_PARTY."""
    draft = claimed.draft
    account = account_key(body.participant)
    if draft.get(account, Account) is None:
        return Verdict.UNKNOWN_PARTY
    amount = payload.amount_nano
    draft.post(Leg(BANK, -amount, 0), Leg(account, amount, 0))
    return Verdict.ACCEPTED


def pay_out(call: Call, body: Deposit, _: MoneyPayload) -> Verdict:
    """Ask to charge a participant for what left the bank. Refusals: none before the barrier."""
    return Verdict.ACCEPTED


def apply_payout(claimed: Claimed, body: Deposit, payload: MoneyPayload) -> Verdict:
    """Charge the participant, also beyond what it has. Refusals: UNKNOWN_PARTY."""
    draft, account = claimed.draft, account_key(body.participant)
    if draft.get(account, Account) is None:
        return Verdict.UNKNOWN_PARTY
    amount = payload.amount_nano
    draft.post(Leg(account, -amount, 0), Leg(BANK, amount, 0))
    return Verdict.ACCEPTED


def withdraw(call: Call, body: Withdraw, payload: MoneyPayload) -> Verdict:
    """Hold the amount at once. Credit serves for trading only: what is paid out must be there.

    Refusals: UNKNOWN_PARTY, INSUFFICIENT_FUNDS.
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


def apply_withdraw(claimed: Claimed, body: Withdraw, payload: MoneyPayload) -> Verdict:
    """Pay what was held, or give it back. Refusals: OVERFLOW of the bank's balance."""
    draft = claimed.draft
    account, amount = account_key(claimed.sender), payload.amount_nano
    try:
        draft.post(Leg(account, 0, -amount), Leg(BANK, amount, 0))
    except AmountOverflowError:
        draft.post(Leg(account, amount, -amount))
        return Verdict.OVERFLOW
    return Verdict.ACCEPTED
