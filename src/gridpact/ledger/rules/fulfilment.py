"""A real market's daily record of each member's fulfilled contracts, damages and fines.

Contracts and readings leave the state at `final`. This record stays until the day ends, so that
members can see what each penalty was for, and a corrected reading can still refund it.
"""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from operator import attrgetter
from typing import Annotated

from msgspec import Meta
from msgspec.structs import replace

from gridpact.core.codec import Name, Natural, PositiveQuantity, Wire
from gridpact.core.model import Quality, Side
from gridpact.core.model.certificates import Flag
from gridpact.core.units import PERMILLE, ceil_divide, floor_divide, money_nano
from gridpact.ledger.kernel import Draft, Privacy
from gridpact.ledger.rules.keys import Leaf, RoundDeal, of_slot
from gridpact.ledger.rules.metered_settlement import Readings
from gridpact.ledger.rules.obligations import SlotObligations
from gridpact.ledger.rules.terms import is_real_market
from gridpact.ledger.settlement.score_parts import SCORE_MAX_MICRO, PartMicro

FULFILMENT_SINCE = 7
"""First version of the rules that keeps these records, and corrects penalties after `final`."""
JOINT, NETTED = 1, 2
"""The values of `Shortfall.joint` besides 0. `NETTED` exists from rules 11."""


class Shortfall(Wire, frozen=True):
    """Contracted energy of one slot that a party did not supply or consume."""

    start_s: Natural
    number: Natural
    """Number of the trade or flow within the slot."""
    debtor: Name
    """The party that fell short."""
    creditor: Name
    side: Side
    """The debtor's side of the contract."""
    contracted_wh: PositiveQuantity
    missing_wh: PositiveQuantity
    """Missing energy by the readings with which the slot became final."""
    price_micro_per_kwh: Natural
    """Amount that the debtor pays for each missing kWh."""
    joint: Annotated[int, Meta(ge=0, le=NETTED)]
    """`JOINT` if the creditor fell short too and gets nothing, so that any payment is a fine.
    `NETTED` if nothing is due for as much energy as the creditor lacks, which may be none."""
    loss_micro_per_kwh: Natural
    """The creditor's loss, on which the fine is based even if a joint default is free."""
    excused_wh: Natural
    """Part of `missing_wh` for which nothing is due, after netting and corrections."""
    void: Flag
    """1 if a party was not a member on that day, which excuses all of `missing_wh`."""

    @property
    def due_nano(self) -> int:
        """The amount that the debtor pays, after corrections."""
        return money_nano(self.price_micro_per_kwh, self.missing_wh - self.excused_wh)


class RoundResult(Wire, frozen=True):
    """The energy that counted for a member's score on a day, and its credit before and after.

    Contracts that turn out to be void are removed from the energy.
    """

    sold_wh: Natural
    supplied_wh: Natural
    """Part of `sold_wh` that the member's meter confirmed."""
    bought_wh: Natural
    consumed_wh: Natural
    """Part of `bought_wh` that the member's meter confirmed."""
    tolerance_permille: Natural
    """The day's tolerance, which corrections keep even after a move to another market."""
    before_micro: PartMicro
    after_micro: PartMicro
    restored_micro: PartMicro
    """Lost credit that corrections have given back."""


class Fines(Wire, frozen=True):
    """A member's fine of a day, and its share of the others' fines."""

    fine_nano: Natural
    share_nano: Natural


NO_FINES = Fines(0, 0)


class FineBasis(Wire, frozen=True):
    """The loss and the rules from which a member's fine of a day follows."""

    loss_nano: Natural
    """The counterparties' total loss."""
    is_scaled: Flag
    """1 if the fine grows with the loss, and 0 if only with the lost credit."""
    fine_permille: Natural
    floor_permille: Natural

    def compute_fine_nano(self, lost_credit_micro: int) -> int:
        """Return the fine for a decrease of the member's credit, in millionths of a point.

        Source: [XIONG23], (32)-(33), second summand. Ours: the mode that scales the fine with the
        loss, and the floor.
        """
        # Unscaled, the factor of 1,000 from micro-points to nano-currency cancels the permille.
        fine_nano = self.fine_permille * lost_credit_micro
        if self.is_scaled:
            fine_nano = floor_divide(fine_nano * self.loss_nano, PERMILLE * SCORE_MAX_MICRO)
        return max(fine_nano, ceil_divide(self.loss_nano * self.floor_permille, PERMILLE))


