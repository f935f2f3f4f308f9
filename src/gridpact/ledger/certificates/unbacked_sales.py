"""Refunds of the 1 MWh certificates that a producer sold, and that its plant will never repay.

A correction cannot withdraw such a certificate from its buyer, so it leaves a deficit that later
output repays. A producer that has left has no later output, and returns the money instead.
"""

from collections import Counter

from msgspec.structs import replace

from gridpact.core.model.certificates import SlotTrades, Zone
from gridpact.core.units import ceil_divide
from gridpact.ledger.certificates.devices import devices_by_owner
from gridpact.ledger.certificates.keys import SLOT_TRADES, slot_trades_key
from gridpact.ledger.certificates.plant_days import list_open_days
from gridpact.ledger.certificates.trade_records import find_booking, post_changes, refund_sales
from gridpact.ledger.days.memberships import takes_part
from gridpact.ledger.days.records import read_by_member
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.interfaces import Rules


def refund_unbacked_sales(rules: Rules, draft: Draft, market: str, billed_day: str) -> None:
    """Refund each former member's latest sales, one for each certificate that its plant owes.

    The refunds follow from the trades as they were made and from today's deficits, so they are
    taken back if a reading or a last day is restored.
    """
    zones = draft.group(f"zone/{market}")
    if len(zones) != 1 or (booking := find_booking(rules, draft)) is None:
        return
    scheme = draft.require(zones[0], Zone).scheme
    if scheme.same_slot:
        return
    owed: Counter[str] = Counter()
    for owner, devices in devices_by_owner(draft).items():
        missing_wh = sum(device.deficit_wh - device.carried_wh for device in devices.values())
        if missing_wh > 0 and not takes_part(draft, market, owner, booking.day):
            owed[owner] = ceil_divide(missing_wh, scheme.certificate_wh)
    for day in reversed(list_open_days(draft, market, billed_day)):
        records = read_by_member(draft, SLOT_TRADES, market, day, SlotTrades)
        before = {member: record.trades for member, record in records.items()}
        after = refund_sales(draft, market, before, owed)
        post_changes(draft, market, before, after, scheme.certificate_wh)
        for member, rows in after.items():
            if rows != before[member]:
                key = slot_trades_key(member, market, day)
                draft.put(key, replace(records[member], trades=rows))
