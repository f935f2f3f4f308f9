"""Settle a community's day: allocate energy per interval and post it by member, side and price."""

from collections import defaultdict
from collections.abc import Mapping, Sequence

import msgspec

from gridpact.core.model import BillLine, SlotTariff, Verdict
from gridpact.ledger.days.closure import has_day_ended, is_bill_closed
from gridpact.ledger.days.records import diff_lines, read_by_member
from gridpact.ledger.days.types import (
    CommunityDay,
    DayEnergy,
    GridPrices,
    MemberDay,
    Membership,
    SettleDay,
    SettleGridDay,
    SettleTimedDay,
    TimedPrices,
    day_key,
    grid_prices_key,
    member_day_key,
    membership_key,
    midnight_s,
    timed_prices_key,
)
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.oversight.confirmations import find_provenance, record_provenance
from gridpact.ledger.oversight.notices import note_billed_feed_in
from gridpact.ledger.policy.day_prices import deviates_from_agreed, lacks_first_prices
from gridpact.ledger.rules.exclusive_billing import is_day_taken
from gridpact.ledger.rules.interfaces import Call, DeferredContext, rules_version
from gridpact.ledger.rules.postings import SlotPostings
from gridpact.ledger.rules.seats import separates_duties
from gridpact.ledger.rules.terms import get_terms_on, is_date
from gridpact.ledger.supply.bills import parse_contract, seller_bill
from gridpact.ledger.supply.types import Supplies, supply_key
from gridpact.markets.sharing.days.contracts import (
    Delivery,
    list_deliveries,
    list_points,
    price_deliveries,
)
from gridpact.markets.sharing.days.participation import get_sharing_key, shares_by_key, terms_of
from gridpact.markets.sharing.days.pricing import get_prices, price_lines
from gridpact.markets.sharing.days.split import Split, split_day
from gridpact.markets.sharing.rules import has_supply_contracts

BALANCED_DAYS_SINCE = 6
"""First rules version that rejects a day whose energy does not balance."""
DERIVED_SPLIT_SINCE = 9
"""First rules version in which the readings, and not a consortium's office, choose the split."""
RETAIL_FACTOR, PRICE_ALLOWED_MICRO = 2, 500_000
"""With several validators, a shared kWh costs at most twice the retail price, or else 0.50."""


def settle_day(call: Call, body: SettleDay, _: None) -> Verdict:
    """Validate a request to settle a day.

    Rejections: UNKNOWN_MARKET; PRICE_OUT_OF_BAND if producers would get more than consumers pay;
    from rules 9, PROPOSAL_REQUIRED if the validators have no agreed prices yet.
    """
    if not shares_by_key(call, body.market, body.day):
        return Verdict.UNKNOWN_MARKET
    if body.paid_micro_per_kwh > body.price_micro_per_kwh:
        return Verdict.PRICE_OUT_OF_BAND
    if lacks_first_prices(call.rules, call.draft, body):
        return Verdict.PROPOSAL_REQUIRED
    return Verdict.ACCEPTED


def settle_timed_day(call: Call, body: SettleTimedDay, _: None) -> Verdict:
    """Validate a request to settle a day with time-of-use prices.

    An interval has the prices of the window in which it begins.

    Rejections: UNKNOWN_MARKET; RANGE_WRONG if a window is empty, overlaps the next or ends after
    the day; PRICE_OUT_OF_BAND if producers would at any time get more than consumers pay;
    PROPOSAL_REQUIRED as for a day with one price.
    """
    return _check_windows(call, body)


def settle_grid_day(call: Call, body: SettleGridDay, _: None) -> Verdict:
    """Validate a request to settle a day with prices for the energy from and to the grid.

    Rejections: UNKNOWN_MARKET, also if members sell by contract; those of `settle_timed_day`.
    """
    market = call.rules.markets.get(body.market)
    if market is None or has_supply_contracts(market):
        return Verdict.UNKNOWN_MARKET
    return _check_windows(call, body)


def _check_windows(call: Call, body: SettleDay) -> Verdict:
    if not shares_by_key(call, body.market, body.day):
        return Verdict.UNKNOWN_MARKET
    _, _, shared, grid = get_prices(body)
    for timed in filter(None, (shared, grid.timed if grid else None)):
        limits_s = [*(window.start_s for window in timed.windows[1:]), timed.length_s]
        for window, limit_s in zip(timed.windows, limits_s, strict=True):
            if not window.start_s < window.end_s <= limit_s:
                return Verdict.RANGE_WRONG
    windows = shared.windows if shared else ()
    if any(window.paid_micro_per_kwh > window.price_micro_per_kwh for window in windows):
        return Verdict.PRICE_OUT_OF_BAND
    return settle_day(call, body, None)


