"""Registry of the transaction kinds and state entries of daily settlement."""

from __future__ import annotations

from gridpact.core.model import Role
from gridpact.ledger.kernel import Privacy
from gridpact.ledger.rules.interfaces import KindRule
from gridpact.ledger.rules.keys import Leaf, of_kind, of_slot
from gridpact.ledger.rules.transactions import Kind
from gridpact.markets.sharing.days import invoices, participation, settlement
from gridpact.markets.sharing.days.types import (
    CommunityDay,
    DayEnergy,
    DayMarks,
    DocumentCount,
    Issued,
    MemberDay,
    MemberKey,
    Membership,
    TimedPrices,
)

DAY_KINDS: dict[int, KindRule] = {
    Kind.MEMBERSHIP: KindRule(
        Role.OPERATOR,
        participation.set_membership,
        effect=participation.apply_membership,
        rank=58,
        since=5,
    ),
    Kind.DAY_ENERGY: KindRule(Role.METERING_OPERATOR, participation.report_day, since=5),
    Kind.MARKED_DAY_ENERGY: KindRule(
        Role.METERING_OPERATOR, participation.report_marked_day, since=6
    ),
    Kind.SETTLE_DAY: KindRule(
        Role.OPERATOR, settlement.settle_day, effect=settlement.apply_day, rank=97, since=5
    ),
    Kind.SETTLE_TIMED_DAY: KindRule(
        Role.OPERATOR, settlement.settle_timed_day, effect=settlement.apply_day, rank=89, since=6
    ),
    Kind.ISSUE_DOCUMENTS: KindRule(
        Role.OPERATOR, invoices.issue_documents, effect=invoices.apply_documents, rank=98, since=5
    ),
    Kind.END_DAY: KindRule(
        Role.OPERATOR, settlement.end_day, effect=settlement.apply_end, rank=99, since=5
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
    Leaf("membership", Membership, Privacy.OWNED, of_slot),
    Leaf("member-key", MemberKey, Privacy.OWNED),
    Leaf("energy", DayEnergy, Privacy.OWNED, of_slot, of_a_slot=True),
    Leaf("marks", DayMarks, Privacy.OWNED, of_slot, of_a_slot=True),
    Leaf("member-day", MemberDay, Privacy.OWNED, of_slot, of_a_slot=True),
    Leaf("day", CommunityDay, Privacy.PUBLIC),
    Leaf("timed-prices", TimedPrices, Privacy.PUBLIC),
    Leaf("issued", Issued, Privacy.OWNED, of_kind),
    Leaf("documents", DocumentCount, Privacy.PUBLIC),
)
