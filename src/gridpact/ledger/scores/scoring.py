"""On-ledger scores, which rate how well members fulfil their contracts in each round.

Deliveries are recorded when a slot becomes final, since readings may change until then. At the end
of a settlement round, `ledger.settlement.scores` updates the scores from all of them together.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence

import msgspec

from gridpact.core.model import Side, SlotState, SlotTariff
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.fulfilment import (
    RoundResult,
    list_estimated,
    records_fulfilment,
    update_fulfilment,
)
from gridpact.ledger.rules.genesis import Market, Scoring
from gridpact.ledger.rules.interfaces import EndedRound, Rules
from gridpact.ledger.rules.keys import (
    RoundDeal,
    RoundDeals,
    Rounds,
    dealt_key,
    rounds_key,
    score_key,
    slot_key,
)
from gridpact.ledger.rules.metered_settlement import latest_readings
from gridpact.ledger.scores.composite_scoring import (
    add_round_energy,
    has_composite_scores,
    update_composite_scores,
)
from gridpact.ledger.scores.participation import end_of_round
from gridpact.ledger.scores.rounds import ended_days
from gridpact.ledger.settlement.score_parts import ScoreParts, first_parts
from gridpact.ledger.settlement.scores import (
    Board,
    Delivery,
    ScoreRules,
    after_round,
    after_trades,
    is_default,
)

NEW_MEMBER = first_parts(has_quota=False)


def scores_of(draft: Draft, market: str) -> dict[str, ScoreParts]:
    """Return every member's score components in a market; unscored members get `NEW_MEMBER`."""
    members = [owner_of(key) for key in draft.group("metering")]
    return {
        member: draft.get(score_key(member, market), ScoreParts) or NEW_MEMBER for member in members
    }


def note_deliveries(draft: Draft, rules: Rules, market: Market, starts: range) -> None:
    """Add the energy delivered in newly final slots to sellers' and buyers' totals for scoring."""
    if market.scores is None:
        return
    by_day: dict[str, list[Delivery]] = defaultdict(list)
    for start_s in starts:
        slot = draft.require(slot_key(market.market, start_s), SlotState)
        slot_deliveries = rules.mechanism(market.market).deliveries(draft, market, start_s, slot)
        is_as_real = market.community_rules is not None or records_fulfilment(draft, market.market)
        if slot_deliveries and is_as_real:
            estimated = list_estimated(latest_readings(draft, market, start_s))
            slot_deliveries = [
                item for item in slot_deliveries if estimated.isdisjoint((item.seller, item.buyer))
            ]
        by_day[slot.tariff.billing_day] += slot_deliveries
    for day, deliveries in by_day.items():
        if has_composite_scores(rules, draft):
            add_round_energy(draft, market.market, day, deliveries)
        for owner, deals in aggregate_deals(deliveries).items():
            key = dealt_key(owner, market.market, day)
            stored = draft.get(key, RoundDeals)
            draft.put(key, RoundDeals(_merge_deals([*deals, *(stored.deals if stored else [])])))


def aggregate_deals(deliveries: Iterable[Delivery]) -> dict[str, list[RoundDeal]]:
    """Aggregate contracted and delivered energy per member and counterparty."""
    by_owner: dict[str, list[RoundDeal]] = defaultdict(list)
    for delivery in deliveries:
        for owner, other, side, kept_wh in (
            (delivery.seller, delivery.buyer, Side.OFFER, delivery.given_wh),
            (delivery.buyer, delivery.seller, Side.BID, delivery.taken_wh),
        ):
            new = RoundDeal(other, side, delivery.contracted_wh, kept_wh, int(delivery.failed))
            by_owner[owner].append(new)
    return {owner: _merge_deals(deals) for owner, deals in by_owner.items()}


def _merge_deals(deals: Iterable[RoundDeal]) -> list[RoundDeal]:
    merged: dict[tuple[str, Side], RoundDeal] = {}
    for new in deals:
        pair = new.counterparty, new.side
        previous = merged.get(pair)
        merged[pair] = (
            new
            if previous is None
            else RoundDeal(
                *pair,
                previous.contracted_wh + new.contracted_wh,
                previous.kept_wh + new.kept_wh,
                max(previous.failed, new.failed),
            )
        )
    return [merged[pair] for pair in sorted(merged)]


