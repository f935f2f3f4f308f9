"""Drift of the suggested price over many gates, and spreading of requests by random intervals."""

from random import Random

import msgspec

from gridpact.ledger.orderbook.orders import Orders
from gridpact.markets.requests.matching import accept_offers
from gridpact.markets.requests.rules import DEFAULT_RULES
from gridpact.markets.requests.simulated.request_times import RequestSchedule
from gridpact.markets.requests.suggested_price import suggested_price
from gridpact.markets.requests.terms import NOTHING_RECENT, RecentTrades

BAND = range(80_000, 270_001)
SUPPLIERS, OFFER_WH, GATES = 20, 100, 100
SUPPLY_WH = SUPPLIERS * OFFER_WH
SPREAD = 0.05
MINUTES = 60
HOURS_COUNTED = 24
GATES_PER_HOUR = 6
"""Gates per hour. Source: 4.1, (14), for random intervals. Ours: their 10 to 60 minutes."""


def price_path(scarcity_percent: int, requested_wh: int, seed: int = 1) -> list[int]:
    """Return the mean price of each gate, in micro-currency per kWh.

    The same suppliers offer around the suggested price at each gate, and the same energy is
    requested, so nothing else moves the price.
    """
    rng = Random(seed)
    rules = msgspec.structs.replace(DEFAULT_RULES, scarcity_percent=scarcity_percent)
    recent, means = NOTHING_RECENT, []
    requests = Orders.of(price_micro_per_kwh=[BAND[-1]], energy_wh=[requested_wh])
    for _ in range(GATES):
        suggested = suggested_price(rules, recent, BAND)
        samples = [round(suggested * (1 + rng.gauss(0, SPREAD))) for _ in range(SUPPLIERS)]
        prices = [min(max(price, BAND[0]), BAND[-1]) for price in samples]
        offers = Orders.of(price_micro_per_kwh=prices, energy_wh=[OFFER_WH] * SUPPLIERS)
        trades = accept_offers(requests, offers, rules.tie).trades
        means.append(int(trades.payment_nano.sum()) // int(trades.energy_wh.sum()))
        recent = RecentTrades(means[-rules.recent_gates :], requested_wh, SUPPLY_WH)
    return means


def requests_by_minute(homes: int, seed: int = 1, gates: int = GATES_PER_HOUR) -> list[int]:
    """Count the requests in each minute of a day on which every household always needs energy.

    Args:
        gates: gates per hour. With one, every interval lasts an hour.
    """
    counts = [0] * (MINUTES * HOURS_COUNTED)
    for home in range(homes):
        turns = RequestSchedule(seed, f"home-{home}", gates)
        for gate in range(gates * HOURS_COUNTED):
            counts[gate * MINUTES // gates] += turns.part_wh(gate % gates, MINUTES) > 0
    return counts


def staggered_requests_by_minute(homes: int, seed: int = 1) -> list[int]:
    """Count the same requests if every household requests hourly, at a random gate of its own."""
    counts = [0] * MINUTES
    for home in range(homes):
        gate = Random(f"{seed}/home-{home}/offset").randrange(GATES_PER_HOUR)
        counts[gate * MINUTES // GATES_PER_HOUR] += 1
    return counts * HOURS_COUNTED
