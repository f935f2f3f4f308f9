"""Measure what an auction adds to plain sharing when members have different supplier prices.

    python tools/measure_tariffs.py HOMES.csv [FIRST_SEED [STREETS]]

HOMES.csv has a year of homes: an hour per row, a timestamp in `hour_start`, and kWh in the columns
`load_N` and `pv_N`. Each street draws from its seed which homes keep their plants, and everybody's
tariff. The readings are measured; the tariffs are invented.
"""

import sys
from dataclasses import replace
from datetime import datetime, timedelta
from random import Random
from typing import TYPE_CHECKING, Any

import numpy as np
import polars as pl

import gridpact
from gridpact.apps.api.runs import choose_scenario, study_scenario
from gridpact.core.model import FeePayer, SlotPrices
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.simulation.scenario import load_profiles
from gridpact.simulation.scenario.own_tariffs import MemberPrices

if TYPE_CHECKING:
    from gridpact.core.model import Scenario

RETAIL, FEED_IN, FEE, OLD_FEED_IN = 0.32, 0.08, 0.05, 0.25
KINDS = {
    "equal": ((RETAIL, RETAIL), (FEED_IN, FEED_IN), 0.0),
    "narrow": ((0.26, 0.38), (0.06, 0.10), 0.0),
    "wide": ((0.20, 0.40), (0.04, 0.12), 0.0),
    "old plants": ((0.20, 0.40), (0.04, 0.12), 0.25),
}
"""Ranges of retail and feed-in prices, and the share of plants that get `OLD_FEED_IN` instead."""
HISTORY_DAYS = 17
"""The default quotes rest on the sums of 14 days, of which the latest is three days old."""
CENT_NANO = 10**7


def build_street(path: str, kind: str, seed: int) -> dict[str, Any]:
    """Return the scenario of a street. A seed gives the same plants with every kind of tariffs."""
    table = pl.read_csv(path, columns=["hour_start"])["hour_start"]
    first, last = (datetime.fromisoformat(table[row]).date() for row in (0, -1))
    first_day = first + timedelta(days=1 + HISTORY_DAYS)
    homes = [name[5:] for name in pl.read_csv(path, n_rows=0).columns if name.startswith("load_")]
    retail, feed_in, old_share = KINDS[kind]
    rng = Random(seed)
    owners = rng.sample(homes, rng.randint(5, 13))
    participants = []
    for home in homes:
        tariff = {"retail": rng.uniform(*retail), "feed_in": rng.uniform(*feed_in)}
        if rng.random() < old_share:
            tariff["feed_in"] = OLD_FEED_IN
        plant = {"pv": f"pv_{home}"} if home in owners else {}
        own = {name: round(price, 4) for name, price in tariff.items()}
        if kind == "equal":  # All have the scenario's tariff.
            own = {}
        participants.append({"id": f"home-{home}", "load": f"load_{home}", "tariff": own, **plant})
    return {
        "version": 2,
        "name": "street",
        "seed": seed,
        "currency": "EUR",
        "time_zone": "-08:00",
        "first_day": first_day,
        "days": (last - first_day).days,
        "slot_length_s": 3600,
        "tariff": {"retail": RETAIL, "feed_in": FEED_IN, "network_fee": FEE},
        "profiles": {"source": "csv", "file": path, "time_column": "hour_start", "unit": "kwh"},
        "agents": {"season_days": HISTORY_DAYS},
        "participant": participants,
    }


def compute_sharing_nano(scenario: Scenario) -> list[float]:
    """Return each home's gain from the dynamic key at the middle of the band.

    The market `sharing` has no fast path, so its ledger would take most of the time.
    """
    profiles = load_profiles(scenario)
    net_wh = (profiles.load_wh - profiles.pv_wh)[:, profiles.history :]
    need_wh, surplus_wh = net_wh.clip(0), (-net_wh).clip(0)
    shared_wh = np.minimum(need_wh.sum(0), surplus_wh.sum(0))
    bought_wh, sold_wh = (wh * shared_wh / wh.sum(0).clip(1) for wh in (need_wh, surplus_wh))
    prices = SlotPrices(*(round(1e6 * price) for price in (RETAIL, FEED_IN, FEE)))
    middle = sum(price_limits(FeePayer.BUYER, prices)) // 2
    retail, feed_in = MemberPrices(scenario, profiles).table
    saving = retail - prices.network_fee_micro_per_kwh - middle
    gains_nano: list[float] = (bought_wh * saving + sold_wh * (middle - feed_in)).sum(1).tolist()
    return gains_nano


def check_sharing(scenario: Scenario) -> None:
    """Stop unless `compute_sharing_nano` agrees with the ledger to a cent, over a week."""
    week = replace(scenario, days=7, mechanism="sharing")
    billed_nano = {a.participant_id: a.difference_nano for a in study_scenario(week).accounts}
    for member, gain_nano in zip(week.members, compute_sharing_nano(week), strict=True):
        if abs(gain_nano - billed_nano[member.participant_id]) > CENT_NANO:
            sys.exit(f"{member.participant_id} gains another amount on the ledger")


def main(path: str, first_seed: int = 101, streets: int = 10) -> None:
    """Print a line for each kind of tariffs."""
    print(f"gridpact {gridpact.__version__}, seeds {first_seed} to {first_seed + streets - 1}")
    for kind in KINDS:
        sharing_nano, auction_nano = [], []
        for seed in range(first_seed, first_seed + streets):
            scenario = choose_scenario(build_street(path, kind, seed), days=None, seed=None)
            if seed == first_seed:
                check_sharing(scenario)
            sharing_nano.append(compute_sharing_nano(scenario))
            auction_nano.append([a.difference_nano for a in study_scenario(scenario).accounts])
        sharing, auction = np.array(sharing_nano) / 1e9, np.array(auction_nano) / 1e9
        by_street = auction.sum(1) / sharing.sum(1) - 1
        print(
            f"{kind}: in {scenario.days} days, a home gains {sharing.mean():.2f} EUR by sharing "
            f"and {auction.mean():.2f} by auction, {auction.sum() / sharing.sum() - 1:+z.1%} "
            f"(streets {by_street.min():+z.1%} to {by_street.max():+z.1%}); "
            f"of {sharing.size} homes, {np.count_nonzero(sharing < 0)} lose by sharing and "
            f"{np.count_nonzero(auction < 0)} by auction; "
            f"{np.count_nonzero(auction < sharing - 1)} gain over 1 EUR less by auction",
            flush=True,
        )


if __name__ == "__main__":
    main(sys.argv[1], *map(int, sys.argv[2:]))
