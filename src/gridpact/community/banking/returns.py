"""Return reasons, and their consequences for further direct debits and payouts."""

from typing import TYPE_CHECKING

from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from gridpact.community.banking.attempts import Attempt
    from gridpact.community.banking.items import BankRow, BatchItem

GERMAN_REASONS = {
    "901": "AC01", "902": "AC04", "903": "AC06", "904": "AG01", "905": "AG02", "906": "AM04",
    "907": "AM05", "908": "BE04", "909": "MD01", "910": "MD02", "911": "FF01", "912": "MD06",
    "913": "MD07", "914": "MS03", "915": "RC01", "917": "RR04", "918": "SL01", "928": "BE05",
    "930": "AC13", "931": "FF05", "932": "DNOR", "933": "CNOR",
}  # fmt: skip
"""ISO 20022 return reasons by the number that German banks give in MT940 (field 86, subfield 34).

Source: BNP Paribas, "Detailed Reporting Characteristics" for Germany (2017), page 18. It lists MS02
and NARR under 914 too, and RR01 to RR03 under 917; this table has the general code of each group.
"""
KNOWN_REASONS = frozenset({*GERMAN_REASONS.values(), "ED05", "MS02", "RR01", "RR02", "RR03"})
"""The return reasons that tell whether the account may be debited again."""
ACCOUNT_GONE = frozenset({"AC01", "AC04"})
"""Return reasons for an account that does not exist or is closed."""
MANDATE_ENDED = ACCOUNT_GONE | {"AC06", "AC13", "AG01", "MD01", "MD07", "SL01"}
"""Return reasons after which every further debit would fail too: the account is gone, blocked, of
the wrong type or barred for debits, there is no mandate, the debtor has died, or the debtor has
blocked this creditor."""


def check_returns(
    sent: BatchItem, history: Sequence[Attempt], retries: Mapping[str, float]
) -> Iterator[Message]:
    """Explain why an earlier return rules out a transaction. A new account starts afresh."""
    history = [attempt for attempt in history if attempt.item.iban in {"", sent.iban}]
    if sent.cents > 0:
        fatal, relevant = MANDATE_ENDED, history
    else:
        # A later transaction that succeeded proves that the account exists after all.
        finished = [attempt for attempt in history if attempt.is_booked or attempt.returned]
        fatal, relevant = ACCOUNT_GONE, sorted(finished, key=lambda attempt: attempt.day)[-1:]
    for attempt in relevant:
        if attempt.returned and attempt.returned.reason in fatal:
            yield _explain_return(sent, attempt.returned)
            return
    outcomes = [
        attempt.returned
        for attempt in history
        if attempt.item.reference == sent.reference and attempt.item.cents * sent.cents > 0
    ]
    last = outcomes[-1] if outcomes else None
    if last and sum(row is not None for row in outcomes) > retries.get(last.reason, 0):
        yield _explain_return(sent, last)


def _explain_return(sent: BatchItem, row: BankRow) -> Message:
    reason = row.reason or Message("no reason given")
    if sent.cents < 0:
        return Message(
            "A payment with this account was returned on {day} ({reason}). Enter another IBAN, or "
            "pay the amount by hand.",
            day=row.day,
            reason=reason,
        )
    return Message(
        "A direct debit was returned on {day} ({reason}). Ask the member to transfer the amount, "
        "or enter a new mandate or another IBAN.",
        day=row.day,
        reason=reason,
    )
