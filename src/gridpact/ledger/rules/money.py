"""Deposits and payouts attested by the operator, and withdrawals by members."""

from __future__ import annotations

from gridpact.core.model import Verdict
from gridpact.ledger.kernel import Account, AmountOverflowError, Leg, account_key, system_key
from gridpact.ledger.rules.interfaces import Call, Claimed
from gridpact.ledger.rules.transactions import Deposit, MoneyPayload, Withdraw

BANK = system_key("bank")


def deposit(call: Call, body: Deposit, _: MoneyPayload) -> Verdict:
    """Request a credit to a participant. Rejections: none before the barrier."""
    return Verdict.ACCEPTED


def apply_deposit(claimed: Claimed, body: Deposit, payload: MoneyPayload) -> Verdict:
    """Credit the participant against the bank. Rejections: UNKNOWN_PARTY."""
    draft = claimed.draft
    account = account_key(body.participant)
    if draft.get(account, Account) is None:
        return Verdict.UNKNOWN_PARTY
    amount = payload.amount_nano
    draft.post(Leg(BANK, -amount, 0), Leg(account, amount, 0))
    return Verdict.ACCEPTED


def pay_out(call: Call, body: Deposit, _: MoneyPayload) -> Verdict:
    """Request a debit for a bank transfer to a participant. Rejections: none before the barrier."""
    return Verdict.ACCEPTED


def apply_payout(claimed: Claimed, body: Deposit, payload: MoneyPayload) -> Verdict:
    """Debit the participant, even below zero. Rejections: UNKNOWN_PARTY."""
    draft, account = claimed.draft, account_key(body.participant)
    if draft.get(account, Account) is None:
        return Verdict.UNKNOWN_PARTY
    amount = payload.amount_nano
    draft.post(Leg(account, -amount, 0), Leg(BANK, amount, 0))
    return Verdict.ACCEPTED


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


def apply_withdraw(claimed: Claimed, body: Withdraw, payload: MoneyPayload) -> Verdict:
    """Pay out the escrowed amount, or refund it. Rejections: OVERFLOW of the bank's balance."""
    draft = claimed.draft
    account, amount = account_key(claimed.sender), payload.amount_nano
    try:
        draft.post(Leg(account, 0, -amount), Leg(BANK, amount, 0))
    except AmountOverflowError:
        draft.post(Leg(account, amount, -amount))
        # The deferred transaction is deleted either way, so its escrow had to be released.
        return Verdict.OVERFLOW
    return Verdict.ACCEPTED
