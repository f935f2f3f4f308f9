"""Hypothesis strategies for microgrid windows, plans and duals, from 0 to the 64-bit limit."""

from typing import Any

import numpy as np
from hypothesis import strategies as st

from gridpact.core.model.microgrids import (
    STEPS_MAX,
    GreenStep,
    MicrogridBid,
    MicrogridTerms,
    Row,
    Storage,
    Turbine,
)
from gridpact.markets.microgrid.demand_steps import with_steps
from gridpact.markets.microgrid.exact import Window
from gridpact.markets.microgrid.exact.bound import dual_limit
from gridpact.markets.microgrid.exact.window import TERM_MAX

UWH = 10**6


@st.composite
def storages(draw: st.DrawFn, most: int) -> Storage:
    low, span = draw(st.integers(0, most)) * UWH, draw(st.integers(0, most * UWH))
    room = max(0, span - UWH + 1)
    return Storage(
        energy_max_wh=draw(st.integers(0, most)),
        charge_permille=draw(st.integers(1, 1000)),
        discharge_permille=draw(st.integers(1, 1000)),
        content_min_uwh=low,
        content_max_uwh=low + span,
        content_start_uwh=low + draw(st.integers(0, span)),
        content_end_uwh=draw(st.integers(0, low + room)),
    )


@st.composite
def stepped_bids(draw: st.DrawFn, bid: MicrogridBid) -> MicrogridBid:
    """Draw lower steps for a bid's green demand; there may be none."""
    losses = st.integers(0, max(0, bid.shortage_micro_per_kwh - 1))
    most = min(STEPS_MAX - 1, bid.shortage_micro_per_kwh)
    rest, steps = bid.green_demand_wh, []
    for loss in sorted(draw(st.sets(losses, max_size=most)), reverse=True):
        parts = [draw(st.integers(0, wh)) for wh in rest]
        rest = [wh - part for wh, part in zip(rest, parts, strict=True)]
        steps.append(GreenStep(parts, loss))
    return with_steps(bid, steps)


@st.composite
def windows(
    draw: st.DrawFn, microgrids: int = 4, periods: int = 4
) -> tuple[MicrogridTerms, list[MicrogridBid]]:
    """Draw energies up to 2^28 Wh, with prices that stay just within the limits of `check`."""
    count, length = draw(st.integers(1, microgrids)), draw(st.integers(1, periods))
    most = 2 ** draw(st.integers(0, 28))
    # Content and load + charge are at most three times `most` here.
    price = min(2**31 - 1, TERM_MAX // (3 * most) // 1000 // 2)
    quadratic = min(2**20, TERM_MAX // (3 * most) // (4 * most))
    energies = st.lists(st.integers(0, most), min_size=length, max_size=length)
    prices = st.lists(st.integers(-price, price), min_size=length, max_size=length)
    bids = []
    for _ in range(count):
        load = draw(energies)
        bid = MicrogridBid(
            load_wh=load,
            green_demand_wh=[draw(st.integers(0, wh)) for wh in load],
            renewable_wh=draw(energies),
            shortage_micro_per_kwh=draw(st.integers(0, price)),
            turbine=Turbine(
                draw(st.integers(0, quadratic)),
                draw(st.integers(0, price)),
                draw(st.integers(0, most)),
            ),
            storage=draw(storages(most)),
        )
        bids.append(draw(stepped_bids(bid)))
    fee, end = draw(st.integers(0, price)), draw(st.integers(0, price))
    return MicrogridTerms(draw(prices), draw(prices), fee, end), bids


@st.composite
def duals(draw: st.DrawFn, window: Window) -> Any:
    """Draw row and balance duals, often exactly at their limit."""
    most = dual_limit(window)
    size = len(Row) * window.microgrids * window.periods
    number = st.one_of(st.integers(-most, most), st.sampled_from((-most, 0, most)))
    rows = draw(st.lists(number, min_size=size, max_size=size))
    balance = draw(st.lists(number, min_size=window.periods, max_size=window.periods))
    shape = len(Row), window.microgrids, window.periods
    return np.array(rows, np.int64).reshape(shape), np.array(balance, np.int64)


@st.composite
def rough_plans(draw: st.DrawFn, window: Window) -> Any:
    """Draw a plan within the column bounds, which need not be feasible."""
    rng = np.random.default_rng(draw(st.integers(0, 2**32)))
    share = rng.choice((0, 1, 2, 3, 4), window.upper.shape)
    plan = window.lower + (window.upper - window.lower) // 4 * share
    return np.minimum(plan, window.upper)
