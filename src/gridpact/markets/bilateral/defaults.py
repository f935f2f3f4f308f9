"""Contract defaults of a slot, the counterparty's losses, and the escrow for penalties.

The loss is known when the slot is settled. The money stays in escrow until the settlement round
ends, because the fine depends on the credit that the member loses in the whole round.
"""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence

from gridpact.core.codec import Name, Natural, PositiveQuantity, Quantity, Wire
from gridpact.core.model import Contract, Side, SlotState, SlotTariff
from gridpact.core.units import PERMILLE, ceil_divide, money_nano
from gridpact.ledger.kernel import Draft, Leg, account_key
from gridpact.ledger.rules.fulfilment import (
    JOINT,
    NETTED,
    Shortfall,
    net_shortfalls,
    records_fulfilment,
    replace_shortfalls,
)
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.obligations import Allocation, Obligation, SlotObligations
from gridpact.ledger.rules.upgrades import read_opening_version
from gridpact.ledger.settlement import deliverable_wh
from gridpact.ledger.settlement.score_parts import SCORE_MAX_MICRO
from gridpact.markets.bilateral.delivery import ALLOCATIONS, Delivery
from gridpact.markets.bilateral.rules import (
    NETTING_SINCE,
    FineMode,
    JointDefault,
    PenaltyRules,
    bilateral_rules,
)
from gridpact.markets.order_book.ledger.metered_volume import contracts_of

PLEDGE = "pledge"
"""Marks the state key of the escrow for a day's fines in `POINTS` mode, in place of a slot start.
"""


class Default(Wire, frozen=True):
    """One party's shortfall on a contract in one slot."""

    trade: Natural
    counterparty: Name
    missing_wh: PositiveQuantity
    """Contracted energy, net of curtailment, that the party did not supply or consume."""
    loss_micro_per_kwh: Quantity
    """The counterparty's loss per kWh of shortfall."""
    joint: Natural
    """As in `Shortfall`."""

    @property
    def loss_nano(self) -> int:
        """The loss that the counterparty has, or would have if it lacked nothing itself."""
        return money_nano(self.loss_micro_per_kwh, self.missing_wh)


class SlotDefaults(Wire, frozen=True):
    """A member's defaults of a slot, until the settlement round ends."""

    escrow_nano: Natural
    """Escrow for the maximum cost of these defaults."""
    defaults: list[Default]


def defaults_key(owner: str, market: str, billing_day: str, start: int | str) -> str:
    """Return the key of a member's defaults in one slot of a billing day."""
    return f"defaults/{owner}/{market}/{billing_day}/{start}"


def defaults_group(market: str, billing_day: str) -> str:
    """Return the group of all members' keys of defaults of one billing day."""
    return f"defaults/{market}/{billing_day}"


def of_day(key: str) -> str:
    """Return the billing-day group to which a key from `defaults_key` belongs."""
    _, _, market, billing_day, _ = key.split("/")
    return defaults_group(market, billing_day)


def loss_micro_per_kwh(side: Side, price_micro_per_kwh: int, tariff: SlotTariff) -> int:
    """Return the counterparty's loss for each kWh that this side fails to supply or consume.

    Source: [XIONG23], (32)-(33): B - U - G for a seller, U - S for a buyer.
    """
    if side == Side.BID:
        return price_micro_per_kwh - tariff.feed_in_micro_per_kwh
    highest = tariff.retail_micro_per_kwh - tariff.network_fee_micro_per_kwh
    return highest - price_micro_per_kwh


def max_penalty_nano(rules: PenaltyRules, loss_nano: int) -> int:
    """Return the maximum damages and fine for a loss, excluding fines in `POINTS` mode."""
    max_permille = rules.floor_permille
    if rules.fine is FineMode.SCALED:
        max_permille = max(max_permille, rules.fine_permille)
    return loss_nano + ceil_divide(loss_nano * max_permille, PERMILLE)


def missing_pledges(
    draft: Draft, rules: PenaltyRules, owner: str, market: str, days: Collection[str]
) -> dict[str, SlotDefaults]:
    """Return the fine deposits that a member's first contract of a billing day needs."""
    if rules.fine is FineMode.SCALED:
        return {}
    keys = [defaults_key(owner, market, day, PLEDGE) for day in sorted(days)]
    pledge = SlotDefaults(rules.fine_permille * SCORE_MAX_MICRO, [])
    return {key: pledge for key in keys if draft.entry(key) is None}


