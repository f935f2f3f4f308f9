"""Sharing of the energy that is left in a real market after the confirmed trades."""

from collections.abc import Mapping

from gridpact.core.model import FeePayer, SlotTariff
from gridpact.core.units import floor_divide
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.ledger.settlement.sharing import in_proportion


def match_pro_rata(
    demand_wh: Mapping[str, int], supply_wh: Mapping[str, int]
) -> tuple[dict[str, int], dict[str, int]]:
    """Return the energy that each member buys and sells if the long side is reduced pro rata.

    >>> match_pro_rata({"a": 300, "b": 100}, {"c": 200})
    ({'a': 150, 'b': 50}, {'c': 200})
    """
    total_wh = min(sum(demand_wh.values()), sum(supply_wh.values()))
    return in_proportion(total_wh, demand_wh), in_proportion(total_wh, supply_wh)


def match_at_price(
    demand_wh: Mapping[str, int],
    supply_wh: Mapping[str, int],
    price: int,
    payer: FeePayer,
    own_tariffs: Mapping[str, SlotTariff],
) -> tuple[dict[str, int], dict[str, int]]:
    """Match pro rata, without the members who do better with their own supplier than at `price`.

    Each side counts its share of the network fee. At an equal price, a member takes part.
    """
    buyers_wh = dict(demand_wh)
    sellers_wh = dict(supply_wh)
    for owner, tariff in own_tariffs.items():
        lowest, highest = price_limits(payer, tariff)
        if price > highest and owner in buyers_wh:
            buyers_wh[owner] = 0
        if price < lowest and owner in sellers_wh:
            sellers_wh[owner] = 0
    return match_pro_rata(buyers_wh, sellers_wh)


def price_remainder(
    band: tuple[int, int], traded_wh: int, traded_nano: int, remainder_wh: int
) -> int:
    """Return the price of the energy shared outside trades, in micro-currency per kWh.

    It is the mean price of the trades and the middle of the band, weighted by the traded energy
    and the remainder. A trade therefore moves the amount paid for the remainder by at most half
    the band times its own energy.

    >>> price_remainder((80_000, 280_000), 1, 280_000, 9_999)
    180010

    Args:
        band: lowest and highest price at which no side does worse than with the grid.
        traded_nano: the amount that buyers pay for `traded_wh`.
    """
    lowest, highest = band
    middle, total_wh = floor_divide(lowest + highest, 2), traded_wh + remainder_wh
    if not total_wh:
        return middle
    mean = floor_divide(traded_nano + middle * remainder_wh, total_wh)
    return min(max(mean, lowest), highest)  # a microgrid's transfer is not bound to the band
