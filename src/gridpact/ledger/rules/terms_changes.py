"""Validation of market terms, and the transaction that sets them."""

from collections.abc import Sequence

from gridpact.core.codec import Natural, Wire
from gridpact.core.model import Phase, Verdict
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.ledger.kernel import Draft, Privacy
from gridpact.ledger.rules.calendar import Calendar, calendar_key, compute_calendar_end_s
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call, DeferredContext, Mechanism
from gridpact.ledger.rules.keys import Leaf
from gridpact.ledger.rules.seats import needs_proposal
from gridpact.ledger.rules.tariffs import leaves_room
from gridpact.ledger.rules.terms import (
    MarketTerms,
    StateReader,
    TermsHistory,
    Timetable,
    is_billing_day,
    terms_key,
)
from gridpact.ledger.rules.timetable import Lapse, Schedule, schedule_key

TERMS_LEAVES = (
    Leaf("terms", TermsHistory, Privacy.PUBLIC),
    Leaf("schedule", Schedule, Privacy.PUBLIC),
    Leaf("lapse", Lapse, Privacy.PUBLIC),
)


class SetTerms(Wire, frozen=True):
    """Sets a market's terms from a day without a tariff, replacing any that start then or later."""

    terms: MarketTerms
    submitted_ms: Natural


def build_default_timetable(
    market: Market, mechanism: Mechanism, readings_s: int = 3 * SECONDS_PER_DAY
) -> Timetable:
    """Return a timetable that suits the market's mechanism and slot length."""
    day_ahead = mechanism.clears_whole_days
    gate_s = SECONDS_PER_HOUR if day_ahead else max(2, min(market.slot_length_s, 900))
    return Timetable(
        open_s=12 * SECONDS_PER_HOUR,
        gate_s=gate_s,
        day_ahead=1 if day_ahead else 0,
        clearing_s=max(1, gate_s // 3) if mechanism.needs_clearing_window else 0,
        readings_s=readings_s,
        grace_s=min(readings_s, SECONDS_PER_HOUR),
    )


def list_terms_problems(
    terms: MarketTerms,
    market: Market,
    mechanism: Mechanism,
    names: Sequence[str] = ("open_s", "gate_s", "clearing_s"),
) -> list[str]:
    """Return why terms do not suit a market, with remedies and the caller's `names` of fields."""
    problems = []
    if not is_billing_day(terms.first_day):
        problems.append(f"first_day is {terms.first_day}, which is not a date; correct it")
    problems += [
        f"the retail price {tariff.retail_micro_per_kwh} does not exceed the feed-in price plus "
        "the network fee; raise it, or settle the market by meter"
        for tariff in terms.list_tariffs()
        if not (leaves_room(tariff) or mechanism.any_tariff(market))
    ]
    if not all(window.fits(market.slot_length_s) for window in terms.windows):
        problems.append("a price window begins or ends within a slot; change its hours")
    if terms.extension.grid_mg_per_kwh is not None and market.carbon is None:
        problems.append("the market does not account for carbon; leave out the grid's factor")
    if terms.timetable is not None:
        problems += _list_timetable_problems(terms.timetable, market, mechanism, names)
    return problems


def _list_timetable_problems(
    times: Timetable, market: Market, mechanism: Mechanism, names: Sequence[str]
) -> list[str]:
    opening, gate, clearing = names
    problems = []
    steps = mechanism.steps(market)
    if (Phase.CLOSED, Phase.REVEALED) in steps:
        problems.append("a timetable has no window for sealed orders; set sealed_deposit_nano to 0")
    if times.open_s <= times.gate_s:
        problems.append(
            f"{opening} is {times.open_s}; it must exceed {gate}, which is {times.gate_s}"
        )
    if (Phase.CLOSED, Phase.CLEARED) in steps and times.gate_s <= times.clearing_s:
        problems.append(
            f"{gate} is {times.gate_s}, so every slot would lapse; it must exceed {clearing}, "
            f"which is {times.clearing_s}"
        )
    # Each gate closure restarts the day's clearing window, which must end before the next one.
    if not times.day_ahead and 2 * times.clearing_s > market.slot_length_s:
        problems.append(
            f"{clearing} is {times.clearing_s}; lower it to half a slot, "
            f"{market.slot_length_s // 2}, or set day_ahead to 1"
        )
    if mechanism.needs_clearing_window and not times.clearing_s:
        problems.append(
            f"{clearing} is 0, but {mechanism.name} needs time after the gate; raise it"
        )
    if mechanism.clears_whole_days and not times.day_ahead:
        problems.append(f"day_ahead is 0, but {mechanism.name} clears whole days; set it to 1")
    return problems


def set_terms(call: Call, body: SetTerms, _: None) -> Verdict:
    """Submit market terms.

    Rejections: PROPOSAL_REQUIRED, UNKNOWN_MARKET, TERMS_WRONG, TERMS_TOO_LATE.
    """
    if needs_proposal(call.rules, call.draft):
        return Verdict.PROPOSAL_REQUIRED
    market = call.rules.markets.get(body.terms.market)
    if market is None:
        return Verdict.UNKNOWN_MARKET
    if list_terms_problems(body.terms, market, call.rules.mechanism(market.market)):
        return Verdict.TERMS_WRONG
    return validate_start(call.draft, market, body.terms)


def apply_set_terms(claimed: DeferredContext, body: SetTerms, _: None) -> Verdict:
    """Put the terms in force from their first day. Rejections: TERMS_WRONG, TERMS_TOO_LATE."""
    verdict = validate_start(claimed.draft, claimed.rules.markets[body.terms.market], body.terms)
    if verdict == Verdict.ACCEPTED:
        store_terms(claimed.draft, body.terms)
    return verdict


def validate_start(draft: StateReader, market: Market, terms: MarketTerms) -> Verdict:
    """Check that terms can start on their first day. Rejections: TERMS_WRONG, TERMS_TOO_LATE."""
    history = draft.get(terms_key(market.market), TermsHistory)
    calendar = draft.get(calendar_key(market.market), Calendar)
    schedule = draft.get(schedule_key(market.market), Schedule)
    if history is None:
        # Slots from before the terms would be billed under them and be missing from the schedule.
        return Verdict.ACCEPTED if calendar is None else Verdict.TERMS_TOO_LATE
    if not history.terms[0].has_trading:  # Trading begins only on a successor.
        return Verdict.TERMS_WRONG
    if (terms.timetable is None) != (schedule is None) or any(
        (other.start_s < terms.start_s) != (other.first_day < terms.first_day)
        for other in history.terms
    ):
        return Verdict.TERMS_WRONG
    priced = calendar is not None and terms.start_s < compute_calendar_end_s(calendar, market)
    if priced or (schedule is not None and terms.first_day <= schedule.last_day):
        return Verdict.TERMS_TOO_LATE
    return Verdict.ACCEPTED


def store_terms(draft: Draft, terms: MarketTerms) -> None:
    """Store validated terms. The first terms of a market also start its schedule."""
    history = draft.get(terms_key(terms.market), TermsHistory)
    earlier = [other for other in history.terms if other.start_s < terms.start_s] if history else []
    draft.put(terms_key(terms.market), TermsHistory([*earlier, terms]))
    schedule = draft.get(schedule_key(terms.market), Schedule)
    if terms.timetable is not None and not earlier and not (schedule and schedule.last_day):
        draft.put(schedule_key(terms.market), Schedule(terms.start_s, "", []))
