"""Results and slots of a day on which a market traded, whether real or simulated."""

from collections.abc import Iterable, Mapping, Sequence

import numpy as np

from gridpact.community.billing.bill_items import get_energy_wh
from gridpact.community.views.energy.day_source import DaySource
from gridpact.community.views.energy.day_table import (
    BOUGHT,
    EARNED,
    EXPORT,
    IMPORT,
    OWN_SOLAR,
    PAID,
    QUALITY,
    ROWS,
    SOLD,
    TRADED,
    DayTable,
    MemberResult,
    Rows,
    create_rows,
    fit_to_bill,
)
from gridpact.community.views.energy.device_days import (
    build_prices,
    divide_device_readings,
    is_unsettled,
)
from gridpact.community.views.energy.shared_days import mark_quality
from gridpact.community.views.energy.totals import sum_exchanges
from gridpact.community.views.energy.types import SlotQuality
from gridpact.core.model import (
    Bill,
    BillLine,
    CarbonLine,
    CreditNote,
    LineKind,
    SharedEnergy,
)
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.billing.line_details import list_slot_details
from gridpact.ledger.billing.lines import (
    add_refund,
    sum_energy_lines,
    sum_goods_lines,
    sum_other_lines,
)
from gridpact.ledger.days.corrections import SlotShare, divide_day
from gridpact.ledger.days.goods import GOODS_DAY, GoodsDay
from gridpact.ledger.days.intervals import DayReadings, locate_slot, slot_wh
from gridpact.ledger.days.overrides import override_key
from gridpact.ledger.days.own_tariffs import allocated_key
from gridpact.ledger.days.penalties import reassess_penalties
from gridpact.ledger.days.trading import DayPrices, day_prices_key
from gridpact.ledger.days.types import CommunityDay, midnight_s
from gridpact.ledger.kernel import Draft, Entry
from gridpact.ledger.kernel.memory_state import PlainState
from gridpact.ledger.rules.calendar import calendar_key, end_of_slot_s
from gridpact.ledger.rules.keys import shared_key, slot_carbon_key, slot_key
from gridpact.ledger.rules.own_prices import own_price_day_key
from gridpact.ledger.rules.terms import get_terms_on

Results = dict[str, MemberResult]
_ENERGY_ROWS = {
    LineKind.PURCHASE: (IMPORT, BOUGHT),
    LineKind.SALE: (EXPORT, SOLD),
    LineKind.GRID_IMPORT: (IMPORT,),
    LineKind.GRID_EXPORT: (EXPORT,),
}


def divide_traded_day(source: DaySource) -> tuple[DayTable, Results]:
    """Return the settled slots of a day, and each member's result so far."""
    view, market = source.view, source.market
    times = [(start_s, end_of_slot_s(view, market, start_s)) for start_s in source.slot_starts]
    table = DayTable(times, {})
    if is_unsettled(source):
        lines = _divide_device_day(source, table)
    elif prices := view.get(day_prices_key(market.market, source.day), DayPrices):
        lines = _divide_records(source, prices, table)
    else:
        lines = _divide_daily_bills(source, table)
    if source.totals is not None:
        lines = {member: source.get_billed_lines(member) for member in source.memberships}
        _fit_to_period_bills(source, source.totals, table, lines)
    else:
        # Certificates and allowances belong to no slot, and reach a bill only with the whole day.
        for member, goods in source.read_by_member(GOODS_DAY, GoodsDay).items():
            own = sum_goods_lines(market.market, source.day, goods)
            lines[member] = [*lines.get(member, ()), *own]
    _add_own_solar(source, table)
    _find_incomplete_slots(source, table)
    results = {}
    for member, rows in table.members.items():
        import_wh, export_wh = rows[:BOUGHT].sum(axis=1).tolist()
        if stored := source.results.get(member):
            import_wh = sum(point.taken_wh for point in stored.points)
            export_wh = sum(point.given_wh for point in stored.points)
        is_estimated = bool((rows[QUALITY] >= SlotQuality.PROVISIONAL).any())
        results[member] = MemberResult(import_wh, export_wh, lines[member], is_estimated)
    return table, results


