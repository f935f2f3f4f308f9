"""The notices that wait for a partner's acknowledgement, in words."""

from dataclasses import dataclass, field
from datetime import UTC, date, datetime
from typing import TYPE_CHECKING
from zoneinfo import ZoneInfo

from gridpact.community.governance.oversight_texts import describe_vat
from gridpact.community.governance.policy_texts import describe_fees
from gridpact.community.governance.price_texts import describe_price, describe_prices
from gridpact.core.text.translation import Message, Money, join_messages
from gridpact.ledger.days.memberships import NO_MEMBERSHIP
from gridpact.ledger.days.trading import day_prices_key
from gridpact.ledger.days.types import (
    MemberDay,
    Membership,
    member_day_key,
    membership_key,
    midnight_s,
)
from gridpact.ledger.oversight.membership_changes import get_own_price
from gridpact.ledger.oversight.types import Notice, NoticeKind
from gridpact.ledger.policy.office import get_fees
from gridpact.ledger.policy.oversight import get_vat
from gridpact.ledger.policy.prices import get_agreed_prices
from gridpact.ledger.rules.identities import IdentityChange, identity_change_key
from gridpact.node.health.office_conditions import read_due_notices
from gridpact.node.health.stored_state import StoredState

if TYPE_CHECKING:
    from gridpact.operations.view import LedgerView, StoreView

_NO_START = "1971-01-01"
"""The first day of a membership that has no start date."""
_FIELD_NAMES = {"name": Message("Name"), "iban": Message("IBAN"), "vat": Message("VAT status")}


@dataclass(frozen=True, slots=True)
class NoticeSummary:
    """An open notice with its description."""

    notice: Notice
    time: datetime
    text: Message
    """The change, without a full stop."""
    changed_fields: dict[str, list[str]] = field(default_factory=dict)
    """In a notice of changed identities, `name`, `iban` or `vat` for each member's id."""

    @property
    def id(self) -> str:
        """The name by which people refer to the notice, such as `notice-3`."""
        return f"notice-{self.notice.number}"

    def to_json(self) -> dict[str, object]:
        """Return the JSON object."""
        return {
            "id": self.id,
            "kind": self.notice.kind.name.lower(),
            "member": self.notice.member or None,
            "time": self.time.isoformat(),
            "day": self.notice.day or None,
            "amount_nano": self.notice.amount_nano,
            "acknowledged_by": self.notice.acknowledged_by,
            **({"changed_fields": self.changed_fields} if self.changed_fields else {}),
        }


def summarize_notices(view: StoreView) -> list[NoticeSummary]:
    """Return the open notices, the oldest first."""
    if not (notices := read_due_notices(StoredState(view.store))):
        return []
    zone = ZoneInfo(view.genesis.terms[0].time_zone) if view.genesis.terms else UTC
    return [
        NoticeSummary(
            notice,
            datetime.fromtimestamp(notice.time_s, zone),
            _describe(view, notice),
            _read_changes(view) if notice.kind == NoticeKind.CHANGED_IDENTITY else {},
        )
        for notice in notices
    ]


def _read_changes(view: LedgerView) -> dict[str, list[str]]:
    changes = view.scan_by_name(identity_change_key(""), IdentityChange)
    return {member: changes[member].fields for member in sorted(changes, key=lambda m: (len(m), m))}


