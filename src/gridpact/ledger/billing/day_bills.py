"""Billing of a real market's final days by period, with corrections.

The slots have already posted their amounts and put them on daily bills. `BILL_DAY` copies the sums
onto the period's bills, and posts only the amounts by which later readings change them.
"""

import re
from collections.abc import Mapping, Sequence
from typing import NamedTuple

import msgspec

from gridpact.core.codec import sha256
from gridpact.core.model import (
    Bill,
    BillLine,
    CreditNote,
    LineKind,
    Phase,
    SlotState,
    SlotTariff,
    Verdict,
)
from gridpact.core.units import floor_divide, split_by_largest_remainder
from gridpact.ledger.allowances.corrections import count_members, follow_billed_day
from gridpact.ledger.billing.line_details import list_slot_details
from gridpact.ledger.billing.lines import (
    ENERGY_KINDS,
    TRANSFER_LINES_SINCE,
    add_refund,
    get_part,
    sum_energy_lines,
    sum_goods_lines,
    sum_other_lines,
)
from gridpact.ledger.carbon.corrections import CORRECTIONS_SINCE, correct_carbon
from gridpact.ledger.certificates.restatement import restate
from gridpact.ledger.certificates.restatement_plan import plan_restatement
from gridpact.ledger.certificates.unbacked_sales import refund_unbacked_sales
from gridpact.ledger.days.closure import has_day_ended, is_bill_closed
from gridpact.ledger.days.corrections import DividedDay, SlotShare, divide_day
from gridpact.ledger.days.goods import GOODS_DAY, GoodsDay
from gridpact.ledger.days.intervals import DayReadings
from gridpact.ledger.days.penalties import Reassessment, post_refunds, reassess_penalties
from gridpact.ledger.days.records import diff_lines, read_by_member
from gridpact.ledger.days.trading import DayPrices, day_prices_key
from gridpact.ledger.days.types import (
    BillDay,
    CommunityDay,
    MemberDay,
    PointDay,
    day_key,
    member_day_key,
)
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.oversight.confirmations import find_provenance, record_provenance
from gridpact.ledger.oversight.notices import note_billed_feed_in, note_override
from gridpact.ledger.rules.calendar import end_of_slot_s
from gridpact.ledger.rules.fulfilment import FULFILMENT_SINCE
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call, DeferredContext, rules_version
from gridpact.ledger.rules.keys import bill_key, credit_key, slot_key
from gridpact.ledger.rules.postings import SlotPostings
from gridpact.ledger.rules.terms import is_real_market

_DATE = re.compile(r"[0-9]{4}-[0-9]{2}-[0-9]{2}")
_POSTED_KINDS = (*ENERGY_KINDS, LineKind.HANDLING_FEE)
"""Kinds of lines whose changes billing posts to the accounts; before rules 7, only energy."""


class _Billing(NamedTuple):
    """The result of billing a day with the current readings."""

    totals: CommunityDay
    members: dict[str, MemberDay]
    """The members whose result is new or has changed."""
    posted: dict[str, list[BillLine]]
    """Each member's correctable lines whose amounts are already posted to its account."""
    region: str
    penalties: dict[str, Reassessment]


def bill_day(call: Call, body: BillDay, _: None) -> Verdict:
    """Validate a request to bill a day.

    Rejections: UNKNOWN_MARKET unless the market has terms; RANGE_WRONG if the period is named like
    a day, because it would share the key of a daily bill.
    """
    if not is_real_market(call.draft, body.market):
        return Verdict.UNKNOWN_MARKET
    return Verdict.RANGE_WRONG if _DATE.fullmatch(body.period) else Verdict.ACCEPTED


