"""The end of a day's correction period, at which its members' records leave the state."""

import msgspec

from gridpact.core.model import Verdict
from gridpact.ledger.billing.day_bills import check_billed
from gridpact.ledger.certificates.keys import CEILINGS, PLANT_DAY, SLOT_TRADES
from gridpact.ledger.days.checks import CHECK
from gridpact.ledger.days.goods import GOODS_DAY
from gridpact.ledger.days.memberships import keeps_days
from gridpact.ledger.days.overrides import OVERRIDE
from gridpact.ledger.days.own_tariffs import allocated_key
from gridpact.ledger.days.pairs import PAIRED_DAY
from gridpact.ledger.days.trading import DayPrices, day_prices_key
from gridpact.ledger.days.types import CommunityDay, EndDay, day_key
from gridpact.ledger.grid.handlers import delete_grid_day
from gridpact.ledger.rules.interfaces import Call, DeferredContext, rules_version
from gridpact.ledger.rules.own_prices import OWN_PRICE_DAY_LEAF
from gridpact.ledger.rules.terms import get_terms_on

HISTORY_SINCE = 8
"""First rules version in which a market without terms can end a day that was never settled."""


def end_day(call: Call, body: EndDay, _: None) -> Verdict:
    """Validate a request to make a day final. Rejections: UNKNOWN_MARKET."""
    return Verdict.ACCEPTED if keeps_days(call, body.market) else Verdict.UNKNOWN_MARKET


def apply_end(claimed: DeferredContext, body: EndDay, _: None) -> Verdict:
    """Make a day final, and remove its members' readings and results from the state.

    A day before a real market's first day is never billed. Its readings only serve forecasts, and
    are removed too. From rules 8, so are those of an unsettled day in a market without terms, since
    its office may have taken over from another program on a later day.

    Rejections: DAY_ENDED, which is also returned for any other day that was never settled; in a
    real market DAY_NOT_FINAL and CORRECTION_PENDING.
    """
    draft, key = claimed.draft, day_key(body.market, body.day)
    day = draft.get(key, CommunityDay)
    terms = get_terms_on(draft, body.market, body.day)
    is_history = terms is not None and body.day < terms.first_day
    if terms is None and day is None and rules_version(claimed.rules, draft) >= HISTORY_SINCE:
        is_history = bool(draft.group(f"energy/{body.market}/{body.day}"))
    if not is_history and (day is None or day.ended):
        return Verdict.DAY_ENDED
    prices = draft.get(day_prices_key(body.market, body.day), DayPrices)
    if prices is not None:
        verdict = check_billed(draft, claimed.rules.markets[body.market], body.day)
        if verdict != Verdict.ACCEPTED:
            return verdict
        delete_grid_day(draft, body.market, body.day, (slot.start_s for slot in prices.slots))
    for what in (
        "energy",
        "marks",
        "member-day",
        "traded-day",
        "fulfilment",
        CHECK,
        OVERRIDE,
        PAIRED_DAY,
        GOODS_DAY,
        SLOT_TRADES,
        PLANT_DAY,
        CEILINGS,
        OWN_PRICE_DAY_LEAF.name,
    ):
        for state_key in draft.group(f"{what}/{body.market}/{body.day}"):
            draft.delete(state_key)
    draft.put_or_delete(day_prices_key(body.market, body.day), None)
    draft.put_or_delete(allocated_key(body.market, body.day), None)
    if day is not None:
        draft.put(key, msgspec.structs.replace(day, ended=1))
    return Verdict.ACCEPTED
