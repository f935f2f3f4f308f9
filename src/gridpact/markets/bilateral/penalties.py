"""Damages and fines for defaults, charged at the end of a settlement round.

The counterparty is compensated exactly for its loss. An additional fine is shared among the members
who fulfilled their contracts in the round, in proportion to their credit.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from msgspec.structs import replace

from gridpact.core.model import BillLine, LineKind
from gridpact.core.units import floor_divide, split_by_largest_remainder
from gridpact.ledger.kernel import Draft, Leg, account_key, owner_of
from gridpact.ledger.rules.fulfilment import (
    JOINT,
    NETTED,
    FineBasis,
    Fines,
    records_fulfilment,
    update_fulfilment,
)
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import EndedRound
from gridpact.ledger.rules.postings import SlotPostings
from gridpact.ledger.settlement import trade_id
from gridpact.markets.bilateral.defaults import PLEDGE, Default, SlotDefaults, defaults_group
from gridpact.markets.bilateral.rules import (
    NETTING_SINCE,
    FineMode,
    JointDefault,
    PenaltyRules,
    bilateral_rules,
)

RATE_SCALE = 2**128
"""Denominator of a fine per unit of credit, so large that rounding moves far less than a nano."""


class SlotDefault(NamedTuple):
    """A default with the start of its slot."""

    start_s: int
    default: Default


class PairFine(NamedTuple):
    """The part of a member's fines that arises from its contracts with one counterparty."""

    amount_nano: int
    parties: Collection[str]


def fine_nano(rules: PenaltyRules, loss_nano: int, lost_credit_micro: int) -> int:
    """Return a member's fine for all its defaults of a round.

    Args:
        loss_nano: the counterparties' total loss.
        lost_credit_micro: decrease of the member's credit, in millionths of a point.
    """
    return _build_fine_basis(rules, loss_nano).compute_fine_nano(lost_credit_micro)


def _build_fine_basis(rules: PenaltyRules, loss_nano: int) -> FineBasis:
    is_scaled = int(rules.fine is FineMode.SCALED)
    return FineBasis(loss_nano, is_scaled, rules.fine_permille, rules.floor_permille)


def end_round(draft: Draft, market: Market, ended: EndedRound) -> None:
    """Release the escrow for a round's defaults, and post the penalties on credit notes."""
    rules = bilateral_rules(market).penalties
    day = ended.tariff.billing_day
    defaults = _release_defaults(draft, market.market, day)
    postings = SlotPostings(draft, ended.tariff)
    by_owner = penalties(rules, market.market, defaults, ended, draft.rules_version)
    for owner, lines in by_owner.items():
        postings.correct(owner, lines)  # a correction, because the bills have been issued
        if records_fulfilment(draft, market.market):
            # The lines of single trades have energy, and are in the record as shortfalls.
            amounts = {line.kind: line.amount_nano for line in lines if not line.energy_wh}
            fines = Fines(-amounts.get(LineKind.FINE, 0), amounts.get(LineKind.FINE_SHARE, 0))
            loss_nano = sum(record.default.loss_nano for record in defaults.get(owner, ()))
            basis = _build_fine_basis(rules, loss_nano) if fines.fine_nano else None
            update_fulfilment(
                draft, owner, market.market, day, fine_basis=basis, charged=fines, due=fines
            )
    postings.close()


def penalties(
    rules: PenaltyRules,
    market: str,
    defaults: Mapping[str, Sequence[SlotDefault]],
    ended: EndedRound,
    version: int,
) -> dict[str, list[BillLine]]:
    """Return the lines of damages, fines and fine shares, by member in id order.

    Args:
        defaults: the round's defaults by member, sorted by slot and trade.
        version: the version of the rules in force.

    Source: [XIONG23], (32)-(34). Ours: netting; a member that defaulted in the round gets no share;
    if no eligible member has credit, the fine goes to the market fund.
    """
    if not defaults:
        return {}
    first_s = min(record.start_s for records in defaults.values() for record in records)
    lines = _PenaltyLines(market, ended, first_s)
    netted_wh = {
        (owner, start_s, default.trade): default.missing_wh
        for owner, records in defaults.items()
        for start_s, default in records
        if default.joint == NETTED
    }
    fines: list[PairFine] = []
    for owner in sorted(defaults):
        to_share = _fines(rules, owner, defaults[owner], ended)
        lines.add_round_line(owner, LineKind.FINE, -sum(to_share.values()))
        for record in defaults[owner]:
            start_s, default = record
            other = default.counterparty
            due_wh = default.missing_wh - netted_wh.get((other, start_s, default.trade), 0)
            if default.joint != JOINT and due_wh > 0:
                due = SlotDefault(start_s, replace(default, missing_wh=due_wh))
                lines.add_trade_line(owner, LineKind.DAMAGES, due, -1)
                lines.add_trade_line(other, LineKind.DAMAGES, due, 1)
            elif rules.joint_default is JointDefault.SHARED:
                lines.add_trade_line(owner, LineKind.FINE, record, -1)
                to_share[other] += default.loss_nano
        fines += (PairFine(to_share[other], (owner, other)) for other in sorted(to_share))
    compliant = sorted(set(ended.traders) - set(ended.defaulters))
    credit_micro = {name: ended.after[name].credit_micro for name in compliant}
    share = share_pooled if version >= NETTING_SINCE else share_singly
    for name, amount_nano in share(fines, credit_micro).items():
        lines.add_round_line(name, LineKind.FINE_SHARE, amount_nano)
    return lines.list_by_member()


