"""Ledger rules shared by all order-book markets, which differ only in the matching function."""

from collections.abc import Mapping, Sequence

from gridpact.core.model import (
    FeePayer,
    Phase,
    Role,
    Settlement,
    Side,
    SlotContracts,
    SlotOrders,
    SlotSeals,
    SlotState,
)
from gridpact.core.registry import MARKETS
from gridpact.ledger.days.slot_settlement import RealSettlement
from gridpact.ledger.kernel import Draft, Privacy
from gridpact.ledger.orderbook.rules import OrderBookRules, book_rules
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import KindRule, Mechanism, Sale, Steps
from gridpact.ledger.rules.keys import Leaf, of_slot, position_group
from gridpact.ledger.rules.metered_settlement import MeteredMarket, shared_residual_wh
from gridpact.ledger.rules.slots import advance
from gridpact.ledger.rules.transactions import ORDER_BATCH_SINCE, Kind
from gridpact.markets.order_book.ledger.clearing import clear_with
from gridpact.markets.order_book.ledger.curtailment import apply_curtail, curtail
from gridpact.markets.order_book.ledger.gates import EarlierGates, open_another_gate
from gridpact.markets.order_book.ledger.metered_volume import (
    confirm_contracts,
    deliveries,
    divide,
    escrow_nano,
    list_pairs,
)
from gridpact.markets.order_book.ledger.orders import (
    cancel,
    list_order_nonces,
    place_order,
    place_order_batch,
)
from gridpact.markets.order_book.ledger.sealed_orders import end_revealing, reveal_order, seal_order
from gridpact.markets.order_book.ledger.settlement import FirmMarket

CURTAILMENT = KindRule(Role.OPERATOR | Role.GRID_COMPANY, curtail, effect=apply_curtail, rank=10)
"""Curtailment rule of every market whose members hold contracts."""
_KINDS: dict[int, KindRule] = {
    Kind.ORDER: KindRule(Role.MEMBER, place_order),
    Kind.ORDER_BATCH: KindRule(Role.MEMBER, place_order_batch, since=ORDER_BATCH_SINCE),
    Kind.SEALED_ORDER: KindRule(Role.MEMBER, seal_order),
    Kind.REVEAL: KindRule(Role.MEMBER, reveal_order),
    Kind.CURTAILMENT: CURTAILMENT,
}


def _ordered_nano(slot_orders: SlotOrders, phase: Phase) -> int:
    return sum(order.escrow_nano for order in slot_orders.orders) if phase < Phase.CLEARED else 0


def _sealed_nano(slot_seals: SlotSeals, _: Phase) -> int:
    return sum(seal.deposit_nano for seal in slot_seals.seals)


def _contracted_nano(contracts: SlotContracts, phase: Phase) -> int:
    return contracts.escrow_nano if phase < Phase.SETTLED else 0


CONTRACTS = Leaf(
    "contracts",
    SlotContracts,
    Privacy.OWNED,
    of_slot,
    of_a_slot=True,
    held_nano=_contracted_nano,
)
"""State leaf with a member's delivery contracts for one slot."""
_LEAVES = (
    Leaf("seals", SlotSeals, Privacy.OWNED, of_slot, of_a_slot=True, held_nano=_sealed_nano),
    Leaf("orders", SlotOrders, Privacy.OWNED, of_slot, of_a_slot=True, held_nano=_ordered_nano),
    CONTRACTS,
    Leaf("earlier", EarlierGates, Privacy.OWNED, of_slot, of_a_slot=True),
)


_ARCHIVED = ("orders", "contracts", "readings", "parts", "earlier")
_ANOTHER_GATE: Steps = {(Phase.CLEARED, Phase.OPEN): open_another_gate}
SETTLING: dict[Settlement, FirmMarket | MeteredMarket] = {
    Settlement.FIRM: FirmMarket(archived=_ARCHIVED, held_nano=escrow_nano),
    Settlement.METERED: MeteredMarket(divide, archived=_ARCHIVED, held_nano=escrow_nano),
}
_REAL = RealSettlement(
    SETTLING[Settlement.METERED],
    confirm_contracts,
    lambda market: book_rules(market).fee_payer,
    is_anonymous=True,
    list_pairs=list_pairs,
    has_fixed_trades=True,
)
"""Settlement of real markets: always by meter, as members pay their suppliers themselves."""


def choose_simulated_settlement(market: Market) -> FirmMarket | MeteredMarket:
    """Return the settlement of an order book that has no terms."""
    if market.community_rules is not None:
        return _REAL.build_simulated()
    return SETTLING[book_rules(market).settlement]


def order_book(name: str, *, since: int) -> Mechanism:
    """Return a market that collects orders and turns the matched trades into contracts.

    Args:
        name: key in `MARKETS`, which names the matching function that every replica runs.
        since: version of the rules that introduced the market.
    """
    clear = clear_with(MARKETS[name].match)
    step_tables = {
        (settlement, sealed): variant.steps(
            (Phase.CLOSED, advance(Phase.CLOSED)),
            *([(Phase.REVEALED, end_revealing)] if sealed else []),
            (Phase.CLEARED, clear),
        )
        for settlement, variant in SETTLING.items()
        for sealed in (False, True)
    }

    def steps(market: Market) -> Steps:
        rules = book_rules(market)
        variant = step_tables[rules.settlement, rules.sealed_deposit_nano > 0]
        return variant if rules.fee_payer is FeePayer.EACH_BUYER else {**variant, **_ANOTHER_GATE}

    mechanism = Mechanism(
        name=name,
        rules=OrderBookRules,
        steps=steps,
        cancel=cancel,
        list_order_nonces=list_order_nonces,
        residual_wh=contracts_residual_wh,
        purchases_wh=_purchases_wh,
        sales=_sales,
        deliveries=deliveries,
        kinds=_KINDS,
        leaves=_LEAVES,
        any_tariff=lambda market: book_rules(market).settlement is Settlement.METERED,
        since=since,
    )
    return _REAL.extend(mechanism)


def _purchases_wh(
    draft: Draft, market: Market, start_s: int, slot: SlotState
) -> Mapping[str, tuple[int, int]]:
    settlement = SETTLING[book_rules(market).settlement]
    return settlement.purchases_wh(draft, market, start_s, slot)


def _sales(draft: Draft, market: Market, start_s: int, slot: SlotState) -> Sequence[Sale]:
    settlement = SETTLING[book_rules(market).settlement]
    return settlement.sales(draft, market, start_s, slot)


def contracts_residual_wh(draft: Draft, market: str, start_s: int, slot: SlotState) -> int:
    """Return the mismatch between both sides' traded, curtailed and shared energy."""
    sold = bought = unsold = unbought = 0
    for key in draft.group(position_group("contracts", market, start_s)):
        for contract in draft.require(key, SlotContracts).contracts:
            if contract.side == Side.OFFER:
                sold += contract.energy_wh
                unsold += contract.curtailed_wh
            else:
                bought += contract.energy_wh
                unbought += contract.curtailed_wh
    return (
        abs(sold - bought)
        + abs(sold - slot.traded_wh)
        + abs(unsold - unbought)
        + abs(unsold - slot.curtailed_wh)
        + shared_residual_wh(draft, market, start_s, slot)
    )
