"""Grid tariffs per slot, set by the price authority before the slot opens."""

from gridpact.core.model import AccountMode, SlotPrices, SlotState, SlotTariff, Verdict
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.kernel import Account, system_key
from gridpact.ledger.rules.calendar import Run, calendar_key, with_run
from gridpact.ledger.rules.exclusive_billing import are_slots_taken
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call, DeferredContext, Rules, slots_of_range
from gridpact.ledger.rules.keys import slot_key, tariff_key
from gridpact.ledger.rules.schedule import DAY_MIN_S, schedule_tariff
from gridpact.ledger.rules.seats import needs_proposal
from gridpact.ledger.rules.terms import get_terms, get_terms_on, is_billing_day, is_real_market
from gridpact.ledger.rules.transactions import SetDayTariff, SetTariff


def network_account(region: str) -> str:
    """State key of a region's network fee account."""
    return system_key(f"network.{region}")


def leaves_room(tariff: SlotTariff | SlotPrices) -> bool:
    """Return whether the retail price exceeds the feed-in price plus the network fee.

    Ours: the condition S < U < B - G, under which both parties gain in [XIONG23], (26)-(31).
    """
    return (
        tariff.feed_in_micro_per_kwh + tariff.network_fee_micro_per_kwh
        < tariff.retail_micro_per_kwh
    )


def set_tariff(call: Call, body: SetTariff, _: None) -> Verdict:
    """Submit a tariff. Rejections: UNKNOWN_MARKET, RANGE_WRONG, TARIFF_WRONG, TOO_EARLY."""
    return _validate(call, body)


def set_day_tariff(call: Call, body: SetDayTariff, _: None) -> Verdict:
    """Submit a tariff for one day. Rejections: those of `set_tariff`."""
    return _validate(call, body)


def _validate(call: Call, body: SetTariff | SetDayTariff) -> Verdict:
    market = call.rules.markets.get(body.market)
    if market is None:
        return Verdict.UNKNOWN_MARKET
    starts = slots_of_range(call.rules, market, body.first_start_s, body.slots)
    if starts is None or not 0 < _last_length_s(market, body) < 2 * market.slot_length_s:
        return Verdict.RANGE_WRONG
    already_open = any(
        call.draft.entry(slot_key(body.market, start_s)) is not None for start_s in starts
    )
    if already_open or not (
        leaves_room(body.tariff) or _allows_any_tariff(call.rules, market, body)
    ):
        return Verdict.TARIFF_WRONG
    # The invoices and limits of real communities assume that imports cost money.
    if body.tariff.retail_micro_per_kwh < 0 and (
        is_real_market(call.draft, body.market)
        or not call.rules.mechanism(body.market).negative_retail
    ):
        return Verdict.TARIFF_WRONG
    # The terms of a day with a tariff are final, so pricing years ahead would block all proposals.
    terms = get_terms(call.draft, body.market, starts[0])
    if terms is None or terms.timetable is None or not needs_proposal(call.rules, call.draft):
        return Verdict.ACCEPTED
    earliest_s = starts[0] - terms.timetable.open_s - SECONDS_PER_DAY
    return Verdict.TOO_EARLY if call.time_s < earliest_s else Verdict.ACCEPTED


def _allows_any_tariff(rules: Rules, market: Market, body: SetTariff | SetDayTariff) -> bool:
    return isinstance(body, SetDayTariff) and rules.mechanism(market.market).any_tariff(market)


def _last_length_s(market: Market, body: SetTariff | SetDayTariff) -> int:
    return body.last_length_s if isinstance(body, SetDayTariff) else market.slot_length_s


def apply_set_tariff(claimed: DeferredContext, body: SetTariff | SetDayTariff, _: None) -> Verdict:
    """Put the prices in force for slots that have not opened.

    The standing prices of the day's terms bring the terms' windows with them.

    Rejections: TARIFF_WRONG, SLOTS_OVERLAP, and in a real market RANGE_WRONG if the billing day is
    no date or the slots do not fit the schedule, and PROPOSAL_REQUIRED if there are several
    validators and the prices differ from the terms.
    """
    draft, rules = claimed.draft, claimed.rules
    market = rules.markets[body.market]
    starts = range(
        body.first_start_s,
        body.first_start_s + body.slots * market.slot_length_s,
        market.slot_length_s,
    )
    if any(draft.get(slot_key(body.market, start_s), SlotState) is not None for start_s in starts):
        return Verdict.TARIFF_WRONG
    day, calendar = body.tariff.billing_day, None
    if not rules.aligned:  # starts that are multiples of one length cannot overlap
        run = Run(body.first_start_s, body.slots, _last_length_s(market, body))
        calendar = with_run(draft, market, run)
        period = range(starts[0], starts[-1] + run.last_length_s)
        if calendar is None or are_slots_taken(rules, draft, body.market, period, day):
            return Verdict.SLOTS_OVERLAP
    end_s = starts[-1] + _last_length_s(market, body)
    if is_real_market(draft, body.market) and not is_billing_day(day):
        return Verdict.RANGE_WRONG
    terms, is_governed = get_terms_on(draft, body.market, day), needs_proposal(rules, draft)
    is_agreed = terms is not None and body.tariff == terms.build_tariff(day)
    # Otherwise the price authority could change the agreed prices without a proposal.
    if is_governed and terms is not None and not is_agreed:
        return Verdict.PROPOSAL_REQUIRED
    min_length_s = DAY_MIN_S if is_governed else 0
    if not schedule_tariff(draft, body.market, day, starts, end_s, min_length_s, claimed.time_s):
        return Verdict.RANGE_WRONG
    network = network_account(body.tariff.region)
    if draft.entry(network) is None:
        draft.put(network, Account(int(AccountMode.POSTPAID), Account.NO_LIMIT, 0, 0))
    # If windows had transactions of their own, the price authority could leave them out.
    windows = terms.time_of_day if terms is not None and is_agreed else None
    for start_s in starts:
        tariff = windows.apply(body.tariff, start_s) if windows else body.tariff
        draft.put(tariff_key(body.market, start_s), tariff)
    if calendar is not None:
        draft.put(calendar_key(body.market), calendar)
    return Verdict.ACCEPTED
