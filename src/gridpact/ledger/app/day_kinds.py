"""Registry of the transaction kinds and state entries of a community's days."""

from gridpact.core.model import Role
from gridpact.ledger.accounts import member_keys
from gridpact.ledger.billing import day_bills, ending, invoices
from gridpact.ledger.days import memberships
from gridpact.ledger.days.goods import GOODS_DAY, GoodsDay
from gridpact.ledger.days.overrides import OVERRIDE, OVERRIDES_SINCE, DeviceOverride
from gridpact.ledger.days.own_tariffs import ALLOCATED_LEAF
from gridpact.ledger.days.pairs import PAIRED_DAY, PairedDay
from gridpact.ledger.days.trading import DayPrices, TradedDay
from gridpact.ledger.days.types import (
    CommunityDay,
    DayEnergy,
    DayMarks,
    DocumentCount,
    Issued,
    MemberDay,
    MemberKey,
    Membership,
)
from gridpact.ledger.kernel import Privacy
from gridpact.ledger.oversight import device_overrides, notices
from gridpact.ledger.rules.interfaces import KindRule
from gridpact.ledger.rules.keys import Leaf, of_kind, of_slot
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.supply.handlers import remove_buyer

DAY_KINDS: dict[int, KindRule] = {
    Kind.MEMBERSHIP: KindRule(
        Role.OPERATOR,
        memberships.set_membership,
        effect=notices.apply_membership_and_notify,
        rank=58,
        since=5,
    ),
    Kind.DAY_ENERGY: KindRule(Role.METERING_OPERATOR, notices.report_day_and_notify, since=5),
    Kind.MARKED_DAY_ENERGY: KindRule(
        Role.METERING_OPERATOR, notices.report_marked_day_and_notify, since=6
    ),
    Kind.OVERRIDE_DEVICES: KindRule(
        Role.METERING_OPERATOR, device_overrides.override_devices, since=OVERRIDES_SINCE
    ),
    Kind.BILL_DAY: KindRule(
        Role.OPERATOR, day_bills.bill_day, effect=day_bills.apply_bill_day, rank=88, since=6
    ),
    Kind.ISSUE_DOCUMENTS: KindRule(
        Role.OPERATOR, invoices.issue_documents, effect=invoices.apply_documents, rank=98, since=5
    ),
    Kind.END_DAY: KindRule(
        Role.OPERATOR, ending.end_day, effect=ending.apply_end, rank=99, since=5
    ),
    Kind.REQUEST_KEY: KindRule(
        Role.OPERATOR | Role.VALIDATOR | Role.MEMBER,
        member_keys.request_key,
        effect=member_keys.apply_request,
        rank=84,
        since=6,
    ),
    Kind.MEMBER_KEY: KindRule(
        Role.OPERATOR,
        member_keys.set_member_key,
        effect=member_keys.apply_member_key,
        rank=85,  # after `rotate_key`: a thief of the old key must not replace the new one
        enters=member_keys.enter_member_key,
        since=5,
    ),
}
DAY_LEAVES = (
    Leaf("member-key", MemberKey, Privacy.OWNED),
    Leaf("key-requests", member_keys.KeyRequests, Privacy.OWNED),
    Leaf("membership", Membership, Privacy.OWNED, of_slot, leave=remove_buyer),
    Leaf("energy", DayEnergy, Privacy.OWNED, of_slot, of_a_slot=True),
    Leaf("marks", DayMarks, Privacy.OWNED, of_slot, of_a_slot=True),
    Leaf(OVERRIDE, DeviceOverride, Privacy.OWNED, of_slot, of_a_slot=True),
    Leaf("member-day", MemberDay, Privacy.OWNED, of_slot, of_a_slot=True),
    Leaf("day", CommunityDay, Privacy.PUBLIC),
    Leaf("traded-day", TradedDay, Privacy.OWNED, of_slot, keeps_open=TradedDay.is_needed),
    Leaf(PAIRED_DAY, PairedDay, Privacy.OWNED, of_slot, keeps_open=PairedDay.is_needed),
    Leaf(GOODS_DAY, GoodsDay, Privacy.OWNED, of_slot, of_a_slot=True),
    Leaf("day-prices", DayPrices, Privacy.PUBLIC),
    ALLOCATED_LEAF,
    Leaf("issued", Issued, Privacy.OWNED, of_kind),
    Leaf("documents", DocumentCount, Privacy.PUBLIC),
)
