"""The bids of a window as arrays, with input validation and the bounds of every column.

Shapes are (microgrids, periods), with a leading axis for columns or equation rows where needed.
Prices are in pico per Wh (1000 times micro per kWh), so that price x Wh is pico. Validation bounds
all numbers so that no later 64-bit sum overflows.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from operator import gt
from typing import TYPE_CHECKING

import msgspec
import numpy as np

from gridpact.core.codec import Wire
from gridpact.core.errors import InputError, Problem
from gridpact.core.model.microgrids import (
    MICROGRIDS_MAX,
    PERIODS_MAX,
    Column,
    MicrogridBid,
    MicrogridTerms,
    Storage,
)
from gridpact.core.units import PICO_PER_NANO, UWH_PER_WH
from gridpact.markets.microgrid.demand_steps import lower_steps, step_problems

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray

TERM_MAX = 2**59
"""Largest allowed cost term (price x energy) in pico; about 576,000 currency units."""
DUAL_TERM_MAX = 2**61
"""Largest dual x energy in pico, four times the limit for prices.

A price plus two duals, times an energy, stays below 2^63.
"""
DUAL_MAX = 2**41
"""Largest dual value in pico per Wh; 10^6 times the sum of two duals stays below 2^63."""
SERIES = ("load_wh", "green_demand_wh", "renewable_wh")
"""Fields of a bid with one number for each period."""


@dataclass(frozen=True, slots=True, eq=False)
class Window:
    """Terms and bids of M microgrids and T periods as arrays; create it with `window_of`."""

    load_wh: IntArray
    """Load of each microgrid and period, shape (M, T)."""
    green_demand_wh: IntArray
    renewable_wh: IntArray
    retail_pico: IntArray
    """Retail price in pico per Wh, shape (T,)."""
    feed_in_pico: IntArray
    shortage_pico: IntArray
    """Shortage cost of the first step of green demand in pico per Wh, shape (M, 1)."""
    step_wh: IntArray
    """Energy of the lower steps of green demand, shape (steps, M, T); empty if no bid has any."""
    step_pico: IntArray
    """Shortage costs of the lower steps, shape (steps, M, 1); 0 for a step that a bid lacks."""
    turbine_linear_pico: IntArray
    turbine_quadratic_pico: IntArray
    """Quadratic cost coefficient of each turbine in pico per Wh^2, shape (M, 1)."""
    efficiency_ppm: IntArray
    """Micro-Wh of storage content gained per Wh charged, shape (M, 1)."""
    content_start_uwh: IntArray
    """Initial content of each storage, shape (M,)."""
    lower: IntArray
    """Lower bound of each variable, shape (columns, M, T); 0 except for CONTENT."""
    upper: IntArray
    fee_pico: int
    end_pico: int
    energy_max_wh: int
    """Largest upper bound of any column, including the storage content, in Wh."""

    @property
    def microgrids(self) -> int:
        """Number of microgrids, M."""
        return int(self.load_wh.shape[0])

    @property
    def periods(self) -> int:
        """Number of periods, T."""
        return int(self.load_wh.shape[1])


def check(terms: MicrogridTerms, bids: Sequence[MicrogridBid]) -> list[Problem]:
    """Return all problems of a window; the list is empty if it can be cleared.

    Every window that passes has an exactly feasible plan without trade.
    """
    # The final slack is an integer number of Wh, so it needs headroom below the capacity.
    problems = check_consistency(terms, bids, room_uwh=UWH_PER_WH - 1)
    if not problems:
        _check_magnitude(terms, bids, problems)
    return problems


def check_consistency(
    terms: MicrogridTerms, bids: Sequence[MicrogridBid], room_uwh: int = 0
) -> list[Problem]:
    """Return range errors and inconsistencies, without checking for 64-bit overflow.

    Args:
        terms: the window's prices.
        bids: the microgrids' bids.
        room_uwh: headroom that a storage needs above its required final content.
    """
    problems: list[Problem] = []
    if not 1 <= len(bids) <= MICROGRIDS_MAX:
        fact = f"{len(bids)} bids; allowed: 1..{MICROGRIDS_MAX}"
        problems.append(Problem("bids", f"{fact}; split the market"))
    _check_ranges("terms", terms, problems)
    for number, bid in enumerate(bids):
        _check_ranges(f"bids[{number}]", bid, problems)
    if problems:
        return problems
    periods = len(terms.retail_micro_per_kwh)
    if not 1 <= periods <= PERIODS_MAX:
        fact = f"{periods} periods; allowed: 1..{PERIODS_MAX}"
        problems.append(Problem("terms.retail_micro_per_kwh", f"{fact}; change the window"))
    _check_lengths("terms", terms, ("feed_in_micro_per_kwh",), periods, problems)
    for number, bid in enumerate(bids):
        where, before = f"bids[{number}]", len(problems)
        _check_lengths(where, bid, SERIES, periods, problems)
        if len(problems) == before:
            _check_demand(where, bid, problems)
            problems += step_problems(where, bid)
            _check_storage(f"{where}.storage", bid.storage, room_uwh, problems)
    return problems


def _check_ranges(where: str, value: Wire, problems: list[Problem]) -> None:
    """Check each field's type and range against the wire format."""
    try:
        msgspec.convert(msgspec.to_builtins(value), type(value), strict=True)
    except (msgspec.ValidationError, TypeError) as error:
        problems.append(Problem(where, f"{error}; give whole numbers in the unit of the field"))