def apply_day(claimed: DeferredContext, body: SettleDay, _: None) -> Verdict:
    """Post a day to the period's bills, or only the corrections if it was settled before.

    Rejections: DAY_ENDED, SLOTS_OVERLAP, READINGS_MISSING, RANGE_WRONG if the day does not exist or
    metering points report different numbers of intervals, DAY_UNBALANCED, PRICE_OUT_OF_BAND,
    NOT_DERIVED, PROPOSAL_REQUIRED for prices that the validators have not agreed,
    READINGS_UNCONFIRMED, BILL_ISSUED, OVERFLOW.
    """
    if not is_date(body.day):  # checked only here, because stored receipts say ACCEPTED
        return Verdict.RANGE_WRONG
    draft, market = claimed.draft, claimed.rules.markets[body.market]
    previous = draft.get(day_key(body.market, body.day), CommunityDay)
    if has_day_ended(draft, body.market, body.day):
        return Verdict.DAY_ENDED
    if previous is None and is_day_taken(claimed.rules, draft, body.market, body.day):
        return Verdict.SLOTS_OVERLAP
    energies = read_by_member(draft, "energy", body.market, body.day, DayEnergy)
    readings = {
        point_energy.point: point_energy
        for member_energy in energies.values()
        for point_energy in member_energy.points
    }
    terms = terms_of(draft, get_sharing_key(claimed.rules.genesis, market), market)
    deliveries = _read_deliveries(draft, body) if has_supply_contracts(market) else None
    split = split_day(terms, body.day, readings, stated=bool(body.stated), deliveries=deliveries)
    if isinstance(split, Verdict):
        return split
    if (verdict := _check_split(claimed, body, energies, split, deliveries)) != Verdict.ACCEPTED:
        return verdict
    before = read_by_member(draft, "member-day", body.market, body.day, MemberDay)
    after, at_s = {}, midnight_s(body.day)
    percents = {p.meter: p.percent for p in terms.participations if p.since_s <= at_s < p.until_s}
    contract_lines = price_deliveries(body.market, body.day, deliveries or (), split.delivered_wh)
    for owner in sorted({*energies, *before}):
        member_energy = energies.get(owner)
        points = [
            split.points[point_energy.point]
            for point_energy in (member_energy.points if member_energy is not None else ())
            if point_energy.point in split.points
        ]
        times = before[owner].settled + 1 if owner in before else 1
        version = member_energy.version if member_energy is not None else 0
        if deliveries is None:
            own = [(point.point, split.intervals[point.point]) for point in points]
            lines = price_lines(body, own, _read_individual_prices(draft, owner, body), percents)
        else:
            lines = contract_lines.get(owner, [])
        after[owner] = MemberDay(times, version, lines, points)
    if _has_implausible_price(claimed, body, after):
        return Verdict.PRICE_OUT_OF_BAND
    if deviates_from_agreed(claimed.rules, draft, body, len(split.taken_wh)):
        return Verdict.PROPOSAL_REQUIRED
    settled = CommunityDay(
        split.taken_wh,
        split.given_wh,
        split.shared_wh,
        body.price_micro_per_kwh,
        body.paid_micro_per_kwh,
        body.stated,
        ended=0,
    )
    timed, grid = get_prices(body)[2:]
    timed_key, grid_key = (
        key(body.market, body.day) for key in (timed_prices_key, grid_prices_key)
    )
    stored = previous, draft.get(timed_key, TimedPrices), draft.get(grid_key, GridPrices)
    if (settled, timed, grid) == stored and all(
        owner in before and msgspec.structs.replace(before[owner], settled=day.settled) == day
        for owner, day in after.items()
    ):
        return Verdict.ACCEPTED  # nothing has changed since it was settled
    if (provenance := find_provenance(draft, body.market, body.day)) is None:
        return Verdict.READINGS_UNCONFIRMED
    changes = {owner: diff_lines(before.get(owner), now) for owner, now in after.items()}
    if (verdict := _post_lines(draft, body, changes)) != Verdict.ACCEPTED:
        return verdict
    for owner, day in after.items():
        draft.put(member_day_key(owner, body.market, body.day), day)
    draft.put(day_key(body.market, body.day), settled)
    record_provenance(draft, body.period, provenance)
    note_billed_feed_in(claimed, body.market, body.day, after)
    draft.put_or_delete(timed_key, timed)
    draft.put_or_delete(grid_key, grid)
    return Verdict.ACCEPTED


def _has_implausible_price(
    claimed: DeferredContext, body: SettleDay, days: Mapping[str, MemberDay]
) -> bool:
    """Return whether the office of several validators charges far more than their terms allow."""
    terms = get_terms_on(claimed.draft, body.market, body.day)
    if terms is None or not terms.has_trading or not separates_duties(claimed.rules, claimed.draft):
        return False
    # A market's members keep their suppliers. Only a day from before the market has grid prices.
    if get_prices(body).grid and not claimed.draft.entry(grid_prices_key(body.market, body.day)):
        return True
    price_max = max(RETAIL_FACTOR * terms.retail_micro_per_kwh, PRICE_ALLOWED_MICRO)
    return any(
        line.price_sum_micro_per_kwh > 2 * price_max for day in days.values() for line in day.lines
    )