def apply_bill_day(claimed: DeferredContext, body: BillDay, _: None) -> Verdict:
    """Put a day on the period's bills, or only its corrections if it was billed before.

    From rules 7, it also makes the day's certificates match the readings that are billed, and
    from rules 10 the members' carbon too.

    Rejections: DAY_ENDED, DAY_NOT_FINAL, READINGS_UNCONFIRMED, DAY_UNBALANCED if the members'
    records contradict the slots' totals, BILL_ISSUED, OVERFLOW.
    """
    draft, market = claimed.draft, claimed.rules.markets[body.market]
    readings = _read_final_day(draft, market, body.day)
    if isinstance(readings, Verdict):
        return readings
    if _hash_inputs(draft, body.market, readings) == readings.prices.billed_inputs:
        return Verdict.ACCEPTED
    if (provenance := find_provenance(draft, body.market, body.day)) is None:
        return Verdict.READINGS_UNCONFIRMED
    divided, slots = divide_day(draft, market, readings), readings.prices.slots
    if _sum_bought_wh(divided.settled, len(slots)) != [slot.shared_wh for slot in slots]:
        return Verdict.DAY_UNBALANCED
    starts_s = [slot.start_s for slot in slots]
    plan = plan_restatement(claimed.rules, draft, body.market, body.day, starts_s, divided)
    counted = count_members(claimed, body.market, body.day)
    version = rules_version(claimed.rules, draft)
    if plan is not None:
        # Certificates come first, because their premiums are on the bills. A rejection must change
        # nothing, so both steps are tried on a scratch copy.
        scratch, premiums = draft.fork(), _list_premiums(draft, body.market, readings, divided)
        restate(scratch, plan, premiums)
        verdict = _post_billing(scratch, market, body, readings, divided, version)
        if verdict != Verdict.ACCEPTED:
            return verdict
        restate(draft, plan, premiums)
    verdict = _post_billing(draft, market, body, readings, divided, version)
    if verdict == Verdict.ACCEPTED:
        refund_unbacked_sales(claimed.rules, draft, body.market, body.day)
        if version >= CORRECTIONS_SINCE and market.carbon is not None:
            correct_carbon(draft, market, body.day, starts_s, divided)
        follow_billed_day(claimed, body.market, body.day, counted)
        record_provenance(draft, body.period, provenance)
        note_billed_feed_in(claimed, body.market, body.day, divided.corrected)
        for member in sorted(readings.overridden):
            note_override(claimed, body.market, member, body.day)
    return verdict


def _list_premiums(
    draft: Draft, market: str, readings: DayReadings, divided: DividedDay
) -> dict[str, list[BillLine]]:
    """Return the sums of the premiums that each member has paid and received for a day."""
    prices, premiums = readings.prices, {}
    for owner in map(owner_of, draft.group(f"bill/{prices.day}")):
        energy = sum_energy_lines(market, prices, divided.settled.get(owner, []))
        bills = _read_daily_bills(draft, owner, prices.day)
        lines = sum_other_lines(market, prices.day, bills, energy)
        premiums[owner] = _select_premiums(lines)
    return premiums


def sum_late_premiums_nano(draft: Draft, market: Market, day: str) -> dict[str, int]:
    """Return each member's premiums that were posted after a billed day's latest billing."""
    if not is_due(draft, market, day):
        return {}
    name = market.market
    prices = draft.require(day_prices_key(name, day), DayPrices)
    readings, sums = DayReadings.read(draft, name, prices), {}
    premiums = _list_premiums(draft, name, readings, divide_day(draft, market, readings))
    for owner, posted in premiums.items():
        stored = draft.get(member_day_key(owner, name, day), MemberDay)
        billed_nano = sum(
            line.amount_nano for line in _select_premiums(stored.lines if stored else ())
        )
        sums[owner] = sum(line.amount_nano for line in posted) - billed_nano
    return sums


def _post_billing(
    draft: Draft,
    market: Market,
    body: BillDay,
    readings: DayReadings,
    divided: DividedDay,
    version: int,
) -> Verdict:
    """Write a day's lines, or their corrections. Rejections: BILL_ISSUED."""
    inputs = _hash_inputs(draft, body.market, readings)
    billing = _compute_billing(draft, market, readings, divided, version)
    changes = {
        owner: diff_lines(draft.get(member_day_key(owner, body.market, body.day), MemberDay), now)
        for owner, now in billing.members.items()
    }
    if any(
        lines and is_bill_closed(draft, body.market, owner, body.period)
        for owner, lines in changes.items()
    ):
        return Verdict.BILL_ISSUED
    # An overflow is detected only after lines are written, so write to a scratch copy first.
    for into in (draft.fork(), draft):
        postings = SlotPostings(into, SlotTariff(0, 0, 0, billing.region, body.period))
        for owner, now in billing.members.items():
            postings.add_to_bill(owner, changes[owner])
            postings.book_difference(
                owner, billing.posted[owner], _select_posted(now.lines, version)
            )
            into.put(member_day_key(owner, body.market, body.day), now)
        post_refunds(postings, body.market, body.day, billing.penalties.values())
        postings.close()
        into.put(day_key(body.market, body.day), billing.totals)
    billed = msgspec.structs.replace(readings.prices, billed_inputs=inputs)
    draft.put(day_prices_key(body.market, body.day), billed)
    return Verdict.ACCEPTED