def _check_lengths(
    where: str, value: Wire, series: Sequence[str], periods: int, problems: list[Problem]
) -> None:
    for name in series:
        count = len(getattr(value, name))
        if count != periods:
            fact = f"has {count} periods, but the window has {periods}"
            problems.append(Problem(f"{where}.{name}", f"{fact}; give one number per period"))


def _check_demand(where: str, bid: MicrogridBid, problems: list[Problem]) -> None:
    if not any(map(gt, bid.green_demand_wh, bid.load_wh, strict=False)):
        return
    for period, (demand, load) in enumerate(zip(bid.green_demand_wh, bid.load_wh, strict=True)):
        if demand > load:
            fact = f"{demand} Wh is above the load of {load} Wh; lower it to the load"
            problems.append(Problem(f"{where}.green_demand_wh[{period}]", fact))


def _check_storage(where: str, store: Storage, room_uwh: int, problems: list[Problem]) -> None:
    low, high = store.content_min_uwh, store.content_max_uwh
    start, end = store.content_start_uwh, store.content_end_uwh
    if low > high:
        fact = f"{low} is above content_max_uwh {high}; swap or widen them"
        problems.append(Problem(f"{where}.content_min_uwh", fact))
    elif not low <= start <= high:
        fact = f"{start} is outside the storage's limits, {low}..{high}; correct it or the limits"
        problems.append(Problem(f"{where}.content_start_uwh", fact))
    elif end > low and high - end < room_uwh:
        max_end = max(low, high - room_uwh)
        fact = f"{end} leaves less than {room_uwh} uWh below content_max_uwh {high}"
        problems.append(Problem(f"{where}.content_end_uwh", f"{fact}; lower it to {max_end}"))


def _check_magnitude(
    terms: MicrogridTerms, bids: Sequence[MicrogridBid], problems: list[Problem]
) -> None:
    """Check that the highest price times the largest energy cannot overflow 64-bit sums."""
    energy = max(map(_max_energy_wh, bids))
    price = PICO_PER_NANO * max(
        *map(abs, terms.retail_micro_per_kwh),
        *map(abs, terms.feed_in_micro_per_kwh),
        terms.fee_per_side_micro_per_kwh,
        terms.end_micro_per_kwh,
        *(bid.shortage_micro_per_kwh for bid in bids),
    )
    price = max(price, *map(_turbine_pico, bids))
    if price * energy > TERM_MAX:
        fact = f"maximum price {price} pico/Wh times maximum energy {energy} Wh is {price * energy}"
        remedy = f"allowed: 0..{TERM_MAX}; use a larger currency unit, or split a microgrid"
        problems.append(Problem("bids", f"{fact}; {remedy}"))