def _read_deliveries(draft: Draft, body: SettleDay) -> list[Delivery]:
    keys = (key for key in draft.group("supply") if key == supply_key(owner_of(key), body.market))
    contracts = [contract for key in keys for contract in draft.require(key, Supplies).contracts]
    members = draft.group(f"membership/{body.market}")
    memberships = {owner_of(key): draft.require(key, Membership) for key in members}
    return list_deliveries(contracts, memberships, body.day)


def _post_lines(draft: Draft, body: SettleDay, changes: Mapping[str, list[BillLine]]) -> Verdict:
    """Post members' lines to their bills. Rejections: BILL_ISSUED.

    A purchase by contract goes to the buyer's bill from that seller. The sale is only credited,
    because the buyers' bills are the seller's record too.
    """
    bills: dict[str, dict[str, list[BillLine]]] = defaultdict(lambda: defaultdict(list))
    sales: dict[str, dict[str, list[BillLine]]] = defaultdict(lambda: defaultdict(list))
    for owner, lines in changes.items():
        for line in lines:
            seller = parse_contract(line).partition(".")[0]
            name = seller_bill(body.period, seller) if seller else body.period
            (sales if owner == seller else bills)[name][owner].append(line)
    if any(
        is_bill_closed(draft, body.market, owner, name)
        for bill, members in bills.items()
        for owner in members
        for name in {bill, body.period}
    ):
        return Verdict.BILL_ISSUED
    # An overflow is detected only after lines are written, so post to a scratch copy first.
    for into in (draft.fork(), draft):
        for name, members in bills.items():
            postings = SlotPostings(into, SlotTariff(0, 0, 0, body.market, name))
            for owner, lines in members.items():
                postings.enter(owner, 0, lines)
            for owner, lines in sales[name].items():
                postings.book_difference(owner, [], lines)
            postings.close()
    return Verdict.ACCEPTED


def _check_split(
    claimed: DeferredContext,
    body: SettleDay,
    energies: Mapping[str, DayEnergy],
    split: Split,
    deliveries: Sequence[Delivery] | None,
) -> Verdict:
    """Rejections: DAY_UNBALANCED; with several validators, READINGS_MISSING and NOT_DERIVED."""
    version = rules_version(claimed.rules, claimed.draft)
    if version >= BALANCED_DAYS_SINCE and not _is_balanced(claimed.draft, body, energies, split):
        return Verdict.DAY_UNBALANCED
    if version < DERIVED_SPLIT_SINCE or not separates_duties(claimed.rules, claimed.draft):
        return Verdict.ACCEPTED
    names = set(split.points) if deliveries is None else list_points(deliveries)
    billed = [item for energy in energies.values() for item in energy.points if item.point in names]
    # The witness does not see a point without registers, which would count as zero.
    if not all(item.taken_wh or item.given_wh for item in billed):
        return Verdict.READINGS_MISSING
    # The office could otherwise ignore a confirmed allocation, or bill an absent one as zero.
    is_stated = all(item.allocated_wh or item.sold_wh for item in billed)
    return Verdict.NOT_DERIVED if billed and is_stated != bool(body.stated) else Verdict.ACCEPTED


def _is_balanced(
    draft: Draft, body: SettleDay, energies: Mapping[str, DayEnergy], split: Split
) -> bool:
    """Check that each metering point of the split is billed once, to its holder on that day.

    A sharing key then gives members exactly the energy that others delivered. The sums themselves
    are not compared, because a split that the grid operator states is binding even if they differ.
    """
    at_s = midnight_s(body.day)
    holders = [
        (term.meter, owner_of(key))
        for key in draft.group(f"membership/{body.market}")
        for term in draft.require(key, Membership).participations
        if term.since_s <= at_s < term.until_s and term.meter in split.points
    ]
    billed = [
        (readings.point, owner)
        for owner, energy in energies.items()
        for readings in energy.points
        if readings.point in split.points
    ]
    return sorted(billed) == sorted(holders)


def _read_individual_prices(draft: Draft, owner: str, body: SettleDay) -> dict[str, int]:
    """Return the individual prices of a member's metering points that override the day's price."""
    membership, at_s = (
        draft.get(membership_key(owner, body.market), Membership),
        midnight_s(body.day),
    )
    return {
        price.point: price.price_micro_per_kwh
        for price in reversed(membership.prices if membership is not None else ())
        if price.since_s <= at_s < price.until_s
    }
