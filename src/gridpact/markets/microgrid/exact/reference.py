"""Scalar reference implementation of the certificate check, in Python integers.

It is slow but simple. It was written from the equations, independently of `plan` and `bound`, so
that tests expose errors in those modules.
"""

from collections.abc import Sequence
from fractions import Fraction

from gridpact.core.model.microgrids import (
    Certificate,
    Column,
    MicrogridBid,
    MicrogridTerms,
    Row,
    SteppedBid,
)
from gridpact.markets.microgrid.exact.array_codec import unpack

Table = Sequence[Sequence[Sequence[int]]]
"""Integers indexed by variable or equation, then by microgrid, then by period."""

UWH = 10**6
"""Micro-Wh in a Wh."""


def limits_plain(bid: MicrogridBid, period: int, *, trade: bool) -> dict[Column, tuple[int, int]]:
    """Return the lower and upper bound of every column of one microgrid in one period."""
    load, demand = bid.load_wh[period], bid.green_demand_wh[period]
    renewable, store = bid.renewable_wh[period], bid.storage
    last = period == len(bid.load_wh) - 1
    missing = -(-(store.content_end_uwh - store.content_min_uwh) // UWH)
    floor = max(store.content_min_uwh, store.content_end_uwh) if last else store.content_min_uwh
    return {
        Column.BUY: (0, load),
        Column.TURBINE: (0, min(bid.turbine.energy_max_wh, load)),
        Column.CHARGE: (0, store.energy_max_wh),
        Column.DISCHARGE: (0, store.energy_max_wh),
        Column.EXPORT: (0, renewable + store.energy_max_wh),
        Column.CURTAIL: (0, renewable),
        Column.GREEN_DEMANDED: (0, demand),
        Column.GREEN_OTHER: (0, load - demand),
        Column.CONTENT: (floor, store.content_max_uwh),
        Column.SELL: (0, renewable + store.energy_max_wh if trade else 0),
        Column.PURCHASE: (0, load + store.energy_max_wh if trade else 0),
        Column.MISSING: (0, max(0, missing) if last else 0),
    }


def feasible_plain(bids: Sequence[MicrogridBid], plan: Table, *, trade: bool) -> bool:
    """Return whether a plan satisfies every bound and every equation."""
    for number, bid in enumerate(bids):
        before = bid.storage.content_start_uwh
        efficiency = bid.storage.charge_permille * bid.storage.discharge_permille
        for period, load in enumerate(bid.load_wh):
            at = {column: plan[column][number][period] for column in Column}
            limits = limits_plain(bid, period, trade=trade)
            if any(not low <= at[column] <= high for column, (low, high) in limits.items()):
                return False
            green = at[Column.GREEN_DEMANDED] + at[Column.GREEN_OTHER]
            out = at[Column.EXPORT] + at[Column.CURTAIL] + at[Column.SELL] + at[Column.CHARGE]
            into = bid.renewable_wh[period] + at[Column.DISCHARGE] + at[Column.PURCHASE]
            content = before + efficiency * at[Column.CHARGE]
            content += UWH * (at[Column.MISSING] - at[Column.DISCHARGE])
            if green + out != into or green + at[Column.TURBINE] + at[Column.BUY] != load:
                return False
            if content != at[Column.CONTENT]:
                return False
            before = content
    sold = [sum(column) for column in zip(*plan[Column.SELL], strict=True)]
    return sold == [sum(column) for column in zip(*plan[Column.PURCHASE], strict=True)]


def steps_plain(bid: MicrogridBid, period: int) -> list[tuple[int, int]]:
    """Return all steps of a period's green demand as (Wh, shortage cost in pico per Wh)."""
    lower = bid.lower_steps if isinstance(bid, SteppedBid) else []
    rest = [(step.energy_wh[period], 1000 * step.shortage_micro_per_kwh) for step in lower]
    first = bid.green_demand_wh[period] - sum(energy for energy, _ in rest)
    return [(first, 1000 * bid.shortage_micro_per_kwh), *rest]


def cost_parts_plain(
    terms: MicrogridTerms, bid: MicrogridBid, plan: Table, number: int, period: int
) -> list[int]:
    """Return the parts of a microgrid's cost in a period, in pico."""
    at = {column: plan[column][number][period] for column in Column}
    fee = terms.fee_per_side_micro_per_kwh
    turbine, quadratic = at[Column.TURBINE], bid.turbine.quadratic_pico_per_wh2
    served, loss = at[Column.GREEN_DEMANDED], 0
    for energy, pico in steps_plain(bid, period):
        loss += pico * max(0, energy - served)
        served = max(0, served - energy)
    return [
        loss,
        1000 * bid.turbine.linear_micro_per_kwh * turbine + quadratic * turbine**2,
        1000 * terms.retail_micro_per_kwh[period] * at[Column.BUY],
        -1000 * terms.feed_in_micro_per_kwh[period] * at[Column.EXPORT],
        1000 * fee * at[Column.SELL],
        1000 * fee * at[Column.PURCHASE],
        1000 * terms.end_micro_per_kwh * at[Column.MISSING],
    ]


def bound_plain(
    terms: MicrogridTerms,
    bid: MicrogridBid,
    duals: Sequence[Sequence[int]],
    balance: Sequence[int],
    *,
    trade: bool,
) -> int:
    """Return a microgrid's part of the lower bound g(y) in pico; `duals` are by row and period."""
    total = duals[Row.STORED][0] * bid.storage.content_start_uwh // UWH
    for period, load in enumerate(bid.load_wh):
        total += bid.renewable_wh[period] * duals[Row.GREEN][period]
        total += load * duals[Row.POWER][period]
        used = duals[Row.GREEN][period] + duals[Row.POWER][period]
        for energy, pico in steps_plain(bid, period):
            total += pico * energy + min(0, -pico - used) * energy
        limits = limits_plain(bid, period, trade=trade)
        for column, slope in _slopes(terms, bid, duals, balance, period).items():
            low, high = limits[column]
            if column == Column.TURBINE:
                total += _parabola_minimum(bid.turbine.quadratic_pico_per_wh2, slope, high)
            else:
                total += min(slope * low, slope * high) // UWH
    return total


def _slopes(
    terms: MicrogridTerms,
    bid: MicrogridBid,
    duals: Sequence[Sequence[int]],
    balance: Sequence[int],
    period: int,
) -> dict[Column, int]:
    """Return the reduced cost c - A'y of each variable, in 10^-6 pico per unit of the variable.

    That of TURBINE is in pico. GREEN_DEMANDED is omitted, because it has one reduced cost per step.
    """
    green, power, stored = (duals[row][period] for row in Row)
    later = duals[Row.STORED][period + 1] if period + 1 < len(bid.load_wh) else 0
    efficiency = bid.storage.charge_permille * bid.storage.discharge_permille
    fee = 1000 * terms.fee_per_side_micro_per_kwh
    whole = {
        Column.BUY: 1000 * terms.retail_micro_per_kwh[period] - power,
        Column.DISCHARGE: green - stored,
        Column.EXPORT: -1000 * terms.feed_in_micro_per_kwh[period] - green,
        Column.CURTAIL: -green,
        Column.GREEN_OTHER: -green - power,
        Column.SELL: fee - green - balance[period],
        Column.PURCHASE: fee + green + balance[period],
        Column.MISSING: 1000 * terms.end_micro_per_kwh + stored,
    }
    slopes = {column: UWH * slope for column, slope in whole.items()}
    slopes[Column.TURBINE] = 1000 * bid.turbine.linear_micro_per_kwh - power
    slopes[Column.CHARGE] = efficiency * stored - UWH * green
    slopes[Column.CONTENT] = later - stored
    return slopes


def _parabola_minimum(quadratic: int, slope: int, upper: int) -> int:
    """Return the floor of min quadratic x^2 + slope x over real x in 0..upper."""
    if slope >= 0:
        return 0
    if -slope >= 2 * quadratic * upper:
        return quadratic * upper**2 + slope * upper
    return -(slope**2) // (4 * quadratic)


def accepted_plain(
    terms: MicrogridTerms,
    bids: Sequence[MicrogridBid],
    weights: Sequence[int],
    certificate: Certificate,
    gap_ppb: int,
) -> bool:
    """Return whether a certificate is valid: the reference for `verify`, without reasons.

    Terms, bids, weights and gap are assumed to be valid.
    """
    shape = len(bids), len(terms.retail_micro_per_kwh)
    plan = unpack(certificate.plan, (len(Column), *shape))
    duals = unpack(certificate.duals, (len(Row), *shape))
    balance = unpack(certificate.balance_duals, (1, shape[1]))
    alone_columns = [column for column in Column if column not in {Column.SELL, Column.PURCHASE}]
    packed = unpack(certificate.alone_plan, (len(alone_columns), *shape))
    alone_duals = unpack(certificate.alone_duals, (len(Row), *shape))
    if plan is None or duals is None or balance is None or packed is None or alone_duals is None:
        return False
    alone: list[list[list[int]]] = [[[0] * shape[1] for _ in bids] for _ in Column]
    for column, numbers in zip(alone_columns, packed.tolist(), strict=True):
        alone[column] = numbers
    together = _costs_plain(terms, bids, plan.tolist(), duals.tolist(), balance[0].tolist())
    apart = _costs_plain(terms, bids, alone, alone_duals.tolist(), None)
    if together is None or apart is None:
        return False
    joint = [sum(column) for column in zip(*together, strict=True)]
    max_price = max(0, *terms.retail_micro_per_kwh) + max(
        bid.shortage_micro_per_kwh for bid in bids
    )
    per_wh = max_price + 2 * terms.fee_per_side_micro_per_kwh
    rounding = 1000 * (shape[1] * per_wh + terms.end_micro_per_kwh)
    gaps = [(joint, len(bids)), *((row, 1) for row in apart)]
    if any(
        (row[0] - row[3]) * 10**9 > max(gap_ppb * row[2], 10**9 * count * rounding)
        for row, count in gaps
    ):
        return False
    savings = [before[0] - after[0] for before, after in zip(apart, together, strict=True)]
    first = [before[1] - after[1] for before, after in zip(apart, together, strict=True)]
    trades = bool(plan[Column.SELL].any())
    return (
        (sum(savings) > 0 or (sum(savings) == 0 and not trades))
        and certificate.cost_nano == [row[0] // 1000 for row in together]
        and certificate.alone_cost_nano == [row[0] // 1000 for row in apart]
        and certificate.transfer_nano == _transfers_plain(savings, weights)
        and certificate.first_transfer_nano == _transfers_plain(first, weights)
    )


def _costs_plain(
    terms: MicrogridTerms,
    bids: Sequence[MicrogridBid],
    plan: Table,
    duals: Table,
    balance: Sequence[int] | None,
) -> list[tuple[int, int, int, int]] | None:
    """Return each microgrid's cost, first-period cost, turnover and bound; None if infeasible.

    Trade is forbidden if `balance` is None.
    """
    trade = balance is not None
    if not feasible_plain(bids, plan, trade=trade):
        return None
    rows = []
    for number, bid in enumerate(bids):
        periods = range(len(bid.load_wh))
        parts = [cost_parts_plain(terms, bid, plan, number, period) for period in periods]
        own = [duals[row][number] for row in Row]
        bound = bound_plain(terms, bid, own, balance or [0] * len(periods), trade=trade)
        turnover = sum(abs(part) for row in parts for part in row)
        rows.append((sum(map(sum, parts)), sum(parts[0]), turnover, bound))
    return rows


def _transfers_plain(savings: Sequence[int], weights: Sequence[int]) -> list[int]:
    """Return each microgrid's transfer in nano: its share of the surplus minus its own savings.

    The transfers are rounded so that they sum to zero.
    """
    surplus, total_weight = sum(savings), sum(weights)
    exact = [
        Fraction(weight * surplus, 1000 * total_weight) - Fraction(saving, 1000)
        for weight, saving in zip(weights, savings, strict=True)
    ]
    down = [amount.__floor__() for amount in exact]
    by_rest = sorted(range(len(exact)), key=lambda i: (down[i] - exact[i], i))
    ups = by_rest[: -sum(down)]
    return [amount + (number in ups) for number, amount in enumerate(down)]
