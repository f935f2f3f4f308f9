"""Scores on the ledger: how members of a market kept their contracts, round by round.

Deliveries are noted when a slot becomes final, since readings may change until then. At the end of
a settlement round all of them together move the scores, by the functions of
`ledger.settlement.scores`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence

import msgspec

from gridpact.core.model import Side, SlotState, SlotTariff
from gridpact.ledger.kernel import Draft, owner_of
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
from gridpact.ledger.rules.participation import end_of_round
from gridpact.ledger.rules.rounds import ended_days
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
    """Return the parts of every member's score in a market; who never traded has none yet."""
    members = [owner_of(key) for key in draft.group("metering")]
    return {
        member: draft.get(score_key(member, market), ScoreParts) or NEW_MEMBER for member in members
    }


def note_deliveries(draft: Draft, rules: Rules, market: Market, starts: range) -> None:
    """Add up what both sides kept of the contracts of slots that become final."""
    if market.scores is None:
        return
    by_day: dict[str, list[Delivery]] = defaultdict(list)
    for start_s in starts:
        slot = draft.require(slot_key(market.market, start_s), SlotState)
        found = rules.mechanism(market.market).deliveries(draft, market, start_s, slot)
        by_day[slot.tariff.billing_day] += found
    for day, deliveries in by_day.items():
        for owner, deals in added_up(deliveries).items():
            key = dealt_key(owner, market.market, day)
            held = draft.get(key, RoundDeals)
            draft.put(key, RoundDeals(_together([*deals, *(held.deals if held else [])])))


def added_up(deliveries: Iterable[Delivery]) -> dict[str, list[RoundDeal]]:
    """Return what each member contracted with each other one, and kept of it."""
    noted: dict[str, list[RoundDeal]] = defaultdict(list)
    for each in deliveries:
        for owner, other, side, kept_wh in (
            (each.seller, each.buyer, Side.OFFER, each.given_wh),
            (each.buyer, each.seller, Side.BID, each.taken_wh),
        ):
            new = RoundDeal(other, side, each.contracted_wh, kept_wh, int(each.failed))
            noted[owner].append(new)
    return {owner: _together(deals) for owner, deals in noted.items()}


def _together(deals: Iterable[RoundDeal]) -> list[RoundDeal]:
    found: dict[tuple[str, Side], RoundDeal] = {}
    for new in deals:
        pair = new.counterparty, new.side
        held = found.get(pair)
        found[pair] = (
            new
            if held is None
            else RoundDeal(
                *pair,
                held.contracted_wh + new.contracted_wh,
                held.kept_wh + new.kept_wh,
                max(held.failed, new.failed),
            )
        )
    return [found[pair] for pair in sorted(found)]


def score_rounds(draft: Draft, rules: Rules, market: Market, starts: range) -> None:
    """Move the scores at the end of each settlement round that these slots end."""
    if market.scores is None:
        return
    for tariff in ended_days(draft, market, starts):
        _end_round(draft, rules, market, market.scores, tariff)


def _end_round(
    draft: Draft, rules: Rules, market: Market, scoring: Scoring, tariff: SlotTariff
) -> None:
    *formulas, _participation = msgspec.structs.astuple(scoring)
    numbers = ScoreRules(*formulas)
    keys = draft.group(f"dealt/{market.market}/{tariff.billing_day}")
    dealt = {owner_of(key): draft.require(key, RoundDeals).deals for key in keys}
    ended = judged(tariff, scores_of(draft, market.market), dealt, numbers)
    rules.mechanism(market.market).end_round(draft, market, ended)
    held = draft.get(rounds_key(market.market), Rounds)
    number = 1 if held is None else held.ended + 1
    board: Board = ended.after
    for score_part in rules.score_parts:
        board = score_part(draft, rules, board)
    took_part = end_of_round(draft, rules, market, number)
    after = after_round(board, round_number=number, rules=numbers, **took_part._asdict())
    for member, parts in after.items():
        if parts != ended.before[member]:
            draft.put(score_key(member, market.market), parts)
    draft.put(rounds_key(market.market), Rounds(number))
    for key in keys:
        draft.delete(key)


def judged(
    tariff: SlotTariff,
    before: Board,
    dealt: Mapping[str, Sequence[RoundDeal]],
    numbers: ScoreRules,
) -> EndedRound:
    """Return a round with the scores that its contracts lead to, and who did not keep them."""
    kept = {
        owner: (sum(deal.contracted_wh for deal in deals), sum(deal.kept_wh for deal in deals))
        for owner, deals in dealt.items()
    }
    return EndedRound(
        tariff,
        before,
        after_trades(before, _metered(dealt), _line_faults(dealt), numbers),
        dealt.keys(),
        {owner for owner, volumes in kept.items() if is_default(*volumes, numbers)},
    )


def _metered(dealt: Mapping[str, Sequence[RoundDeal]]) -> list[Delivery]:
    """Join both sides' notes of what they dealt with each other."""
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
