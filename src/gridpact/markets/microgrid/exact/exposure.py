"""Admission limits and worst-case cost of a bid, independent of the other bids."""

import msgspec

from gridpact.core.model.microgrids import MicrogridBid, MicrogridTerms
from gridpact.core.units import PICO_PER_NANO, QUANTITY_MAX, UWH_PER_WH, ceil_divide, money_nano
from gridpact.markets.microgrid.demand_steps import loss_nano, lower_steps
from gridpact.markets.microgrid.exact.window import check


def bid_fits(terms: MicrogridTerms, bid: MicrogridBid, price_max_micro_per_kwh: int) -> bool:
    """Return whether a bid can be cleared together with any other admissible bids.

    Its prices must not exceed the market's maximum, its tradable energy per period must fit one
    wire quantity, and its energies must pass `check` even if another bid states the highest allowed
    shortage cost.
    """
    traded_wh = max([*bid.load_wh, *bid.renewable_wh], default=0) + bid.storage.energy_max_wh
    if traded_wh > QUANTITY_MAX:
        return False
    turbine = bid.turbine
    max_wh = min(turbine.energy_max_wh, max(bid.load_wh, default=0))
    slope_pico = 2 * turbine.quadratic_pico_per_wh2 * max_wh
    marginal_pico = PICO_PER_NANO * turbine.linear_micro_per_kwh + slope_pico
    if max(PICO_PER_NANO * bid.shortage_micro_per_kwh, marginal_pico) > (
        PICO_PER_NANO * price_max_micro_per_kwh
    ):
        return False
    if any(step.shortage_micro_per_kwh >= bid.shortage_micro_per_kwh for step in lower_steps(bid)):
        # `check` would miss this below, where the shortage cost is replaced by the maximum.
        return False
    worst_case = msgspec.structs.replace(bid, shortage_micro_per_kwh=price_max_micro_per_kwh)
    return not check(terms, [worst_case])


def exposure_nano(terms: MicrogridTerms, bid: MicrogridBid, price_max_micro_per_kwh: int) -> int:
    """Return the deposit of a bid, in nano.

    The deposit covers three amounts. Its transfer is at most the possible fall in its cost of the
    slot, unless the microgrids lose in total in that slot. It pays fees on all tradable energy. It
    compensates undelivered sales at the highest allowed shortage cost plus the retail price.

    Args:
        bid: a bid with as many periods as `terms`.
        price_max_micro_per_kwh: the highest shortage cost that the market allows.
    """
    load, store = bid.load_wh[0], bid.storage.energy_max_wh
    max_sale, max_purchase = bid.renewable_wh[0] + store, load + store
    retail, feed_in = terms.retail_micro_per_kwh[0], terms.feed_in_micro_per_kwh[0]
    turbine = min(load, bid.turbine.energy_max_wh)
    turbine_pico = bid.turbine.quadratic_pico_per_wh2 * turbine * turbine
    max_cost = (
        loss_nano(bid, 0, bid.green_demand_wh[0])
        + money_nano(max(0, retail), load)
        + money_nano(bid.turbine.linear_micro_per_kwh, turbine)
        + ceil_divide(turbine_pico, PICO_PER_NANO)
        + money_nano(max(0, -feed_in), max_sale)
        + money_nano(terms.fee_per_side_micro_per_kwh, max_sale + max_purchase)
    )
    if len(bid.load_wh) == 1:
        lacking = max(0, bid.storage.content_end_uwh - bid.storage.content_min_uwh)
        max_cost += money_nano(terms.end_micro_per_kwh, ceil_divide(lacking, UWH_PER_WH))
    min_cost = -money_nano(max(0, feed_in), max_sale) - money_nano(max(0, -retail), load)
    undelivered = money_nano(price_max_micro_per_kwh + max(0, retail), max_sale)
    return max_cost - min_cost + undelivered