def _divide_records(
    source: DaySource, prices: DayPrices, table: DayTable
) -> dict[str, Sequence[BillLine]]:
    """Settle a real market's open day in memory by the latest readings, as billing would now."""
    draft, name = _load_day(source), source.market.market
    readings = DayReadings.read(draft, name, prices)
    divided = divide_day(draft, source.market, readings)
    penalties = reassess_penalties(draft, name, readings, divided)
    bills, notes = source.read_daily("bill", Bill), source.read_daily("credit", CreditNote)
    index_of = {start_s: index for index, start_s in enumerate(source.slot_starts)}
    lines: dict[str, Sequence[BillLine]] = {}
    for member, shares in divided.corrected.items():
        if not readings.takes_part(member):
            continue
        table.members[member] = np.array([*map(_to_column, shares)], dtype=np.int64).T.copy()
        settled, daily = divided.settled[member], [bills[member]] if member in bills else []
        table.revised.update(n for n, share in enumerate(shares) if share != settled[n])
        if member in notes:
            daily.append(notes[member].change)
            credited = source.read_lines("credit", member, BillLine)
            table.revised.update(index_of[start_s] for start_s in _list_revised(credited))
        own = [
            *_sum_shares(source, member, prices, shares),
            *sum_other_lines(name, source.day, daily, sum_energy_lines(name, prices, settled)),
        ]
        lines[member] = add_refund(name, source.day, own, penalties.get(member))
    return lines


def _divide_device_day(source: DaySource, table: DayTable) -> dict[str, Sequence[BillLine]]:
    """Settle the demo's running day in memory by its devices' readings."""
    name, prices = source.market.market, build_prices(source, table.times)
    readings = DayReadings.read(_load_day(source), name, prices)
    lines: dict[str, Sequence[BillLine]] = {}
    for member, shares in divide_device_readings(source, readings, table.times).items():
        table.members[member] = np.array([*map(_to_column, shares)], dtype=np.int64).T.copy()
        lines[member] = _sum_shares(source, member, prices, shares)
    return lines


def _sum_shares(
    source: DaySource, member: str, prices: DayPrices, shares: Sequence[SlotShare]
) -> list[BillLine]:
    """Return a member's lines as billing writes them, with the prices for its saving."""
    name = source.market.market
    details = list_slot_details(source.view, name, member, source.day, source.slot_starts, shares)
    return sum_energy_lines(name, prices, shares, details, splits_transfers=True)


def _load_day(source: DaySource) -> Draft:
    """Return a scratch ledger state with only the entries needed to settle the day's slots."""
    name, keys = source.market.market, []
    for member in source.memberships:
        keys.append(f"membership/{member}/{name}")
        kinds = "traded-day", "paired-day", "energy", "marks", "grid-limits", "fulfilment"
        keys.append(own_price_day_key(member, name, source.day))
        keys.append(override_key(member, name, source.day))
        keys += (f"{kind}/{member}/{name}/{source.day}" for kind in kinds)
    keys += [calendar_key(name), *(slot_key(name, start_s) for start_s in source.slot_starts)]
    keys.append(allocated_key(name, source.day))
    state = PlainState(LEAVES.values())
    for key in keys:
        if (value := source.view.value(key)) is not None:
            state.put(key, Entry(value, b"", -1, b""))
    return state.draft(0)


def _to_column(share: SlotShare) -> tuple[int, ...]:
    _, energy, bought, sold = share
    return (
        *(energy.import_wh, energy.export_wh, bought.total_wh, sold.total_wh, 0),
        -bought.traded_nano - bought.shared_nano,
        sold.traded_nano + sold.shared_nano,
        SlotQuality.ESTIMATED if energy.estimated else SlotQuality.MEASURED,
        *(bought.traded_wh, sold.traded_wh, -bought.traded_nano, sold.traded_nano),
    )


def _divide_daily_bills(source: DaySource, table: DayTable) -> dict[str, Sequence[BillLine]]:
    """Read the slots from the lines of the daily bills and their credit notes."""
    index_of = {start_s: index for index, start_s in enumerate(source.slot_starts)}
    lines: dict[str, Sequence[BillLine]] = {}
    for member in source.memberships:
        credited = source.read_lines("credit", member, BillLine)
        own = [*source.read_lines("bill", member, BillLine), *credited]
        if _takes_part(source, member, default=bool(own)):
            lines[member], table.members[member] = own, _sum_lines(own, index_of)
            table.revised.update(index_of.get(start_s, 0) for start_s in _list_revised(credited))
    return lines