def share_singly(fines: Iterable[PairFine], credit_micro: Mapping[str, int]) -> dict[str, int]:
    """Share each fine by credit among these members, except its two parties.

    Source: [XIONG23], (34).
    """
    shares_nano = dict.fromkeys(credit_micro, 0)
    for amount_nano, parties in fines:
        names = [name for name in credit_micro if name not in parties]
        weights = [credit_micro[name] for name in names]
        if any(weights):  # The market fund keeps a fine that no member is entitled to.
            parts = split_by_largest_remainder(amount_nano, weights)
            for name, part_nano in zip(names, parts, strict=True):
                shares_nano[name] += part_nano
    return shares_nano


def share_pooled(fines: Iterable[PairFine], credit_micro: Mapping[str, int]) -> dict[str, int]:
    """Return the shares of `share_singly`, but rounded once instead of for each fine.

    Each fine pays a rate per unit of credit. A member gets the sum of all rates, less those of the
    fines to which it is a party, so the time grows with fines plus members and not their product.
    """
    total_micro = sum(credit_micro.values())
    own_rates = dict.fromkeys(credit_micro, 0)
    pool_nano = 0
    pool_rate = 0
    for amount_nano, parties in fines:
        excluded = [name for name in parties if name in credit_micro]
        if eligible_micro := total_micro - sum(credit_micro[name] for name in excluded):
            rate = floor_divide(amount_nano * RATE_SCALE, eligible_micro)
            pool_nano += amount_nano
            pool_rate += rate
            for name in excluded:
                own_rates[name] += rate
    weights = [credit_micro[name] * (pool_rate - own_rates[name]) for name in credit_micro]
    return dict(zip(credit_micro, split_by_largest_remainder(pool_nano, weights), strict=True))


def _release_defaults(draft: Draft, market: str, billing_day: str) -> dict[str, list[SlotDefault]]:
    """Release the escrow for a round's defaults, and return them sorted, by member."""
    defaults: dict[str, list[SlotDefault]] = {}
    for key in draft.group(defaults_group(market, billing_day)):
        stored = draft.require(key, SlotDefaults)
        owner, start = owner_of(key), key.rpartition("/")[2]
        draft.post(Leg(account_key(owner), stored.escrow_nano, -stored.escrow_nano))
        draft.delete(key)
        if start != PLEDGE:
            records = defaults.setdefault(owner, [])
            records += [SlotDefault(int(start), default) for default in stored.defaults]
    return {owner: sorted(records, key=_sort_key) for owner, records in defaults.items()}


def _sort_key(record: SlotDefault) -> tuple[int, int]:
    return record.start_s, record.default.trade


def _fines(
    rules: PenaltyRules, owner: str, records: Sequence[SlotDefault], ended: EndedRound
) -> dict[str, int]:
    """Return a member's fine, split by the counterparties of its defaulted contracts.

    The fine is 0 if the shortfall is within the tolerance; damages are still due.
    """
    losses: dict[str, int] = defaultdict(int)
    for record in records:
        losses[record.default.counterparty] += record.default.loss_nano
    others = sorted(losses)
    if owner not in ended.defaulters:
        return dict.fromkeys(others, 0)
    lost_micro = ended.before[owner].credit_micro - ended.after[owner].credit_micro
    fine = fine_nano(rules, sum(losses.values()), lost_micro)
    parts = split_by_largest_remainder(fine, [losses[other] for other in others])
    return dict(zip(others, parts, strict=True))


class _PenaltyLines:
    """Bill lines of one round's penalties, by member."""

    def __init__(self, market: str, ended: EndedRound, first_start_s: int) -> None:
        self._market, self._ended, self._first_s = market, ended, first_start_s
        self._lines: dict[str, list[BillLine]] = defaultdict(list)

    def list_by_member(self) -> dict[str, list[BillLine]]:
        """Return all lines, by member in id order."""
        return {owner: self._lines[owner] for owner in sorted(self._lines)}

    def add_trade_line(self, owner: str, kind: LineKind, record: SlotDefault, sign: int) -> None:
        """Add a line with the loss of one default; `sign` is 1 to receive it, -1 to pay it."""
        start_s, default = record
        reference = trade_id(self._market, start_s, default.trade)
        price_sum, amount = 2 * default.loss_micro_per_kwh, sign * default.loss_nano
        self._lines[owner].append(
            BillLine(start_s, kind, 0, reference, default.missing_wh, price_sum, amount)
        )

    def add_round_line(self, owner: str, kind: LineKind, amount_nano: int) -> None:
        """Add a bill line that covers the whole settlement round, unless its amount is 0."""
        if amount_nano:
            reference = f"{self._market}.{self._ended.tariff.billing_day}"
            self._lines[owner].append(
                BillLine(self._first_s, kind, 0, reference, 0, 0, amount_nano)
            )