def is_due(draft: Draft, market: Market, day: str) -> bool:
    """Return whether a final, still correctable day is unbilled or has changed since billing."""
    return check_billed(draft, market, day) == Verdict.CORRECTION_PENDING


def check_billed(draft: Draft, market: Market, day: str) -> Verdict:
    """Check that a still correctable day is billed according to its latest readings.

    Rejections: DAY_ENDED, DAY_NOT_FINAL, CORRECTION_PENDING.
    """
    readings = _read_final_day(draft, market, day)
    if isinstance(readings, Verdict):
        return readings
    is_current = _hash_inputs(draft, market.market, readings) == readings.prices.billed_inputs
    return Verdict.ACCEPTED if is_current else Verdict.CORRECTION_PENDING


def _read_final_day(draft: Draft, market: Market, day: str) -> DayReadings | Verdict:
    if has_day_ended(draft, market.market, day):
        return Verdict.DAY_ENDED
    prices = draft.get(day_prices_key(market.market, day), DayPrices)
    if prices is None or not _is_final(draft, market, prices):
        return Verdict.DAY_NOT_FINAL
    return DayReadings.read(draft, market.market, prices)


def _hash_inputs(draft: Draft, market: str, readings: DayReadings) -> bytes:
    """Hash the memberships, reading versions and daily bills from which a final day is billed.

    An office checks every open day after each import, and recomputing them all would be slow.
    """
    day = readings.prices.day
    traders = set(map(owner_of, draft.group(f"traded-day/{market}/{day}")))
    goods_keys = draft.group(f"{GOODS_DAY}/{market}/{day}")
    inputs = (
        [
            (owner, sorted(percents.items()))
            for owner, percents in sorted(readings.percents.items())
            if percents or owner in traders  # a member that joins later does not change this day
        ],
        sorted(readings.versions.items()),
        # The totals include the salted hashes of the lines, so the result reveals no amount.
        [_read_daily_bills(draft, owner_of(key), day) for key in draft.group(f"bill/{day}")],
    )
    # A day without trades of goods or overrides keeps the hash that it had under earlier rules.
    goods = [entry.content() for entry in map(draft.entry, goods_keys) if entry is not None]
    return sha256(msgspec.msgpack.encode((*inputs, *goods, *sorted(readings.overridden))))


def _compute_billing(
    draft: Draft, market: Market, readings: DayReadings, divided: DividedDay, version: int
) -> _Billing:
    name, prices, day = market.market, readings.prices, readings.prices.day
    settled, corrected = divided.settled, divided.corrected
    penalties = reassess_penalties(draft, name, readings, divided)
    before = read_by_member(draft, "member-day", name, day, MemberDay)
    goods = read_by_member(draft, GOODS_DAY, name, day, GoodsDay)
    starts_s = [slot.start_s for slot in prices.slots]
    members, posted = {}, {}
    for owner in sorted({*corrected, *before, *goods, *map(owner_of, draft.group(f"bill/{day}"))}):
        settled_lines = sum_energy_lines(name, prices, settled.get(owner, []))
        shares = corrected.get(owner, [])
        details = list_slot_details(draft, name, owner, day, starts_s, shares)
        lines = sum_energy_lines(name, prices, shares, details)
        previous = before.get(owner)
        # A day that earlier rules have billed must not be corrected only to split a line.
        is_billed = previous is not None and all(line in previous.lines for line in lines)
        if market.mechanism == "microgrid" and version >= TRANSFER_LINES_SINCE and not is_billed:
            lines = sum_energy_lines(name, prices, shares, details, splits_transfers=True)
        others = sum_other_lines(name, day, _read_daily_bills(draft, owner, day), settled_lines)
        lines += others
        settled_lines = _select_posted(settled_lines + others, version)
        is_outside = version >= FULFILMENT_SINCE and not readings.takes_part(owner)
        if is_outside:
            # No reading takes back fees, grid energy or a microgrid's share of the gain.
            lines = [line for line in lines if line.kind not in _POSTED_KINDS]
        lines = add_refund(name, day, lines, penalties.get(owner))
        # These come last, so that fines for carbon are not merged with a contract's penalties.
        lines += sum_goods_lines(name, day, goods.get(owner, GoodsDay([])))
        points = _split_by_point(readings, owner, shares)
        now = MemberDay(1, readings.versions.get(owner, 0), lines, points)
        if previous is None:
            if lines or points or (is_outside and settled_lines):
                members[owner], posted[owner] = now, settled_lines
        elif msgspec.structs.replace(previous, settled=1) != now:
            members[owner] = msgspec.structs.replace(now, settled=previous.settled + 1)
            posted[owner] = _select_posted(previous.lines, version)
    region = draft.require(slot_key(name, prices.start_s), SlotState).tariff.region
    return _Billing(_sum_day(readings, corrected), members, posted, region, penalties)