def score_rounds(draft: Draft, rules: Rules, market: Market, starts: range) -> None:
    """Update the scores for each settlement round that these slots complete."""
    if market.scores is None:
        return
    for tariff in ended_days(draft, market, starts):
        _end_round(draft, rules, market, market.scores, tariff)
        # This runs under every voting policy, since a successor chain may inherit open totals.
        update_composite_scores(draft, market.market, tariff.billing_day)


def _end_round(
    draft: Draft, rules: Rules, market: Market, scoring: Scoring, tariff: SlotTariff
) -> None:
    *formulas, _participation = msgspec.structs.astuple(scoring)
    score_rules = ScoreRules(*formulas)
    keys = draft.group(f"dealt/{market.market}/{tariff.billing_day}")
    dealt = {owner_of(key): draft.require(key, RoundDeals).deals for key in keys}
    ended = evaluate_round(tariff, scores_of(draft, market.market), dealt, score_rules)
    rules.mechanism(market.market).end_round(draft, market, ended)
    if records_fulfilment(draft, market.market):
        for owner, deals in dealt.items():
            result = _sum_round(deals, ended.before[owner], ended.after[owner], scoring)
            day = tariff.billing_day
            update_fulfilment(draft, owner, market.market, day, result=result, deals=deals)
    rounds = draft.get(rounds_key(market.market), Rounds)
    number = 1 if rounds is None else rounds.ended + 1
    board: Board = ended.after
    for score_part in rules.score_parts:
        board = score_part(draft, rules, board)
    took_part = end_of_round(draft, rules, market, number)
    after = after_round(board, round_number=number, rules=score_rules, **took_part._asdict())
    for member, parts in after.items():
        if parts != ended.before[member]:
            draft.put(score_key(member, market.market), parts)
    draft.put(rounds_key(market.market), Rounds(number))
    for key in keys:
        draft.delete(key)


def _sum_round(
    deals: Sequence[RoundDeal], before: ScoreParts, after: ScoreParts, scoring: Scoring
) -> RoundResult:
    sales = [deal for deal in deals if deal.side == Side.OFFER]
    purchases = [deal for deal in deals if deal.side == Side.BID]
    return RoundResult(
        sold_wh=sum(deal.contracted_wh for deal in sales),
        supplied_wh=sum(deal.kept_wh for deal in sales),
        bought_wh=sum(deal.contracted_wh for deal in purchases),
        consumed_wh=sum(deal.kept_wh for deal in purchases),
        tolerance_permille=scoring.tolerance_permille,
        before_micro=before.credit_micro,
        after_micro=after.credit_micro,
        restored_micro=0,
    )


def evaluate_round(
    tariff: SlotTariff,
    before: Board,
    dealt: Mapping[str, Sequence[RoundDeal]],
    numbers: ScoreRules,
) -> EndedRound:
    """Evaluate a round: the scores after its deliveries, and the members in default."""
    totals_wh = {
        owner: (sum(deal.contracted_wh for deal in deals), sum(deal.kept_wh for deal in deals))
        for owner, deals in dealt.items()
    }
    return EndedRound(
        tariff,
        before,
        after_trades(before, _join_deliveries(dealt), _line_faults(dealt), numbers),
        dealt.keys(),
        {owner for owner, volumes in totals_wh.items() if is_default(*volumes, numbers)},
    )


def _join_deliveries(dealt: Mapping[str, Sequence[RoundDeal]]) -> list[Delivery]:
    """Join the sellers' and buyers' deal records into deliveries."""
    taken_wh = {
        (deal.counterparty, buyer): deal.kept_wh
        for buyer, deals in dealt.items()
        for deal in deals
        if deal.side == Side.BID
    }
    return [
        Delivery(
            seller,
            deal.counterparty,
            deal.contracted_wh,
            deal.kept_wh,
            taken_wh[seller, deal.counterparty],
        )
        for seller, deals in dealt.items()
        for deal in deals
        if deal.side == Side.OFFER
    ]


def _line_faults(dealt: Mapping[str, Sequence[RoundDeal]]) -> dict[str, int]:
    return {
        seller: sum(deal.failed for deal in deals if deal.side == Side.OFFER)
        for seller, deals in dealt.items()
    }
