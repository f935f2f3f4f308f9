"""Refunds of damages, fines and lost credit after corrections of a final day.

A correction only ever excuses a shortfall. It creates none, just as it creates no trade, so nobody
gets a penalty for a day that once looked fulfilled. A contract is void if one of its parties turns
out not to have been a member on that day. Netted shortfalls are set against the creditor's latest
reading, so their damages can rise too, up to those for the whole shortfall.
"""

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from msgspec.structs import replace

from gridpact.core.model import BillLine, LineKind, Side
from gridpact.core.units import floor_divide, money_nano, split_by_largest_remainder
from gridpact.ledger.days.corrections import DividedDay
from gridpact.ledger.days.intervals import DayReadings
from gridpact.ledger.days.records import read_by_member
from gridpact.ledger.days.trading import NO_ENERGY
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.fulfilment import (
    FULFILMENT_LEAF,
    JOINT,
    EnergyByContract,
    Fines,
    Fulfilment,
    Shortfall,
    fulfilment_key,
    net_shortfalls,
)
from gridpact.ledger.rules.keys import score_key
from gridpact.ledger.rules.obligations import Allocation, allocate_reading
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
    draft: Draft, market: str, day: DayReadings, divided: DividedDay
) -> dict[str, Reassessment]:
    """Return the members' records of a final day by the latest readings and memberships.

    The amounts depend on no earlier correction, so the first readings bring back the first amounts.
    """
    stored = read_by_member(draft, FULFILMENT_LEAF.name, market, day.prices.day, Fulfilment)
    if all(record.result is None for record in stored.values()):
        return {}  # The day is not final, so its readings still replace the shortfalls themselves.
    missing_wh, corrected = _compute_missing_wh(stored, day, divided), {}
    for owner, record in stored.items():
        shortfalls = [_excuse(item, missing_wh, day) for item in record.shortfalls]
        # Netting comes second, because it lowers only the damages.
        fined = _reduce_fine(owner, replace(record, shortfalls=shortfalls), day)
        corrected[owner] = replace(fined, shortfalls=net_shortfalls(shortfalls, missing_wh))
    for owner, share_nano in _split_fines(corrected, day).items():
        record = corrected[owner]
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


def _compute_missing_wh(
    records: Mapping[str, Fulfilment], day: DayReadings, divided: DividedDay
) -> EnergyByContract:
    """Allocate the latest readings to the contracts that are not void, as the market would have."""
    index_of = {slot.start_s: index for index, slot in enumerate(day.prices.slots)}
    groups = [(owner, group) for owner, record in records.items() for group in record.obligations]
    covered_wh: EnergyByContract = {}
    missing_wh: EnergyByContract = {}
    # Sellers come first, because a microgrid's buyer owes only for the energy that they sent.
    for owner, group in sorted(groups, key=lambda pair: pair[1].side != Side.OFFER):
        start_s, shares = group.start_s, divided.corrected.get(owner)
        energy = shares[index_of[start_s]].energy if shares else NO_ENERGY
        reading_wh = energy.export_wh if group.side == Side.OFFER else energy.import_wh
        valid = [item for item in group.obligations if _is_valid(day, owner, item.counterparty)]
        due_wh = [item.energy_wh for item in valid]
        if group.allocation == Allocation.AS_SENT:
            due_wh = [covered_wh.get((start_s, i.number, Side.OFFER), i.energy_wh) for i in valid]
        # An estimated export must not use up a buyer's import. A debtor's reading is measured.
        parts_wh = allocate_reading(group.allocation, 0 if energy.estimated else reading_wh, due_wh)
        for item, energy_wh, part_wh in zip(valid, due_wh, parts_wh, strict=True):
            key = start_s, item.number, group.side
            covered_wh[key], missing_wh[key] = part_wh, energy_wh - part_wh
    return missing_wh


def _is_valid(day: DayReadings, owner: str, counterparty: str) -> bool:
    """Return whether contracts between two parties count on this day."""
    return day.takes_part(owner) and day.takes_part(counterparty)


