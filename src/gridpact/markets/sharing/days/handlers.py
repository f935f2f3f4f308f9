"""Registry of the transaction kinds and state entries of daily settlement."""

from __future__ import annotations

from gridpact.core.model import Role
from gridpact.ledger.days.types import (
    MemberKey,
    TimedPrices,
)
from gridpact.ledger.kernel import Privacy
from gridpact.ledger.rules.interfaces import KindRule
from gridpact.ledger.rules.keys import Leaf
from gridpact.ledger.rules.transactions import Kind
from gridpact.markets.sharing.days import participation, settlement

DAY_KINDS: dict[int, KindRule] = {
    Kind.SETTLE_DAY: KindRule(
        Role.OPERATOR, settlement.settle_day, effect=settlement.apply_day, rank=97, since=5
    ),
    Kind.SETTLE_TIMED_DAY: KindRule(
        Role.OPERATOR, settlement.settle_timed_day, effect=settlement.apply_day, rank=89, since=6
    ),
    Kind.MEMBER_KEY: KindRule(
        Role.OPERATOR,
        participation.set_member_key,
        effect=participation.apply_member_key,
        rank=85,  # after `rotate_key`: a thief of the old key must not replace the new one
        enters=participation.enter_member_key,
        since=5,
    ),
}
DAY_LEAVES = (
    Leaf("member-key", MemberKey, Privacy.OWNED),
    Leaf("timed-prices", TimedPrices, Privacy.PUBLIC),
)