def _list_revised(credited: Iterable[BillLine]) -> set[int]:
    """Return the starts of a credit note's slots, except for penalties, which change no energy."""
    penalties = LineKind.DAMAGES, LineKind.FINE, LineKind.FINE_SHARE
    return {line.slot_start_s for line in credited if line.kind not in penalties}


def _takes_part(source: DaySource, member: str, *, default: bool) -> bool:
    if (membership := source.memberships[member]) is None:
        return default
    at_s = midnight_s(source.day)
    return any(term.since_s <= at_s < term.until_s for term in membership.participations)


def _sum_lines(lines: Iterable[BillLine], index_of: Mapping[int, int]) -> Rows:
    values = [[0] * len(index_of) for _ in range(ROWS)]
    for line in lines:
        if (index := index_of.get(line.slot_start_s)) is None:
            continue
        for row in _ENERGY_ROWS.get(line.kind, ()):
            values[row][index] += get_energy_wh(line)
        exchanges = sum_exchanges([line])
        _, _, paid_nano, earned_nano = exchanges
        values[PAID][index] += paid_nano
        values[EARNED][index] += earned_nano
        if not line.reference.endswith(".shared"):
            for traded, amount in zip(values[TRADED], exchanges, strict=True):
                traded[index] += amount
    return np.array(values, dtype=np.int64)


def _fit_to_period_bills(
    source: DaySource,
    totals: CommunityDay,
    table: DayTable,
    lines: Mapping[str, Sequence[BillLine]],
) -> None:
    """Apply the corrections that the office has billed and that the daily bills lack."""
    expected = np.array([totals.taken_wh, totals.given_wh, totals.shared_wh], dtype=np.int64)
    if source.has_ended:
        changed = (table.sum_members()[:BOUGHT] != expected[:BOUGHT]).any(axis=0)
        _apply_reported_readings(source, table, np.flatnonzero(changed).tolist())
    for member, own in lines.items():
        if own:
            table.members.setdefault(member, create_rows(len(table.times)))
        rows = table.members.get(member)
        if rows is not None and fit_to_bill(rows, sum_exchanges(own), expected):
            table.revised.update(range(len(table.times)))


def _apply_reported_readings(source: DaySource, table: DayTable, changed: Sequence[int]) -> None:
    """Replace the readings of the corrected slots by the metering operator's last report."""
    terms = get_terms_on(source.view, source.market.market, source.day)
    is_first = terms is not None and terms.first_day == source.day
    day = range(table.times[0][0], table.times[-1][1])
    for member, energy in source.readings.items():
        rows = table.members.setdefault(member, create_rows(len(table.times)))
        for index in changed:
            slot = range(*table.times[index])
            rows[:BOUGHT, index] = 0
            for point in energy.points:
                for row, register in ((IMPORT, point.taken_wh), (EXPORT, point.given_wh)):
                    place = locate_slot(len(register), day, slot, is_first=is_first)
                    rows[row, index] += slot_wh(register, *place)
        count = len(table.times)
        mark_quality(rows, (p for p in energy.points if len(p.taken_wh or p.given_wh) == count))


def _add_own_solar(source: DaySource, table: DayTable) -> None:
    """Add the consumption behind the meter, which only a simulation's carbon lines contain."""
    view, name = source.view, source.market.market
    if get_terms_on(view, name, source.day) or not view.value(
        slot_carbon_key(name, source.slot_starts[0])
    ):
        return
    index_of = {start_s: index for index, start_s in enumerate(source.slot_starts)}
    for member, rows in table.members.items():
        for line in source.read_lines("carbon", member, CarbonLine):
            if (index := index_of.get(line.slot_start_s)) is not None:
                part = line.physical
                rows[OWN_SOLAR, index] = min(part.load_wh, part.generated_wh + part.discharged_wh)


def _find_incomplete_slots(source: DaySource, table: DayTable) -> None:
    """Mark the slots whose sums differ from the ledger's, as they do after an erasure."""
    sums = table.sum_members()[:SOLD].T.tolist()
    for index, start_s in enumerate(source.slot_starts):
        shared = source.view.get(shared_key(source.market.market, start_s), SharedEnergy)
        if shared and sums[index] != [shared.need_wh, shared.surplus_wh, shared.shared_wh]:
            table.revised.add(index)