def _describe(view: LedgerView, notice: Notice) -> Message:
    member = notice.member or Message("an erased member", context="after of or for")
    match notice.kind:
        case NoticeKind.NEW_PRODUCER:
            return Message(
                "A metering point of {member} feeds in for the first time on {day}",
                member=member,
                day=date.fromisoformat(notice.day),
            )
        case NoticeKind.BACKDATED_MEMBERSHIP if notice.day <= _NO_START:
            return Message(
                "The membership of {member} was entered or changed for all past days",
                member=member,
            )
        case NoticeKind.BACKDATED_MEMBERSHIP:
            return Message(
                "The membership of {member} was entered or changed for the past, from {day}",
                member=member,
                day=date.fromisoformat(notice.day),
            )
        case NoticeKind.MANUAL_ROWS if not notice.member:
            return Message(
                "No reading, price or fee explains bookings of {amount} in total. The list of "
                "manual bookings names the members",
                amount=Money(notice.amount_nano, view.genesis.currency),
            )
        case NoticeKind.MANUAL_ROWS:
            return Message(
                "No reading, price or fee explains bookings of {amount} for {member}",
                amount=Money(notice.amount_nano, view.genesis.currency),
                member=member,
            )
        case NoticeKind.FIRST_VAT:
            table = get_vat(view)
            return Message(
                "The office has recorded the first VAT status without a vote. It is now {statuses}",
                statuses=describe_vat(table) if table else "-",
            )
        case NoticeKind.FIRST_FEES:
            fees = describe_fees(get_fees(view), view.genesis.currency)
            return Message(
                "The office has recorded the first fees without a vote. They are now {fees}",
                fees=join_messages("; ", *fees) if fees else "-",
            )
        case NoticeKind.UNDOCUMENTED_BILL:
            return Message(
                "A bill of {amount} for {member} was closed without a document, as for a "
                "community-owned plant. Further such bills in a row raise no change notice",
                amount=Money(notice.amount_nano, view.genesis.currency),
                member=member,
            )
        case NoticeKind.CANCELLED_DOCUMENT:
            return Message(
                "Documents for {member} were cancelled, and {amount} of their total has not been "
                "billed again",
                amount=Money(notice.amount_nano, view.genesis.currency),
                member=member,
            )
        case NoticeKind.LOWERED_POWER:
            return Message(
                "The registered power of {member} was restricted, which limits its offers",
                member=member,
            )
        case NoticeKind.CHANGED_FUEL:
            return Message(
                "The fuel of the plant of {member} was changed from {day} on, which changes its "
                "certificates and its neighbours' carbon",
                member=member,
                day=date.fromisoformat(notice.day),
            )
        case NoticeKind.REPLACED_READINGS:
            return Message(
                "The office's files replace readings of the device of {member}, first on {day}",
                member=member,
                day=date.fromisoformat(notice.day),
            )
        case NoticeKind.CHANGED_IDENTITY:
            changes = [
                Message(
                    "{member} ({fields})",
                    member=name,
                    fields=join_messages(", ", *(_FIELD_NAMES[key] for key in keys)),
                )
                for name, keys in _read_changes(view).items()
            ]
            return Message(
                "The office has changed the details of {members}",
                members=join_messages(", ", *changes) if changes else member,
            )
        case NoticeKind.FIRST_PRICES:
            return Message(
                "The office has recorded the first prices without a vote. {prices}",
                prices=join_messages("; ", *describe_prices(get_agreed_prices(view))),
            )
        case NoticeKind.OWN_PRICE | NoticeKind.NEW_HOLDER | NoticeKind.CONTRACT_PRICE:
            text = _describe_new_terms(notice, member)
            if notice.day > _NO_START:
                day = date.fromisoformat(notice.day)
                text = Message("{change}, from {day}", change=text, day=day)
            if notice.kind == NoticeKind.OWN_PRICE and notice.member:
                return join_messages(". ", text, _describe_present_prices(view, notice))
            return text


def _describe_present_prices(view: LedgerView, notice: Notice) -> Message:
    """Describe a member's own prices from a notice's day on, as later changes have left them."""
    member, market = notice.member, view.genesis.markets[0].market
    terms = view.get(membership_key(member, market), Membership) or NO_MEMBERSHIP
    prices = {p.price_micro_per_kwh for p in terms.prices if p.until_s > midnight_s(notice.day)}
    if not prices:
        return Message("The member now has no individual price on these days")
    amount_nano = sum(
        (get_own_price(terms, point.point, midnight_s(day)) or 0)
        * (point.allocated_wh + point.sold_wh)
        for day, result in view.scan_by_name(member_day_key(member, market, ""), MemberDay).items()
        if day >= notice.day and view.value(day_prices_key(market, day)) is None
        for point in result.points
    )
    return Message(
        "The member now has {prices}, which amounts to {amount} before VAT on the settled days "
        "that can still be corrected",
        prices=join_messages(", ", *map(describe_price, sorted(prices))),
        amount=Money(amount_nano, view.genesis.currency),
    )


def _describe_new_terms(notice: Notice, member: str | Message) -> Message:
    price = describe_price(notice.amount_nano // 1000)
    if notice.kind == NoticeKind.NEW_HOLDER:
        return Message(
            "A metering point changes its holder, and is now that of {member}", member=member
        )
    if notice.kind == NoticeKind.CONTRACT_PRICE:
        return Message(
            "A contract for the energy of {member} has the high price of {price}",
            member=member,
            price=price,
        )
    if not notice.amount_nano:
        return Message("An individual price of {member} was removed or set to zero", member=member)
    return Message(
        "The office entered an individual price of up to {price} for {member}",
        member=member,
        price=price,
    )