def _max_energy_wh(bid: MicrogridBid) -> int:
    """Return an upper bound in Wh on every column of a bid; at least 1."""
    store = bid.storage
    peak_wh = max(*bid.load_wh, *bid.renewable_wh)
    return max(1, peak_wh + store.energy_max_wh, -(-store.content_max_uwh // UWH_PER_WH))


def _turbine_pico(bid: MicrogridBid) -> int:
    """Return an upper bound on the turbine's mean and marginal cost per Wh."""
    max_wh = min(bid.turbine.energy_max_wh, max(bid.load_wh))
    slope = 2 * bid.turbine.quadratic_pico_per_wh2 * max_wh
    return PICO_PER_NANO * bid.turbine.linear_micro_per_kwh + slope


def window_of(terms: MicrogridTerms, bids: Sequence[MicrogridBid]) -> Window:
    """Return terms and bids as arrays with the limits of all columns.

    Raises:
        InputError: everything that `check` finds.
    """
    if problems := check(terms, bids):
        raise InputError(problems)
    return unbounded_window(terms, bids)


def unbounded_window(terms: MicrogridTerms, bids: Sequence[MicrogridBid]) -> Window:
    """Return the arrays without the overflow check, for use by floating-point solvers."""
    load = _array([bid.load_wh for bid in bids])
    demand = _array([bid.green_demand_wh for bid in bids])
    renewable = _array([bid.renewable_wh for bid in bids])
    lower, upper = _limits(bids, load, demand, renewable)
    stores = [bid.storage for bid in bids]
    step_wh, step_pico = _steps(bids, len(terms.retail_micro_per_kwh))
    return Window(
        load_wh=load,
        green_demand_wh=demand,
        renewable_wh=renewable,
        retail_pico=_array(terms.retail_micro_per_kwh) * PICO_PER_NANO,
        feed_in_pico=_array(terms.feed_in_micro_per_kwh) * PICO_PER_NANO,
        shortage_pico=_array([[bid.shortage_micro_per_kwh] for bid in bids]) * PICO_PER_NANO,
        step_wh=step_wh,
        step_pico=step_pico,
        turbine_linear_pico=_array([[bid.turbine.linear_micro_per_kwh] for bid in bids])
        * PICO_PER_NANO,
        turbine_quadratic_pico=_array([[bid.turbine.quadratic_pico_per_wh2] for bid in bids]),
        efficiency_ppm=_array([[s.charge_permille * s.discharge_permille] for s in stores]),
        content_start_uwh=_array([store.content_start_uwh for store in stores]),
        lower=lower,
        upper=upper,
        fee_pico=terms.fee_per_side_micro_per_kwh * PICO_PER_NANO,
        end_pico=terms.end_micro_per_kwh * PICO_PER_NANO,
        energy_max_wh=max(map(_max_energy_wh, bids)),
    )


def _steps(bids: Sequence[MicrogridBid], periods: int) -> tuple[IntArray, IntArray]:
    """Return the energies and shortage costs of the lower steps of all bids, as arrays."""
    steps = [lower_steps(bid) for bid in bids]
    max_steps = max(map(len, steps))
    step_wh = np.zeros((max_steps, len(bids), periods), np.int64)
    step_pico = np.zeros((max_steps, len(bids), 1), np.int64)
    for number, listed in enumerate(steps):
        for index, step in enumerate(listed):
            step_wh[index, number] = step.energy_wh
            step_pico[index, number] = step.shortage_micro_per_kwh * PICO_PER_NANO
    return step_wh, step_pico


def _limits(
    bids: Sequence[MicrogridBid], load: IntArray, demand: IntArray, renewable: IntArray
) -> tuple[IntArray, IntArray]:
    """Return the lower and upper bounds of every column; all are finite and depend on one bid.

    Grid purchases and turbine output are at most the load. Green use is at most the two demands,
    and curtailment at most the generation. Sales and exports are at most generation plus discharge,
    and purchases at most load plus charge. MISSING is at most the possible final deficit, in whole
    Wh.
    """
    stores = [bid.storage for bid in bids]
    lower = np.zeros((len(Column), *load.shape), np.int64)
    upper = np.zeros((len(Column), *load.shape), np.int64)
    storage_max = _array([[store.energy_max_wh] for store in stores])
    upper[Column.BUY] = load
    upper[Column.TURBINE] = np.minimum(load, [[bid.turbine.energy_max_wh] for bid in bids])
    upper[Column.CHARGE] = upper[Column.DISCHARGE] = storage_max
    upper[Column.EXPORT] = upper[Column.SELL] = renewable + storage_max
    upper[Column.CURTAIL] = renewable
    upper[Column.GREEN_DEMANDED] = demand
    upper[Column.GREEN_OTHER] = load - demand
    upper[Column.PURCHASE] = load + storage_max
    upper[Column.CONTENT] = _array([[store.content_max_uwh] for store in stores])
    lower[Column.CONTENT] = _array([[store.content_min_uwh] for store in stores])
    for number, store in enumerate(stores):
        lacking = max(0, store.content_end_uwh - store.content_min_uwh)
        upper[Column.MISSING, number, -1] = -(-lacking // UWH_PER_WH)
        lower[Column.CONTENT, number, -1] = max(store.content_min_uwh, store.content_end_uwh)
    return lower, upper


def _array(values: Sequence[object]) -> IntArray:
    return np.array(values, np.int64)


def without_trade(window: Window) -> Window:
    """Return the window with the limits on sales and purchases set to zero."""
    upper = window.upper.copy()
    upper[[Column.SELL, Column.PURCHASE]] = 0
    fields = {name: getattr(window, name) for name in Window.__slots__}
    return Window(**{**fields, "upper": upper})
