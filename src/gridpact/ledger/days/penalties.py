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
from gridpact.core.units import floor_divide, split_by_largest_remainder
from gridpact.ledger.days.corrections import DividedDay, SlotShare
from gridpact.ledger.days.records import read_by_member
from gridpact.ledger.days.trading import NO_ENERGY, BillableEnergy, DayPrices
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.fulfilment import (
    FULFILMENT_LEAF,
    Fines,
    Fulfilment,
    Shortfall,
    fulfilment_key,
)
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
        charged = self.stored.undo_corrections()
        return self.corrected.sum_nano(self.owner) - charged.sum_nano(self.owner)


def reassess_penalties(
    draft: Draft, market: str, prices: DayPrices, divided: DividedDay
) -> dict[str, Reassessment]:
    """Return the members' records of a final day by the latest readings.

    The amounts depend on no earlier correction, so the first readings bring back the first amounts.
    """
    stored = read_by_member(draft, FULFILMENT_LEAF.name, market, prices.day, Fulfilment)
    if all(record.result is None for record in stored.values()):
        return {}  # The day is not final, so its readings still replace the shortfalls themselves.
    excused: dict[Shortfall, Shortfall] = {}
    for owner, record in stored.items():
        own = [item for item in record.shortfalls if item.debtor == owner]
        excused |= _excuse(own, prices, divided)
    corrected = {}
    for owner, record in stored.items():
        shortfalls = [excused[item] for item in record.shortfalls]
        corrected[owner] = _reduce_fine(owner, replace(record, shortfalls=shortfalls))
    # A refunded fine comes out of all shares alike, because a record does not name their sources.
    charged_nano = sum(_sum_fines_nano(record.undo_corrections()) for record in stored.values())
    refund_nano = charged_nano - sum(map(_sum_fines_nano, corrected.values()))
    # On the day of an upgrade, the shares may include joint fines that are in no record.
    pool_nano = max(charged_nano, sum(record.charged.share_nano for record in stored.values()))
    for owner, record in corrected.items():
        share_nano = record.charged.share_nano
        if refund_nano:
            share_nano = floor_divide(share_nano * (pool_nano - refund_nano), pool_nano)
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


def _excuse(
    own: Sequence[Shortfall], prices: DayPrices, divided: DividedDay
) -> dict[Shortfall, Shortfall]:
    """Return each of a debtor's shortfalls with its part of the energy that corrections found."""
    groups: dict[tuple[int, Side], list[Shortfall]] = defaultdict(list)
    for shortfall in own:
        groups[shortfall.start_s, shortfall.side].append(shortfall)
    index_of = {slot.start_s: index for index, slot in enumerate(prices.slots)} if own else {}
    excused = {}
    for (start_s, _), group in groups.items():
        index, missing_wh = index_of[start_s], [shortfall.missing_wh for shortfall in group]
        before_wh = _compute_surplus_wh(group, divided.settled, index)
        added_wh = _compute_surplus_wh(group, divided.corrected, index) - before_wh
        parts_wh = split_by_largest_remainder(min(max(0, added_wh), sum(missing_wh)), missing_wh)
        for shortfall, part_wh in zip(group, parts_wh, strict=True):
            excused[shortfall] = replace(shortfall, excused_wh=part_wh)
    return excused


def _compute_surplus_wh(
    group: Sequence[Shortfall], shares: Mapping[str, Sequence[SlotShare]], index: int
) -> int:
    """Return a debtor's metered energy in a slot, less any that microgrids sent it.

    A microgrid's buyer owes only for energy that was sent, so its seller's readings count too.
    """

    def get_energy(owner: str) -> BillableEnergy:
        return shares[owner][index].energy if owner in shares else NO_ENERGY

    own = get_energy(group[0].debtor)
    energy_wh = own.export_wh if group[0].side == Side.OFFER else own.import_wh
    for item in group:
        if item.offered_wh:
            export_wh = min(get_energy(item.creditor).export_wh, item.offered_wh)
            energy_wh -= floor_divide(item.contracted_wh * export_wh, item.offered_wh)
    return energy_wh


def _reduce_fine(owner: str, record: Fulfilment) -> Fulfilment:
    """Return a record whose fine and lost credit match the shortfall that remains."""
    own = [item for item in record.shortfalls if item.debtor == owner]
    excused_wh = sum(item.excused_wh for item in own)
    if (result := record.result) is None or not excused_wh:
        return replace(record, due=record.charged)
    contracted_wh = result.sold_wh + result.bought_wh
    unmet_wh = contracted_wh - result.supplied_wh - result.consumed_wh
    # On the day of an upgrade, the score also counts slots whose shortfalls are in no record.
    missing_wh = max(unmet_wh, sum(item.missing_wh for item in own))
    left_wh = missing_wh - excused_wh
    # Scores may count only a part of a large contract, so their shortfall shrinks in proportion.
    delivered_wh = contracted_wh - floor_divide(unmet_wh * left_wh, missing_wh)
    rules = ScoreRules(tolerance_permille=result.tolerance_permille)
    if not is_default(contracted_wh, delivered_wh, rules):
        left_wh = 0
    # A fine is the loss times the lost credit, and both are proportional to the shortfall.
    fine_nano = floor_divide(record.charged.fine_nano * left_wh**2, missing_wh**2)
    lost_micro = max(0, result.before_micro - result.after_micro)
    restored_micro = lost_micro - floor_divide(lost_micro * left_wh, missing_wh)
    # Restored credit is never taken back, since later days have built on it.
    result = replace(result, restored_micro=max(result.restored_micro, restored_micro))
    return replace(record, result=result, due=Fines(fine_nano, record.charged.share_nano))


def _sum_fines_nano(record: Fulfilment) -> int:
    """Return the sum of a member's fine and its payments for joint defaults."""
    return record.due.fine_nano + sum(item.due_nano for item in record.shortfalls if item.joint)
