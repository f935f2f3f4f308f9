"""Pairing of a real market's sales, so that every buyer gets the same share of certified energy.

Members that share energy, or trade it anonymously, do not choose their seller. Pairing them in any
order would give all certificates to the first buyers.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from gridpact.core.model.preferences import Preference
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.interfaces import Sale
from gridpact.ledger.rules.keys import PREFERENCE
from gridpact.ledger.settlement.partners import partners
from gridpact.ledger.settlement.sharing import in_proportion


class CertifiedOutput(NamedTuple):
    """The energy of a slot for which a member gets certificates."""

    technology: str
    energy_wh: int


def list_green_buyers(draft: Draft) -> set[str]:
    """Return the members that want to buy from plants with certificates first."""
    return {
        owner_of(key) for key in draft.group(PREFERENCE) if draft.require(key, Preference).green
    }


def pair_pro_rata(
    contracts: Iterable[Sale],
    bought_wh: Mapping[str, int],
    sold_wh: Mapping[str, int],
    certified: Mapping[str, CertifiedOutput],
    green_buyers: Collection[str],
) -> list[Sale]:
    """Return a slot's sales. A seller's certificates cover its earliest ones.

    >>> sun = {"sun": CertifiedOutput("pv-rooftop", 20)}
    >>> sales = pair_pro_rata([], {"ann": 30, "bob": 10}, {"sun": 20, "gas": 20}, sun, ())
    >>> [(sale.buyer, sale.energy_wh) for sale in sales if sale.seller == "sun"]
    [('ann', 15), ('bob', 5)]

    Args:
        contracts: sales whose parties chose each other. They stay as far as the totals cover them.
        bought_wh: each member's purchases, with the same total as `sold_wh`.
        green_buyers: the members that are served with certified energy before the others.
    """
    demand_wh, supply_wh = defaultdict(int, bought_wh), defaultdict(int, sold_wh)
    sales = []
    for sale in contracts:
        if energy_wh := min(sale.energy_wh, demand_wh[sale.buyer], supply_wh[sale.seller]):
            sales.append(sale._replace(energy_wh=energy_wh))
            demand_wh[sale.buyer] -= energy_wh
            supply_wh[sale.seller] -= energy_wh
    # One pool per technology keeps the number of sales near that of members. Pairing every seller
    # with every buyer would need their product, in every slot.
    pools: dict[str, dict[str, int]] = defaultdict(dict)
    for seller, output in certified.items():
        contracted_wh = sold_wh.get(seller, 0) - supply_wh[seller]
        pooled_wh = min(supply_wh[seller], max(0, output.energy_wh - contracted_wh))
        pools[output.technology][seller] = pooled_wh
        supply_wh[seller] -= pooled_wh
    for _, pool in sorted(pools.items()):
        pool_wh = sum(pool.values())
        green_wh = in_proportion(
            pool_wh, {n: wh for n, wh in demand_wh.items() if n in green_buyers}
        )
        others = {name: wh for name, wh in demand_wh.items() if name not in green_buyers}
        shares_wh = green_wh | in_proportion(pool_wh - sum(green_wh.values()), others)
        sales += _pair(pool, shares_wh)
        for buyer, energy_wh in shares_wh.items():
            demand_wh[buyer] -= energy_wh
    return sales + _pair(supply_wh, demand_wh)


def pair_again(
    sales: Sequence[Sale], certified: Mapping[str, CertifiedOutput], green_buyers: Collection[str]
) -> list[Sale]:
    """Pair the sales without a trade number pro rata, and keep the others."""
    bought_wh: dict[str, int] = defaultdict(int)
    sold_wh: dict[str, int] = defaultdict(int)
    for sale in sales:
        bought_wh[sale.buyer] += sale.energy_wh
        sold_wh[sale.seller] += sale.energy_wh
    contracts = (sale for sale in sales if sale.trade is not None)
    return pair_pro_rata(contracts, bought_wh, sold_wh, certified, green_buyers)


def _pair(sold_wh: Mapping[str, int], bought_wh: Mapping[str, int]) -> list[Sale]:
    sold, bought = (
        sorted(item for item in side.items() if item[1]) for side in (sold_wh, bought_wh)
    )
    return [
        Sale(None, sold[seller][0], bought[buyer][0], energy_wh)
        for seller, buyer, energy_wh in partners(sold, bought, {})
    ]
