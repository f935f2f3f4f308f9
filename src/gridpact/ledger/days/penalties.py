"""Refunds of damages, fines and lost credit after a final day's readings were corrected.

A correction only ever excuses a shortfall. It creates none, just as it creates no trade, so nobody
gets a penalty for a day that once looked fulfilled.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from msgspec.structs import replace

from gridpact.core.model import BillLine, LineKind, Side
from gridpact.core.units import floor_divide, money_nano, split_by_largest_remainder
from gridpact.ledger.days.corrections import DividedDay
from gridpact.ledger.days.records import read_by_member
from gridpact.ledger.days.trading import DayPrices
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.fulfilment import (
    FULFILMENT_LEAF,
    Fines,
    Fulfilment,
    Shortfall,
    fulfilment_key,
)
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import score_key
from gridpact.ledger.rules.postings import SlotPostings
from gridpact.ledger.settlement.score_parts import SCORE_MAX_MICRO, ScoreParts
from gridpact.ledger.settlement.scores import ScoreRules, is_default


class Reassessment(NamedTuple):
    """A member's record as it is stored, and as the latest readings make it."""

    owner: str
    stored: Fulfilment
    corrected: Fulfilment

    @property
    def refund_nano(self) -> int:
        """The difference from the penalties on the daily bill; + = the member receives it."""
        shortfalls = [replace(item, excused_wh=0) for item in self.stored.shortfalls]
        charged = replace(self.stored, shortfalls=shortfalls, due=self.stored.charged)
        return self.corrected.sum_nano(self.owner) - charged.sum_nano(self.owner)


def reassess_penalties(
    draft: Draft, market: Market, prices: DayPrices, divided: DividedDay
) -> dict[str, Reassessment]:
    """Return the members' records of a final day by the latest readings.

    The amounts depend on no earlier correction, so the first readings bring back the first amounts.
    """
    stored = read_by_member(draft, FULFILMENT_LEAF.name, market.market, prices.day, Fulfilment)
    excused: dict[Shortfall, Shortfall] = {}
    for owner, record in stored.items():
        own = [item for item in record.shortfalls if item.debtor == owner]
        excused |= _excuse(own, _find_added_wh(owner, prices, divided) if own else {})
    rules = ScoreRules(tolerance_permille=market.scores.tolerance_permille if market.scores else 0)
    corrected = {}
    for owner, record in stored.items():
        shortfalls = [excused[item] for item in record.shortfalls]
        corrected[owner] = _reduce_fine(owner, replace(record, shortfalls=shortfalls), rules)
    # A refunded fine comes out of all shares alike, because a record does not name their sources.
    charged_nano = sum(_sum_fines_nano(record, is_corrected=False) for record in corrected.values())
    due_nano = sum(_sum_fines_nano(record, is_corrected=True) for record in corrected.values())
    for owner, record in corrected.items():
        share_nano = record.charged.share_nano
        if charged_nano:
            share_nano = floor_divide(share_nano * due_nano, charged_nano)
        corrected[owner] = replace(record, due=Fines(record.due.fine_nano, share_nano))
    return {owner: Reassessment(owner, stored[owner], corrected[owner]) for owner in stored}


def post_refunds(
    postings: SlotPostings, market: str, day: str, reassessments: Iterable[Reassessment]
) -> None:
    """Store the changed records, and apply their changes to the members' accounts and credit."""
    draft = postings.draft
    for owner, stored, corrected in reassessments:
        if corrected == stored:
            continue
        draft.put(fulfilment_key(owner, market, day), corrected)
        # Refunds of damages cancel out. The market fund takes what is left of those of fines.
        amount_nano = corrected.sum_nano(owner) - stored.sum_nano(owner)
        postings.book_difference(owner, [], [BillLine(0, LineKind.FINE, 0, "", 0, 0, amount_nano)])
        before, after, key = stored.result, corrected.result, score_key(owner, market)
        if before and after and before != after and (parts := draft.get(key, ScoreParts)):
            credit_micro = parts.credit_micro + after.restored_micro - before.restored_micro
            draft.put(key, replace(parts, credit_micro=min(SCORE_MAX_MICRO, credit_micro)))


def _find_added_wh(
    owner: str, prices: DayPrices, divided: DividedDay
) -> dict[tuple[int, Side], int]:
    """Return the export and import that corrections have added to a member's slots."""
    added_wh = {}
    for slot, settled, latest in zip(
        prices.slots, divided.settled.get(owner, ()), divided.corrected.get(owner, ()), strict=False
    ):
        added_wh[slot.start_s, Side.OFFER] = latest.energy.export_wh - settled.energy.export_wh
        added_wh[slot.start_s, Side.BID] = latest.energy.import_wh - settled.energy.import_wh
    return added_wh


def _excuse(
    own: Sequence[Shortfall], added_wh: Mapping[tuple[int, Side], int]
) -> dict[Shortfall, Shortfall]:
    """Split a debtor's added energy among its shortfalls; return the new one for each."""
    groups: dict[tuple[int, Side], list[Shortfall]] = defaultdict(list)
    for shortfall in own:
        groups[shortfall.start_s, shortfall.side].append(shortfall)
    excused = {}
    for register, group in groups.items():
        missing_wh = [shortfall.missing_wh for shortfall in group]
        found_wh = min(max(0, added_wh.get(register, 0)), sum(missing_wh))
        parts_wh = split_by_largest_remainder(found_wh, missing_wh)
        for shortfall, part_wh in zip(group, parts_wh, strict=True):
            excused[shortfall] = replace(shortfall, excused_wh=part_wh)
    return excused


def _reduce_fine(owner: str, record: Fulfilment, rules: ScoreRules) -> Fulfilment:
    """Return a record whose fine and lost credit match the shortfall that remains."""
    own = [item for item in record.shortfalls if item.debtor == owner]
    missing_wh = sum(item.missing_wh for item in own)
    left_wh = missing_wh - sum(item.excused_wh for item in own)
    if (result := record.result) is None or left_wh == missing_wh:
        return replace(record, due=record.charged)
    # Scores may count only a part of a large contract, so their shortfall shrinks in proportion.
    contracted_wh = result.sold_wh + result.bought_wh
    unmet_wh = contracted_wh - result.supplied_wh - result.consumed_wh
    delivered_wh = contracted_wh - floor_divide(unmet_wh * left_wh, missing_wh)
    if not is_default(contracted_wh, delivered_wh, rules):
        left_wh = 0
    # A fine is the loss times the lost credit, and both are proportional to the shortfall.
    fine_nano = floor_divide(record.charged.fine_nano * left_wh**2, missing_wh**2)
    lost_micro = max(0, result.before_micro - result.after_micro)
    restored_micro = lost_micro - floor_divide(lost_micro * left_wh, missing_wh)
    # Restored credit is never taken back, since later days have built on it.
    result = replace(result, restored_micro=max(result.restored_micro, restored_micro))
    return replace(record, result=result, due=Fines(fine_nano, record.charged.share_nano))


def _sum_fines_nano(record: Fulfilment, *, is_corrected: bool) -> int:
    """Return all that a member pays to those who fulfilled their contracts."""
    joint = [item for item in record.shortfalls if item.joint]
    if is_corrected:
        return record.due.fine_nano + sum(item.due_nano for item in joint)
    joint_nano = sum(money_nano(item.price_micro_per_kwh, item.missing_wh) for item in joint)
    return record.charged.fine_nano + joint_nano