class Fulfilment(Wire, frozen=True):
    """A member's day in a real market with scores."""

    shortfalls: list[Shortfall]
    """Its own shortfalls and those that it is compensated for, in chronological order."""
    obligations: list[SlotObligations]
    """Its contracts in the slots in which a correction needs them, in chronological order."""
    result: RoundResult | None
    """None until the day is final."""
    deals: list[RoundDeal]
    """The energy that first counted for the score, by counterparty."""
    fine_basis: FineBasis | None
    """None unless the member was fined."""
    charged: Fines
    """Fines as they were charged when the day became final."""
    due: Fines
    """Fines after corrections."""

    def sum_nano(self, owner: str) -> int:
        """Return the balance of all damages and fines after corrections; + = it receives."""
        damages_nano = sum(
            -shortfall.due_nano if shortfall.debtor == owner else shortfall.due_nano
            for shortfall in self.shortfalls
        )
        return damages_nano + self.due.share_nano - self.due.fine_nano

    def undo_corrections(self) -> Fulfilment:
        """Return the record with the amounts that are on the daily bill."""
        shortfalls = [replace(item, excused_wh=0, void=0) for item in self.shortfalls]
        return replace(self, shortfalls=net_shortfalls(shortfalls), due=self.charged)


EnergyByContract = dict[tuple[int, int, Side], int]
"""Energy in Wh, by the start of the slot, the contract's number and the party's side."""
_START: Callable[[Shortfall | SlotObligations], int] = attrgetter("start_s")
NO_FULFILMENT = Fulfilment([], [], None, [], None, NO_FINES, NO_FINES)
FULFILMENT_LEAF = Leaf("fulfilment", Fulfilment, Privacy.OWNED, of_slot, of_a_slot=True)


def fulfilment_key(owner: str, market: str, day: str) -> str:
    """Return the state key of a member's `Fulfilment`; it is absent without contracts."""
    return f"{FULFILMENT_LEAF.name}/{owner}/{market}/{day}"


def records_fulfilment(draft: Draft, market: str) -> bool:
    """Return whether a market with scores keeps these records."""
    return draft.rules_version >= FULFILMENT_SINCE and is_real_market(draft, market)


def net_shortfalls(
    shortfalls: Sequence[Shortfall], missing_wh: EnergyByContract | None = None
) -> list[Shortfall]:
    """Return the shortfalls, with those that are netted excused by what their creditors lack.

    Args:
        missing_wh: what each party lacks by corrected readings; by default, these shortfalls.
    """
    if missing_wh is None:
        missing_wh = {(i.start_s, i.number, i.side): i.missing_wh for i in shortfalls}

    def net(item: Shortfall) -> Shortfall:
        other_side = Side.BID if item.side == Side.OFFER else Side.OFFER
        offset_wh = missing_wh.get((item.start_s, item.number, other_side), 0)
        return replace(item, excused_wh=min(item.missing_wh, item.excused_wh + offset_wh))

    return [net(item) if item.joint == NETTED else item for item in shortfalls]


def list_estimated(readings: Readings) -> set[str]:
    """Return the members with a reading that is not measured, which must cost nobody anything."""
    return {
        owner
        for owner, own in readings.items()
        if any(reading.quality != Quality.MEASURED for reading in own)
    }


def update_fulfilment(draft: Draft, owner: str, market: str, day: str, **changes: object) -> None:
    """Change some fields of a member's record."""
    key = fulfilment_key(owner, market, day)
    draft.put(key, replace(draft.get(key, Fulfilment) or NO_FULFILMENT, **changes))


def replace_shortfalls(
    draft: Draft,
    market: str,
    day: str,
    start_s: int,
    obligations: Mapping[str, list[SlotObligations]],
    shortfalls: Iterable[Shortfall],
) -> dict[str, tuple[Sequence[Shortfall], Sequence[Shortfall]]]:
    """Replace a slot's shortfalls in the records of the parties to its contracts.

    Args:
        obligations: for every party, those on which any of the shortfalls depends.

    Returns:
        The earlier and the new shortfalls of each party for which they differ.
    """
    by_owner: dict[str, list[Shortfall]] = defaultdict(list)
    for shortfall in shortfalls:
        by_owner[shortfall.debtor].append(shortfall)
        if shortfall.joint != JOINT:
            by_owner[shortfall.creditor].append(shortfall)
    changes: dict[str, tuple[Sequence[Shortfall], Sequence[Shortfall]]] = {}
    for owner in sorted(obligations):
        key, after, own = fulfilment_key(owner, market, day), by_owner[owner], obligations[owner]
        record = draft.get(key, Fulfilment) or NO_FULFILMENT
        before, all_shortfalls = _replace_slot(record.shortfalls, start_s, after)
        earlier, all_obligations = _replace_slot(record.obligations, start_s, own)
        if before != after:
            changes[owner] = before, after
        elif earlier == own:
            continue
        record = replace(record, shortfalls=all_shortfalls, obligations=all_obligations)
        if record == NO_FULFILMENT:
            draft.delete(key)
        else:
            draft.put(key, record, added=replace(record, shortfalls=after, obligations=own))
    return changes


def _replace_slot[OfSlot: Shortfall | SlotObligations](
    items: list[OfSlot], start_s: int, new: list[OfSlot]
) -> tuple[list[OfSlot], list[OfSlot]]:
    """Return a slot's items in a chronological list, and the list with `new` in their place."""
    first, end = bisect_left(items, start_s, key=_START), bisect_right(items, start_s, key=_START)
    return items[first:end], [*items[:first], *new, *items[end:]]
