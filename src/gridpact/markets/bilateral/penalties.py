"""At the end of a settlement round, who did not keep a contract pays.

The other side gets what it lost, to the unit. A fine comes on top and goes to members who kept
their contracts of the round, in proportion to their credit.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from gridpact.core.model import BillLine, LineKind
from gridpact.core.units import ceil_divide, floor_divide, split_by_largest_remainder
from gridpact.ledger.kernel import Draft, Leg, account_key, owner_of
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import EndedRound
from gridpact.ledger.rules.postings import SlotPostings
from gridpact.ledger.settlement import trade_id
from gridpact.ledger.settlement.score_parts import PERMILLE, SCORE_MAX_MICRO
from gridpact.markets.bilateral.defaults import PLEDGE, Default, SlotDefaults, defaults_group
from gridpact.markets.bilateral.rules import (
    FineMode,
    JointDefault,
    PenaltyRules,
    bilateral_rules,
)


class Noted(NamedTuple):
    """A default with the slot it was in."""

    start_s: int
    default: Default


def fine_nano(rules: PenaltyRules, loss_nano: int, lost_credit_micro: int) -> int:
    """Return a member's fine for all its defaults of a round.

    Args:
        loss_nano: what all of them cost the other sides.
        lost_credit_micro: by how much its credit fell, in millionths of a point.

    Source: [XIONG23], (32)-(33), second summand. Ours: the mode that scales it with the loss, and
    the floor.
    """
    if rules.fine is FineMode.POINTS:
        fine = rules.fine_permille * lost_credit_micro  # 10^9 nano for 10^6, in thousandths
    else:
        weighed = loss_nano * rules.fine_permille * lost_credit_micro
        fine = floor_divide(weighed, PERMILLE * SCORE_MAX_MICRO)
    return max(fine, ceil_divide(loss_nano * rules.floor_permille, PERMILLE))


def end_round(draft: Draft, market: Market, ended: EndedRound) -> None:
    """Free what was held for the defaults of a round, and put what they cost on credit notes."""
    rules = bilateral_rules(market).penalties
    noted = _released(draft, market.market, ended.tariff.billing_day)
    postings = SlotPostings(draft, ended.tariff)
    for owner, lines in penalties(rules, market.market, noted, ended).items():
        postings.correct(owner, lines)  # bills have been issued
    postings.close()


def penalties(
    rules: PenaltyRules, market: str, noted: Mapping[str, Sequence[Noted]], ended: EndedRound
) -> dict[str, list[BillLine]]:
    """Return the lines of damages, fines and shares of fines, by member in id order.

    Args:
        noted: defaults of the round by member, in order of slots and trades.

    Source: [XIONG23], (32)-(34). Ours: who defaulted itself in the round gets no share; where
    nobody who may has credit, the market fund gets the fine.
    """
    if not noted:
        return {}
    first_s = min(each.start_s for mine in noted.values() for each in mine)
    page = _Page(market, ended, first_s)
    for owner in sorted(noted):
        to_share = _fines(rules, owner, noted[owner], ended)
        page.of_round(owner, LineKind.FINE, -sum(to_share.values()))
        for each in noted[owner]:
            other = each.default.counterparty
            if not each.default.joint:
                page.of_trade(owner, LineKind.DAMAGES, each, -1)
                page.of_trade(other, LineKind.DAMAGES, each, 1)
            elif rules.joint_default is JointDefault.SHARED:
                page.of_trade(owner, LineKind.FINE, each, -1)
                to_share[other] += each.default.loss_nano
        for other in sorted(to_share):
            page.share(to_share[other], {owner, other})
    return page.close()


def _released(draft: Draft, market: str, billing_day: str) -> dict[str, list[Noted]]:
    """Free what is held for the defaults of a round and return them by member, in order."""
    noted: dict[str, list[Noted]] = {}
    for key in draft.group(defaults_group(market, billing_day)):
        held = draft.require(key, SlotDefaults)
        owner, start = owner_of(key), key.rpartition("/")[2]
        draft.post(Leg(account_key(owner), held.escrow_nano, -held.escrow_nano))
        draft.delete(key)
        if start != PLEDGE:
            mine = noted.setdefault(owner, [])
            mine += [Noted(int(start), default) for default in held.defaults]
    return {owner: sorted(mine, key=_place) for owner, mine in noted.items()}


def _place(noted: Noted) -> tuple[int, int]:
    return noted.start_s, noted.default.trade


def _fines(
    rules: PenaltyRules, owner: str, noted: Sequence[Noted], ended: EndedRound
) -> dict[str, int]:
    """Return a member's fine in parts, by the other side of the contracts that it did not keep.

    None where the tolerance excuses it: the other side is made whole all the same.
    """
    losses: dict[str, int] = defaultdict(int)
    for each in noted:
        losses[each.default.counterparty] += each.default.loss_nano
    others = sorted(losses)
    if owner not in ended.defaulters:
        return dict.fromkeys(others, 0)
    lost_micro = ended.before[owner].credit_micro - ended.after[owner].credit_micro
    fine = fine_nano(rules, sum(losses.values()), lost_micro)
    parts = split_by_largest_remainder(fine, [losses[other] for other in others])
    return dict(zip(others, parts, strict=True))


class _Page:
    """Bill lines of one round's penalties, by member."""

    def __init__(self, market: str, ended: EndedRound, first_start_s: int) -> None:
        self._market, self._ended, self._first_s = market, ended, first_start_s
        self._lines: dict[str, list[BillLine]] = defaultdict(list)
        self._shares: dict[str, int] = defaultdict(int)
        after = ended.after
        self._keepers = {
            name: after[name].credit_micro
            for name in sorted(set(ended.traders) - set(ended.defaulters))
        }

    def share(self, amount_nano: int, sides: Collection[str]) -> None:
        """Share a fine among members who kept their contracts and are no side of this one.

        Source: [XIONG23], (34).
        """
        names = [name for name in self._keepers if name not in sides]
        weights = [self._keepers[name] for name in names]
        if not any(weights):
            return  # the market fund is the other side of what nobody gets
        for name, part in zip(names, split_by_largest_remainder(amount_nano, weights), strict=True):
            self._shares[name] += part

    def close(self) -> dict[str, list[BillLine]]:
        """Add what members get of fines, and return all lines."""
        for name, amount_nano in self._shares.items():
            self.of_round(name, LineKind.FINE_SHARE, amount_nano)
        return {owner: self._lines[owner] for owner in sorted(self._lines)}

    def of_trade(self, owner: str, kind: LineKind, noted: Noted, sign: int) -> None:
        """Add a line with the loss of one default; `sign` is 1 for who gets it."""
        start_s, default = noted
        reference = trade_id(self._market, start_s, default.trade)
        price_sum, amount = 2 * default.loss_micro_per_kwh, sign * default.loss_nano
        self._lines[owner].append(
            BillLine(start_s, kind, 0, reference, default.missing_wh, price_sum, amount)
        )

    def of_round(self, owner: str, kind: LineKind, amount_nano: int) -> None:
        """Add a line for the whole round, unless it is 0."""
        if amount_nano:
            reference = f"{self._market}.{self._ended.tariff.billing_day}"
            self._lines[owner].append(
                BillLine(self._first_s, kind, 0, reference, 0, 0, amount_nano)
            )