def _is_final(draft: Draft, market: Market, prices: DayPrices) -> bool:
    """Return whether settled slots cover the whole day, and all of them are final."""
    starts = [slot.start_s for slot in prices.slots]
    return (
        starts == list(range(prices.start_s, starts[-1] + 1, market.slot_length_s))
        and end_of_slot_s(draft, market, starts[-1]) == prices.end_s
        and all(
            draft.require(slot_key(market.market, start_s), SlotState).phase == Phase.FINAL
            for start_s in starts
        )
    )


def _select_posted(lines: Sequence[BillLine], version: int) -> list[BillLine]:
    kinds = _POSTED_KINDS if version >= FULFILMENT_SINCE else ENERGY_KINDS
    return [line for line in lines if line.kind in kinds]


def _select_premiums(lines: Sequence[BillLine]) -> list[BillLine]:
    return [line for line in lines if get_part(line).startswith("premiums-")]


def _read_daily_bills(draft: Draft, owner: str, day: str) -> list[Bill]:
    """Return the totals of a member's daily bill and of its credit note, as far as they exist."""
    bill, note = (
        draft.get(bill_key(owner, day), Bill),
        draft.get(credit_key(owner, day), CreditNote),
    )
    return [totals for totals in (bill, note.change if note else None) if totals is not None]


def _sum_bought_wh(shares: Mapping[str, Sequence[SlotShare]], slots: int) -> list[int]:
    return [sum(own[index].bought.total_wh for own in shares.values()) for index in range(slots)]


def _sum_day(day: DayReadings, shares: Mapping[str, Sequence[SlotShare]]) -> CommunityDay:
    """Return the public totals of each slot, and the mean prices of the day."""
    members = [own for owner, own in shares.items() if day.takes_part(owner)]
    indices = range(len(day.prices.slots))
    shared_wh = _sum_bought_wh(shares, len(indices))
    amounts = dict.fromkeys((LineKind.PURCHASE, LineKind.SALE), 0)
    for share in (share for own in members for share in own):
        amounts[LineKind.PURCHASE] -= share.bought.traded_nano + share.bought.shared_nano
        amounts[LineKind.SALE] += share.sold.traded_nano + share.sold.shared_nano
    # The public record has no field for a negative price; the members' lines are exact.
    price, paid = (
        max(0, floor_divide(amount_nano, sum(shared_wh))) if any(shared_wh) else 0
        for amount_nano in amounts.values()
    )
    return CommunityDay(
        [sum(own[index].energy.import_wh for own in members) for index in indices],
        [sum(own[index].energy.export_wh for own in members) for index in indices],
        shared_wh,
        price,
        paid,
        int(day.is_stated),
        ended=0,
    )


def _split_by_point(day: DayReadings, owner: str, shares: Sequence[SlotShare]) -> list[PointDay]:
    """Split a member's sums of a day among its metering points, in proportion to their readings.

    Without the metering operator's readings, the sums stay with the member's first point.
    """
    if not shares or not day.takes_part(owner):
        return []
    names = sorted(day.percents.get(owner, [owner]))
    points = day.points.get(owner, [])
    taken, given = [point.taken_wh for point in points], [point.given_wh for point in points]
    allocated = [point.allocated_wh for point in points] if day.is_stated else taken
    sold = [point.sold_wh for point in points] if day.is_stated else given
    columns = []
    for total_wh, registers in (
        (sum(share.energy.import_wh for share in shares), taken),
        (sum(share.energy.export_wh for share in shares), given),
        (sum(share.bought.total_wh for share in shares), allocated),
        (sum(share.sold.total_wh for share in shares), sold),
    ):
        weights = [sum(register) for register in registers]
        weights = weights if any(weights) else [1, *[0] * (len(names) - 1)]
        columns.append(split_by_largest_remainder(total_wh, weights))
    return [PointDay(*row) for row in zip(names, *columns, strict=True)]
