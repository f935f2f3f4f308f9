"""Results and slots of a day that is shared by a key or by contracts."""

from collections.abc import Iterable
from datetime import date, timedelta
from itertools import pairwise

import numpy as np

from gridpact.community.views.energy.day_source import DaySource
from gridpact.community.views.energy.day_table import (
    EARNED,
    OWN_SOLAR,
    PAID,
    QUALITY,
    DayTable,
    MemberResult,
    Rows,
    create_rows,
    fit_to_bill,
)
from gridpact.community.views.energy.totals import sum_exchanges
from gridpact.community.views.energy.types import SlotQuality
from gridpact.core.model import Verdict
from gridpact.energy.tables import calendar
from gridpact.ledger.days.types import (
    CommunityDay,
    MarkedPoint,
    TimedPrices,
    midnight_s,
    timed_prices_key,
)
from gridpact.ledger.supply.types import Supplies
from gridpact.markets.sharing.days.contracts import list_deliveries
from gridpact.markets.sharing.days.participation import get_sharing_key
from gridpact.markets.sharing.days.split import Registers, split_contracts, split_intervals
from gridpact.markets.sharing.rules import MIDDLE, SharingRules, has_supply_contracts


def read_shared_results(source: DaySource) -> dict[str, MemberResult]:
    """Return each member's metered totals and bill lines of a day, without reallocating energy."""
    results = {}
    for member in source.memberships:
        energy, stored = source.readings.get(member), source.results.get(member)
        points = energy.points if energy else []
        if stored is not None:  # the readings may have changed since they were settled
            metered = [(point.taken_wh, point.given_wh) for point in stored.points]
        else:
            metered = [(sum(point.taken_wh), sum(point.given_wh)) for point in points]
        lines = source.get_billed_lines(member)
        if lines or (metered and (stored is not None or source.has_ended)):
            results[member] = MemberResult(
                sum(import_wh for import_wh, _ in metered),
                sum(export_wh for _, export_wh in metered),
                lines,
                any(point.estimated or point.provisional for point in points),
            )
    return results


def divide_shared_day(source: DaySource, totals: CommunityDay) -> DayTable:
    """Allocate each interval among the members, as the ledger did."""
    count, at_s = len(totals.taken_wh), midnight_s(source.day)
    by_point, amounts_nano = _split(source, totals)
    day_prices = _list_prices(source, totals)
    expected = np.array([totals.taken_wh, totals.given_wh, totals.shared_wh], dtype=np.int64)
    table = DayTable(_list_times(source, count), {})
    is_revised = any(result.settled > 1 for result in source.results.values())
    for member, result in read_shared_results(source).items() if count else ():
        rows = table.members[member] = create_rows(count)
        membership, energy = source.memberships[member], source.readings.get(member)
        own_prices = {
            price.point: price.price_micro_per_kwh
            for price in reversed(membership.prices if membership else [])
            if price.since_s <= at_s < price.until_s
        }
        for point in energy.points if energy else ():
            registers = by_point.get(point.point) or (point.taken_wh, point.given_wh, [], [])
            if any(len(register) not in {0, count} for register in registers):
                continue  # these readings were reported after the day was last settled
            energies = np.array([wh or [0] * count for wh in registers], dtype=np.int64)
            rows[:OWN_SOLAR] += energies
            if amounts_nano is None:
                prices = np.asarray(own_prices.get(point.point, day_prices), dtype=np.int64)
                rows[[PAID, EARNED]] += energies[2:] * prices
            elif point.point in amounts_nano:
                rows[[PAID, EARNED]] += amounts_nano[point.point]
            mark_quality(rows, [point])
        is_revised |= fit_to_bill(rows, sum_exchanges(result.lines), expected)
    if is_revised or not np.array_equal(table.sum_members()[:3], expected):
        table.revised.update(range(count))
    return table


def mark_quality(rows: Rows, points: Iterable[MarkedPoint]) -> None:
    """Mark each slot with the worst quality among the metering points' readings of that slot."""
    for point in points:
        for quality, indices in (
            (SlotQuality.SUBSTITUTE, point.substitute),
            (SlotQuality.PROVISIONAL, point.provisional),
            (SlotQuality.ESTIMATED, point.estimated),
        ):
            for index in indices:
                if index < rows.shape[1]:
                    rows[QUALITY, index] = max(rows[QUALITY, index], quality)


def _split(
    source: DaySource, totals: CommunityDay
) -> tuple[dict[str, Registers], dict[str, Rows] | None]:
    """Return each metering point's allocated energy by interval; empty if readings are missing.

    The second result has the amounts that each point pays and earns by contract in each interval.
    It is None in a market without contracts.
    """
    memberships = {member: terms for member, terms in source.memberships.items() if terms}
    rules = SharingRules(
        get_sharing_key(source.view.genesis, source.market),
        MIDDLE,
        [term for terms in memberships.values() for term in terms.participations],
        [share for terms in memberships.values() for share in terms.shares],
    )
    day, stated = source.day, bool(totals.stated)
    readings = {point.point: point for own in source.readings.values() for point in own.points}
    if not has_supply_contracts(source.market):
        by_point = split_intervals(rules, day, readings, stated=stated)
        return {} if isinstance(by_point, Verdict) else by_point, None
    stored = source.view.scan("supply/", Supplies).values()
    contracts = (contract for supplies in stored for contract in supplies.contracts)
    deliveries = list_deliveries(contracts, memberships, day)
    by_point, energies = split_contracts(rules, day, readings, deliveries, stated=stated)
    if isinstance(by_point, Verdict):
        return {}, {}
    amounts_nano: dict[str, Rows] = {}
    for (contract, _, _), energy_wh in zip(deliveries, energies, strict=True):
        amount_nano = np.array(energy_wh, dtype=np.int64) * contract.get_price(day)
        for side, point in enumerate((contract.point, contract.terms.plant)):
            rows = amounts_nano.setdefault(point, np.zeros((2, len(energy_wh)), dtype=np.int64))
            rows[side] += amount_nano
    return by_point, amounts_nano


def _list_times(source: DaySource, count: int) -> list[tuple[int, int]]:
    """Divide the local day evenly; it has 23 or 25 hours when the clocks change."""
    day = date.fromisoformat(source.day)
    start_s = calendar.midnight_s(day, source.zone)
    length_s = calendar.midnight_s(day + timedelta(days=1), source.zone) - start_s
    return list(pairwise(start_s + length_s * n // max(count, 1) for n in range(count + 1)))


def _list_prices(source: DaySource, totals: CommunityDay) -> Rows:
    """Return the buyers' and the sellers' price in each interval."""
    count = len(totals.taken_wh)
    prices = np.empty((2, count), dtype=np.int64)
    prices[:] = [[totals.price_micro_per_kwh], [totals.paid_micro_per_kwh]]
    if timed := source.view.get(timed_prices_key(source.market.market, source.day), TimedPrices):
        scaled_starts = np.arange(count) * timed.length_s
        for window in timed.windows:
            within = (window.start_s * count <= scaled_starts) & (
                scaled_starts < window.end_s * count
            )
            prices[:, within] = [[window.price_micro_per_kwh], [window.paid_micro_per_kwh]]
    return prices
