"""The block-order auction as a market mechanism of the ledger.

open --orders--> closed --proposals--> cleared --> delivered --> metered --> settled --> final
"""

from gridpact.core.model import Phase, Role
from gridpact.ledger.days.slot_settlement import RealSettlement
from gridpact.ledger.kernel import Privacy
from gridpact.ledger.rules.interfaces import KindRule, Mechanism
from gridpact.ledger.rules.keys import Leaf, of_slot
from gridpact.ledger.rules.metered_settlement import MeteredMarket
from gridpact.ledger.rules.slots import advance
from gridpact.ledger.rules.transactions import Kind
from gridpact.markets.blocks.orders import cancel, list_order_nonces, place_block, place_quotes
from gridpact.markets.blocks.settlement import clear_slot, divide, propose, residual_wh
from gridpact.markets.blocks.terms import (
    BestProposal,
    BlockResults,
    BlockRules,
    PlacedOrders,
    Position,
    SlotOutcome,
    best_key,
)

_METERED = MeteredMarket(
    divide, archived=("placed", "positions", "readings", "parts", "block-results")
)
_STEPS = _METERED.steps(
    (Phase.CLOSED, advance(Phase.CLOSED)),
    (Phase.CLEARED, clear_slot),
)
_MECHANISM = Mechanism(
    name="blocks",
    rules=BlockRules,
    steps=lambda _: _STEPS,
    cancel=cancel,
    list_order_nonces=list_order_nonces,
    residual_wh=residual_wh,
    purchases_wh=_METERED.purchases_wh,
    sales=_METERED.sales,
    needs_clearing_window=True,
    clears_whole_days=True,
    window_key=best_key,
    any_tariff=lambda _: True,
    kinds={
        Kind.SLOT_QUOTES: KindRule(Role.MEMBER, place_quotes, since=5),
        Kind.BLOCK_ORDER: KindRule(Role.MEMBER, place_block, since=5),
        Kind.BLOCK_PROPOSAL: KindRule(Role.OPERATOR | Role.VALIDATOR, propose, since=5),
    },
    leaves=(
        Leaf("placed", PlacedOrders, Privacy.OWNED, of_slot, of_a_slot=True),
        Leaf("positions", Position, Privacy.OWNED, of_slot, of_a_slot=True),
        Leaf("block-results", BlockResults, Privacy.OWNED, of_slot, of_a_slot=True),
        Leaf("proposal", BestProposal, Privacy.PUBLIC),
        Leaf("outcome", SlotOutcome, Privacy.PUBLIC),
    ),
)
BLOCKS = RealSettlement(_METERED, divide, is_anonymous=True).extend(_MECHANISM)
