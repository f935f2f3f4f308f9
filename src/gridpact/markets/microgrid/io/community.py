"""The rules that a community chooses for its microgrid market when it is founded."""

import re
from typing import TYPE_CHECKING, cast

from msgspec.structs import replace

from gridpact.core.model.microgrids import PERIODS_MAX
from gridpact.core.units import MICRO_PER_CURRENCY
from gridpact.ledger.rules.genesis import HOUSEHOLD_SCORING, Deviations
from gridpact.markets.microgrid.rules import LONGEST_DAY_S, PLACES_MAX, BargainRules, BargainWeight

if TYPE_CHECKING:
    from gridpact.energy.tables.toml_table import TableReader
    from gridpact.ledger.rules.genesis import Market

_PRICE_MAX = 10 * MICRO_PER_CURRENCY
"""Highest price in the rules; a bid's energy times this price must stay within 64 bits."""
_WEIGHT_MAX = 10**6


def read_community_rules(market: Market, table: TableReader) -> Market:
    """Return the market with the given price limits, bargaining weights and settlement."""
    rules, listed = cast("BargainRules", market.rules), table.table("weights")
    weights = []
    for member in sorted(listed.names()):
        if not re.fullmatch("m[1-9][0-9]{0,8}", member):
            listed.problem(
                member,
                "is not a member id; members are numbered m1, m2 and so on, as in the member table",
            )
        weights.append(BargainWeight(member, listed.integer(member, 1, _WEIGHT_MAX)))
    price_max = table.integer(
        "price_max_micro_per_kwh", 1, _PRICE_MAX, default=rules.price_max_micro_per_kwh
    )
    end = table.integer("end_micro_per_kwh", 0, _PRICE_MAX, default=rules.end_micro_per_kwh)
    market = replace(market, rules=BargainRules(rules.gap_ppb, price_max, end, weights))
    if table.boolean("deviations", default=False):
        return replace(market, scores=HOUSEHOLD_SCORING, deviations=Deviations())
    return market


def compute_members_max(market: Market) -> int:
    """Return the number of bidders whose clearing still fits in one transaction."""
    return PLACES_MAX // min(PERIODS_MAX, LONGEST_DAY_S // market.slot_length_s)
