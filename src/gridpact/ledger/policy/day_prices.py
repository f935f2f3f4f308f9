"""The comparison of a shared day's prices with those that the validators have agreed."""

from collections.abc import Iterator, Sequence
from datetime import date
from itertools import groupby

from gridpact.core.model import FeePayer
from gridpact.core.units import floor_divide
from gridpact.ledger.days.types import (
    CommunityDay,
    GridPrices,
    PriceWindow,
    SettleDay,
    SettleGridDay,
    SettleTimedDay,
    TimedPrices,
    day_key,
    grid_prices_key,
    timed_prices_key,
)
from gridpact.ledger.kernel import Draft
from gridpact.ledger.policy.prices import (
    AGREED_PRICES_SINCE,
    QUARTERS,
    SETTLED_PRICES_SINCE,
    PriceTable,
    TimeOfDayPrices,
    get_agreed_prices,
    get_binding_prices,
)
from gridpact.ledger.rules.interfaces import Rules, rules_version
from gridpact.ledger.rules.seats import separates_duties
from gridpact.ledger.rules.terms import StateReader, get_terms_on, is_real_market
from gridpact.ledger.settlement.network_fees import price_limits

_QUARTER_S = 900
_CLOCK_CHANGES = (4, -4, 2, -2)
"""The quarter hours by which clocks are put forward."""
_Windows = tuple[TimedPrices | None, GridPrices | None]
"""A day's prices by time of day, and its grid prices."""


def are_prices_governed(rules: Rules, state: StateReader, market: str) -> bool:
    """Return whether the common prices of a market's shared days change only by proposal."""
    return (
        rules_version(rules, state) >= AGREED_PRICES_SINCE
        and is_real_market(state, market)
        and separates_duties(rules, state)
        and not rules.mechanism(market).has_supply_contracts(rules.markets[market])
    )


def protects_settled_days(rules: Rules, state: StateReader, market: str) -> bool:
    """Return whether a settled day can get no other common prices than the binding ones."""
    is_in_force = rules_version(rules, state) >= SETTLED_PRICES_SINCE
    return is_in_force and are_prices_governed(rules, state, market)


def list_settled_days(draft: Draft, market: str) -> list[str]:
    """Return the settled days that are not archived, unsorted. This reads all keys of the state."""
    prefix = day_key(market, "")
    return [key.removeprefix(prefix) for key in draft.state.entries if key.startswith(prefix)]


def find_last_settled_day(draft: Draft, market: str) -> str:
    """Return the last settled day that is not archived, or ""."""
    return max(list_settled_days(draft, market), default="")


def lacks_first_prices(rules: Rules, state: StateReader, body: SettleDay) -> bool:
    """Return whether a day cannot be settled before the first prices are recorded."""
    return get_agreed_prices(state) is None and _needs_agreement(rules, state, body)


def deviates_from_agreed(rules: Rules, state: StateReader, body: SettleDay, intervals: int) -> bool:
    """Return whether a day with this number of intervals has other prices than the agreed ones."""
    table = get_agreed_prices(state)
    if table is None or not _needs_agreement(rules, state, body):
        return False
    if _is_protected(rules, state, body) and get_binding_prices(state) is None:
        return True
    pair = body.price_micro_per_kwh, body.paid_micro_per_kwh
    if pair not in (table.common.get_shared(body.day), _get_settled_pair(state, body)):
        return True
    agreed = (_build_windows(table, body.day, clock) for clock in _list_clocks(intervals))
    return _get_windows(body) not in agreed


def _needs_agreement(rules: Rules, state: StateReader, body: SettleDay) -> bool:
    """Return False for the prices that a day has already, or that follow from a market's terms."""
    market, day = body.market, body.day
    if not are_prices_governed(rules, state, market):
        return False
    timed = state.get(timed_prices_key(market, day), TimedPrices)
    grid = state.get(grid_prices_key(market, day), GridPrices)
    allowed = [(_get_settled_pair(state, body), (timed, grid))]
    terms = get_terms_on(state, market, day)
    if terms and terms.has_trading and not _is_protected(rules, state, body):
        middle = floor_divide(sum(price_limits(FeePayer.BUYER, terms.build_tariff(day))), 2)
        allowed.append(((middle, middle), (None, None)))
    return ((body.price_micro_per_kwh, body.paid_micro_per_kwh), _get_windows(body)) not in allowed


def _is_protected(rules: Rules, state: StateReader, body: SettleDay) -> bool:
    is_settled = _get_settled_pair(state, body) is not None
    return is_settled and protects_settled_days(rules, state, body.market)


def _get_settled_pair(state: StateReader, body: SettleDay) -> tuple[int, int] | None:
    settled = state.get(day_key(body.market, body.day), CommunityDay)
    return (settled.price_micro_per_kwh, settled.paid_micro_per_kwh) if settled else None


def _get_windows(body: SettleDay) -> _Windows:
    timed = body.timed if isinstance(body, SettleTimedDay | SettleGridDay) else None
    return timed, body.grid if isinstance(body, SettleGridDay) else None


def _list_clocks(intervals: int) -> Iterator[Sequence[int]]:
    """Yield the local time of each elapsed quarter hour, for every way that a day may have run."""
    yield range(QUARTERS)
    # Replicas may have different time zone data. So the readings, which the witness confirms, tell
    # whether the clocks can have changed on this day, and any hour is accepted for the change.
    if intervals and intervals % 24 == 0:
        return
    for shift in _CLOCK_CHANGES:
        for change in range(max(0, -shift), QUARTERS + 1):
            yield [*range(change), *range(change + shift, QUARTERS)]


def _build_windows(table: PriceTable, day: str, clock: Sequence[int]) -> _Windows:
    active = [item for item in table.time_of_day if _applies_on(item, day)]
    chosen = (next((item for item in active if _includes(item, at)), None) for at in clock)
    windows, grid_windows, end_s = [], [], 0
    for item, quarters in groupby(chosen):
        start_s = end_s
        end_s += _QUARTER_S * len(list(quarters))
        if item is not None:
            windows.append(PriceWindow(item.name, start_s, end_s, *item.prices.get_shared(day)))
            if any(pair := item.prices.get_grid(day)):
                grid_windows.append(PriceWindow(item.name, start_s, end_s, *pair))
    timed, grid_timed = (
        TimedPrices(end_s, own) if own else None for own in (windows, grid_windows)
    )
    pair = table.common.get_grid(day)
    return timed, GridPrices(*pair, grid_timed) if grid_timed or any(pair) else None


def _applies_on(item: TimeOfDayPrices, day: str) -> bool:
    parsed = date.fromisoformat(day)
    return (
        item.prices.shared[0].first_day <= day <= item.last_day
        and parsed.month in item.months
        and parsed.weekday() in item.weekdays
    )


def _includes(item: TimeOfDayPrices, quarter: int) -> bool:
    if item.start < item.end:
        return item.start <= quarter < item.end
    return not item.end <= quarter < item.start
