"""The coverage of a market's coming slots, from which default agents quote.

It depends only on the public sums, so neither quotes nor prices reveal what those withhold.
"""

from datetime import date, timedelta
from itertools import chain, islice

from gridpact.community.views.energy.public_days import AGE_MAX_DAYS, read_public_day
from gridpact.core.text.times import zone_of
from gridpact.ledger.rules.terms import get_terms_on
from gridpact.node.storage.store import LedgerStore
from gridpact.operations.agents.contract import list_coming_plans
from gridpact.operations.agents.scarcity import (
    AGE_MIN_DAYS,
    PAST_DAYS,
    Coverage,
    PublicSum,
    estimate_coverage,
)
from gridpact.operations.view import LedgerView


def forecast_coverage(view: LedgerView, store: LedgerStore, now_s: int) -> dict[int, Coverage]:
    """Return the known coverage by slot start, on the coming days whose quotes follow scarcity."""
    market = view.genesis.markets[0]
    coverage: dict[int, Coverage] = {}
    for day in (plan.day for plan in list_coming_plans(view, market, now_s)):
        terms = get_terms_on(view, market.market, day.day)
        if terms is None or not terms.follows_scarcity:
            continue
        ages = range(AGE_MIN_DAYS, AGE_MAX_DAYS)
        earlier = (date.fromisoformat(day.day) - timedelta(age) for age in ages)
        sums = (
            read_public_day(store, str(other), zone_of(terms.time_zone))[0] for other in earlier
        )
        past = (
            PublicSum(slot.start_s, slot.end_s, slot.import_wh, slot.export_wh, slot.bought_wh)
            for slot in chain.from_iterable(islice(filter(None, sums), PAST_DAYS))
        )
        starts_s = range(day.start_s, day.end_s, market.slot_length_s)
        coverage |= estimate_coverage(past, starts_s, market.slot_length_s)
    return coverage
