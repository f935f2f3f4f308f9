"""The notices that wait for a partner's acknowledgement, in words."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import UTC, date, datetime
from typing import TYPE_CHECKING
from zoneinfo import ZoneInfo

from gridpact.community.governance.oversight_texts import describe_vat
from gridpact.community.governance.policy_texts import describe_fees
from gridpact.core.text.translation import Message, Money, join_messages
from gridpact.ledger.oversight.types import Notice, NoticeKind, list_notices
from gridpact.ledger.policy.office import get_fees
from gridpact.ledger.policy.oversight import get_vat

if TYPE_CHECKING:
    from gridpact.operations.view import LedgerView

_NO_START = "1971-01-01"
"""The first day of a membership that has no start date."""


@dataclass(frozen=True, slots=True)
class NoticeSummary:
    """An open notice with its description."""

    notice: Notice
    time: datetime
    text: Message
    """The change, without a full stop."""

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
        }


def summarize_notices(view: LedgerView) -> list[NoticeSummary]:
    """Return the open notices, the oldest first."""
    if not (notices := list_notices(view, view.genesis.markets[0].market)):
        return []
    zone = ZoneInfo(view.genesis.terms[0].time_zone) if view.genesis.terms else UTC
    return [
        NoticeSummary(notice, datetime.fromtimestamp(notice.time_s, zone), _describe(view, notice))
        for notice in notices
    ]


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
        case NoticeKind.MANUAL_ROWS:
            return Message(
                "Manual rows of {amount} for {member} are large, alone or with other members' rows",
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
                "community-owned plant. Further such bills in a row raise no notice",
                amount=Money(notice.amount_nano, view.genesis.currency),
                member=member,
            )
        case NoticeKind.LOWERED_POWER:
            return Message(
                "The registered power of {member} was restricted, which limits its offers",
                member=member,
            )