def find_defaults(
    deliveries: Collection[Delivery], tariff: SlotTariff, rules: PenaltyRules, version: int
) -> Mapping[str, list[Default]]:
    """Return a slot's defaults by member; curtailed energy is not a default.

    Args:
        version: the version of the rules under which the contracts were signed.
    """
    is_netted = version >= NETTING_SINCE and rules.joint_default is JointDefault.FREE
    defaults = defaultdict(list)
    for delivery in deliveries:
        contracted_wh = deliverable_wh(delivery.contract)
        # The division is exact, because a contract stores twice its price.
        price = delivery.contract.price_sum_micro_per_kwh // 2
        short_wh = contracted_wh - delivery.given_wh, contracted_wh - delivery.taken_wh
        joint = NETTED if is_netted else JOINT if all(short_wh) else 0
        sides = (
            (delivery.seller, Side.OFFER, delivery.buyer),
            (delivery.buyer, Side.BID, delivery.seller),
        )
        for (owner, side, other), missing_wh in zip(sides, short_wh, strict=True):
            if missing_wh:
                loss = loss_micro_per_kwh(side, price, tariff)
                default = Default(delivery.contract.trade, other, missing_wh, loss, joint)
                defaults[owner].append(default)
    return defaults


def _list_shortfalls(
    rules: PenaltyRules,
    start_s: int,
    deliveries: Collection[Delivery],
    defaults: Mapping[str, list[Default]],
) -> Iterator[Shortfall]:
    """Yield a slot's defaults in the form in which members see them, and corrections undo them."""
    by_trade = {delivery.contract.trade: delivery for delivery in deliveries}
    for owner in sorted(defaults):
        for default in defaults[owner]:
            delivery = by_trade[default.trade]
            is_free = default.joint == JOINT and rules.joint_default is JointDefault.FREE
            yield Shortfall(
                start_s=start_s,
                number=default.trade,
                debtor=owner,
                creditor=default.counterparty,
                side=Side.OFFER if owner == delivery.seller else Side.BID,
                contracted_wh=deliverable_wh(delivery.contract),
                missing_wh=default.missing_wh,
                price_micro_per_kwh=0 if is_free else default.loss_micro_per_kwh,
                joint=default.joint,
                loss_micro_per_kwh=default.loss_micro_per_kwh,
                excused_wh=0,
                void=0,
            )


def _list_obligations(
    allocation: Allocation, start_s: int, contracts: Sequence[Contract], trades: Collection[int]
) -> Iterator[SlotObligations]:
    """Yield all of a member's contracts on each side on which it has one of `trades`."""
    for side in sorted({contract.side for contract in contracts if contract.trade in trades}):
        own = [
            Obligation(contract.trade, contract.counterparty, deliverable_wh(contract))
            for contract in sorted(contracts, key=lambda contract: contract.trade)
            if contract.side == side
        ]
        yield SlotObligations(start_s, side, allocation, own)


def hold_for_defaults(
    draft: Draft,
    market: Market,
    start_s: int,
    slot: SlotState,
    deliveries: Collection[Delivery],
) -> None:
    """Replace the recorded defaults of a slot, and escrow their maximum cost."""
    rules = bilateral_rules(market).penalties
    version = read_opening_version(draft, draft.rules_version, slot)
    by_owner = find_defaults(deliveries, slot.tariff, rules, version)
    owners = {owner for delivery in deliveries for owner in (delivery.seller, delivery.buyer)}
    if records_fulfilment(draft, market.market):
        # An estimate may have replaced the reading behind an earlier default, which must go too.
        allocation = ALLOCATIONS[bilateral_rules(market).split]
        shortfalls = list(_list_shortfalls(rules, start_s, deliveries, by_owner))
        trades: dict[str, set[int]] = defaultdict(set)
        for item in shortfalls:
            trades[item.debtor].add(item.number)
            if item.joint == NETTED:  # A correction of the creditor's reading changes the damages.
                trades[item.creditor].add(item.number)
        obligations = {
            owner: list(_list_obligations(allocation, start_s, contracts, trades[owner]))
            for owner, contracts in contracts_of(draft, market, start_s).items()
        }
        owners = set(obligations)
        day = slot.tariff.billing_day
        replace_shortfalls(
            draft, market.market, day, start_s, obligations, net_shortfalls(shortfalls)
        )
    elif market.community_rules is not None:
        owners = set(contracts_of(draft, market, start_s))  # for the same reason
    for owner in sorted(owners):
        key = defaults_key(owner, market.market, slot.tariff.billing_day, start_s)
        before = draft.get(key, SlotDefaults)
        defaults = by_owner.get(owner, [])
        escrowed = before.escrow_nano if before is not None else 0
        needed = sum(max_penalty_nano(rules, default.loss_nano) for default in defaults)
        if needed != escrowed:
            draft.post(Leg(account_key(owner), escrowed - needed, needed - escrowed))
        draft.put_or_delete(key, SlotDefaults(needed, defaults) if defaults else None)
