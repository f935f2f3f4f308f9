"""Who did not keep a contract in a slot, what that cost the other side, and money held for it.

What a default costs is known when its slot is settled, and held until the settlement round ends:
only then is it known what it costs in credit, and with that the fine.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping

from gridpact.core.codec import Name, Natural, PositiveQuantity, Quantity, Wire
from gridpact.core.model import Side, SlotState, SlotTariff
from gridpact.core.units import ceil_divide, money_nano
from gridpact.ledger.kernel import Draft, Leg, account_key
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.settlement import deliverable_wh
from gridpact.ledger.settlement.score_parts import PERMILLE, SCORE_MAX_MICRO
from gridpact.markets.bilateral.delivery import Delivery
from gridpact.markets.bilateral.rules import FineMode, PenaltyRules, bilateral_rules

PLEDGE = "pledge"
"""In the place of a slot's start: what fines by points alone may cost in the whole round."""


class Default(Wire, frozen=True):
    """One slot of a contract that a side did not keep."""

    trade: Natural
    counterparty: Name
    missing_wh: PositiveQuantity
    """Contracted and carried by the grid, and not given or not taken."""
    loss_micro_per_kwh: Quantity
    """Of the other side."""
    joint: Natural
    """1 when the other side did not keep it either."""

    @property
    def loss_nano(self) -> int:
        """What it cost the other side; of a joint default, what it would have cost."""
        return money_nano(self.loss_micro_per_kwh, self.missing_wh)


class SlotDefaults(Wire, frozen=True):
    """A member's defaults of a slot, until the settlement round ends."""

    escrow_nano: Natural
    """Held for the most that they can cost."""
    defaults: list[Default]


def defaults_key(owner: str, market: str, billing_day: str, start: int | str) -> str:
    """Return the key of a member's defaults in one slot of a billing day."""
    return f"defaults/{owner}/{market}/{billing_day}/{start}"


def defaults_group(market: str, billing_day: str) -> str:
    """Return the group of all members' keys of defaults of one billing day."""
    return f"defaults/{market}/{billing_day}"


def of_day(key: str) -> str:
    """Name the set that a key is in."""
    _, _, market, billing_day, _ = key.split("/")
    return defaults_group(market, billing_day)


def loss_micro_per_kwh(side: Side, price_micro_per_kwh: int, tariff: SlotTariff) -> int:
    """Return what each kWh costs the other side that this one does not give, or not take.

    Source: [XIONG23], (32)-(33): B - U - G for a seller, U - S for a buyer.
    """
    if side == Side.BID:
        return price_micro_per_kwh - tariff.feed_in_micro_per_kwh
    highest = tariff.retail_micro_per_kwh - tariff.network_fee_micro_per_kwh
    return highest - price_micro_per_kwh


def most_nano(rules: PenaltyRules, loss_nano: int) -> int:
    """Return the most that a loss can cost who caused it, without fines by points."""
    most_permille = rules.floor_permille
    if rules.fine is FineMode.SCALED:
        most_permille = max(most_permille, rules.fine_permille)
    return loss_nano + ceil_divide(loss_nano * most_permille, PERMILLE)


def missing_pledges(
    draft: Draft, rules: PenaltyRules, owner: str, market: str, days: Collection[str]
) -> dict[str, SlotDefaults]:
    """Return what has to be held before a member's first contract of each billing day."""
    if rules.fine is FineMode.SCALED:
        return {}
    keys = [defaults_key(owner, market, day, PLEDGE) for day in sorted(days)]
    pledge = SlotDefaults(rules.fine_permille * SCORE_MAX_MICRO, [])
    return {key: pledge for key in keys if draft.entry(key) is None}


def defaults_in(
    deliveries: Collection[Delivery], tariff: SlotTariff
) -> Mapping[str, list[Default]]:
    """Return who did not keep which contracts of a slot; what the grid took is no default."""
    found = defaultdict(list)
    for each in deliveries:
        contracted_wh = deliverable_wh(each.contract)
        price = each.contract.price_sum_micro_per_kwh // 2  # exact: it is twice the price
        short_wh = contracted_wh - each.given_wh, contracted_wh - each.taken_wh
        sides = (each.seller, Side.OFFER, each.buyer), (each.buyer, Side.BID, each.seller)
        for (owner, side, other), missing_wh in zip(sides, short_wh, strict=True):
            if missing_wh:
                loss = loss_micro_per_kwh(side, price, tariff)
                default = Default(each.contract.trade, other, missing_wh, loss, int(all(short_wh)))
                found[owner].append(default)
    return found


def hold_for_defaults(
    draft: Draft,
    market: Market,
    start_s: int,
    slot: SlotState,
    deliveries: Collection[Delivery],
) -> None:
    """Note the defaults of a slot, in place of those noted before, and hold what they may cost."""
    rules = bilateral_rules(market).penalties
    found = defaults_in(deliveries, slot.tariff)
    owners = {owner for each in deliveries for owner in (each.seller, each.buyer)}
    for owner in sorted(owners):
        key = defaults_key(owner, market.market, slot.tariff.billing_day, start_s)
        before = draft.get(key, SlotDefaults)
        mine = found.get(owner, [])
        held = before.escrow_nano if before is not None else 0
        needed = sum(most_nano(rules, default.loss_nano) for default in mine)
        if needed != held:
            draft.post(Leg(account_key(owner), held - needed, needed - held))
        draft.put_or_delete(key, SlotDefaults(needed, mine) if mine else None)