def _excuse(item: Shortfall, missing_wh: EnergyByContract, day: DayReadings) -> Shortfall:
    """Return a shortfall with the part of it for which nothing is due any more."""
    if not _is_valid(day, item.debtor, item.creditor):
        return replace(item, excused_wh=item.missing_wh, void=1)
    left_wh = missing_wh.get((item.start_s, item.number, item.side), item.missing_wh)
    return replace(item, excused_wh=max(0, item.missing_wh - left_wh), void=0)


def _reduce_fine(owner: str, record: Fulfilment, day: DayReadings) -> Fulfilment:
    """Return a record whose fine and lost credit match the shortfalls that remain."""
    if (result := record.result) is None:
        return record
    own = [item for item in record.shortfalls if item.debtor == owner]
    contracted_wh = delivered_wh = 0
    valid = [deal for deal in record.deals if _is_valid(day, owner, deal.counterparty)]
    for deal in valid:
        items = [i for i in own if (i.creditor, i.side) == (deal.counterparty, deal.side)]
        if unmet_wh := deal.contracted_wh - deal.kept_wh:
            # On the day of an upgrade, the score also counts shortfalls that are in no record.
            missing_wh = max(unmet_wh, sum(item.missing_wh for item in items))
            left_wh = missing_wh - sum(item.excused_wh for item in items)
            # Scores may count only a part of a large contract, which shrinks in proportion.
            unmet_wh = floor_divide(unmet_wh * left_wh, missing_wh)
        contracted_wh += deal.contracted_wh
        delivered_wh += deal.contracted_wh - unmet_wh
    fine_nano = lost_micro = 0
    rules = ScoreRules(tolerance_permille=result.tolerance_permille)
    if is_default(contracted_wh, delivered_wh, rules):
        credit_micro = result.before_micro
        lost_micro = credit_micro - floor_divide(credit_micro * delivered_wh, contracted_wh)
        if (basis := record.fine_basis) is not None:
            excused_nano = sum(money_nano(i.loss_micro_per_kwh, i.excused_wh) for i in own)
            basis = replace(basis, loss_nano=basis.loss_nano - excused_nano)
            fine_nano = min(record.charged.fine_nano, basis.compute_fine_nano(lost_micro))
    # Restored credit is never taken back, since later days have built on it.
    restored_micro = result.before_micro - result.after_micro - lost_micro
    result = replace(
        result,
        sold_wh=sum(deal.contracted_wh for deal in valid if deal.side == Side.OFFER),
        supplied_wh=sum(deal.kept_wh for deal in valid if deal.side == Side.OFFER),
        bought_wh=sum(deal.contracted_wh for deal in valid if deal.side == Side.BID),
        consumed_wh=sum(deal.kept_wh for deal in valid if deal.side == Side.BID),
        restored_micro=max(result.restored_micro, restored_micro),
    )
    return replace(record, result=result, due=Fines(fine_nano, record.charged.share_nano))


def _split_fines(records: Mapping[str, Fulfilment], day: DayReadings) -> dict[str, int]:
    """Return each member's share of the fines that remain, in the proportions of the first shares.

    A refunded fine comes out of all shares alike, because a record does not name their sources.
    """
    charged_nano = sum(_sum_fines_nano(record.undo_corrections()) for record in records.values())
    refund_nano = charged_nano - sum(map(_sum_fines_nano, records.values()))
    shared_nano = sum(record.charged.share_nano for record in records.values())
    # On the day of an upgrade, the shares may include joint fines that are in no record.
    pool_nano = max(charged_nano, shared_nano)
    weights = [own.charged.share_nano if day.takes_part(o) else 0 for o, own in records.items()]
    if not any(weights):
        return dict.fromkeys(records, 0)  # The market fund keeps fines that nobody is entitled to.
    total_nano = floor_divide(shared_nano * (pool_nano - refund_nano), pool_nano)
    return dict(zip(records, split_by_largest_remainder(total_nano, weights), strict=True))


def _sum_fines_nano(record: Fulfilment) -> int:
    """Return the sum of a member's fine and its payments for joint defaults."""
    joint_nano = sum(item.due_nano for item in record.shortfalls if item.joint == JOINT)
    return record.due.fine_nano + joint_nano
