"""Verdict table rows for ballots and rule upgrades."""

from collections.abc import Callable, Sequence
from typing import Any

from gridpact.core.codec import Wire
from gridpact.ledger.rules.transactions import Ballot, CastBallot, RaiseRules


def ballots(
    make: Callable[..., Any], odd: Wire, deciding: Sequence[str], auditor: str, guest: str
) -> list[Any]:
    """Return the rows for ballots.

    Args:
        make: The row factory.
        odd: A payload that is invalid for every kind.
        deciding: The validators of the chain.
        auditor: A party that is not a member.
        guest: A member without an account.
    """
    body, crowd = CastBallot(), Ballot(["zoe", "zoe", *deciding])
    return [
        make("expired, odd payload, no role, too many", auditor, body, odd, 0),
        make("odd payload, no role, too many", auditor, body, odd),
        make("no role, too many", auditor, body, crowd),
        make("no account, too many", guest, body, crowd),
        make("too many, one twice, no validator", "ann", body, crowd),
        make("one twice, no validator", "ann", body, Ballot(["zoe", "zoe"])),
        make("no validator", "ann", body, Ballot(["val-1", "ann"])),
        make("", "ann", body, Ballot(["val-5", "val-1"])),
    ]


def raises(make: Callable[..., Any], auditor: str, operator: str) -> list[Any]:
    """Return the rows for rule upgrades; `operator` has the required role, `auditor` does not."""
    body = RaiseRules(6, 0)
    return [
        make("expired, no role", auditor, body, None, 0),
        make("no role", auditor, body),
        make("in force already", operator, body),
    ]
