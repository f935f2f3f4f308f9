"""Transfers of a real microgrid market for the energy that the meters confirm."""

from random import Random

from gridpact.core.model import Agreement, Flow, SlotTariff
from gridpact.markets.microgrid.confirmation import confirm_transfers

CENT = 10**7
TARIFF = SlotTariff(300_000, 80_000, 20_000, "region", "2026-11-01")


def agree(transfers_nano, ada_wh, ben_wh, premium=0):
    """Return agreements in which Sun sells to Ada and Ben, and Eve trades nothing."""
    prices = {"ada": (ada_wh, 300_000 + premium), "ben": (ben_wh, 300_000)}
    flows = {name: ([], [Flow("sun", *flow)]) for name, flow in prices.items()}
    flows |= {"eve": ([], []), "sun": ([Flow(name, *flow) for name, flow in prices.items()], [])}
    return {
        name: Agreement(amount, 0, 0, 0, 0, *flows[name], 0)
        for name, amount in zip(flows, transfers_nano, strict=True)
    }


def confirm(agreements, ada_wh, ben_wh):
    sold_wh = {"ada": -ada_wh, "ben": -ben_wh, "eve": 0, "sun": ada_wh + ben_wh}
    return list(confirm_transfers(TARIFF, agreements, sold_wh).values())


def test_full_delivery_pays_the_agreed_transfers_and_none_pays_nothing():
    transfers = [-34 * CENT, -14 * CENT, 14 * CENT, 34 * CENT]
    agreements = agree(transfers, 1000, 1000, premium=200_000)
    assert confirm(agreements, 1000, 1000) == transfers
    assert confirm(agreements, 500, 500) == [amount // 2 for amount in transfers]
    assert confirm(agreements, 0, 0) == []


def test_the_manuals_example():
    agreements = agree([-18 * CENT, -18 * CENT, 10 * CENT, 26 * CENT], 1000, 1000)
    assert confirm(agreements, 1000, 0) == [-18 * CENT, 0, 5 * CENT, 13 * CENT]


def test_nobody_does_worse_than_with_the_grid_and_its_own_premium():
    rng = Random(7)
    for _ in range(2000):
        agreed_wh = [rng.randint(1, 5000) for _ in range(2)]
        transfers = [rng.randint(-200 * CENT, 200 * CENT) for _ in range(3)]
        premium = rng.choice([0, 50_000])
        agreements = agree([*transfers, -sum(transfers)], *agreed_wh, premium)
        ada_wh, ben_wh = rng.randint(1, agreed_wh[0]), rng.choice([0, agreed_wh[1]])
        ada, ben, eve, sun = confirm(agreements, ada_wh, ben_wh)
        assert ada + ben + eve + sun == 0
        assert -ada <= (280_000 + premium) * ada_wh
        assert -ben <= 280_000 * ben_wh
        assert (eve >= 0, sun >= 80_000 * (ada_wh + ben_wh)) == (True, True)
