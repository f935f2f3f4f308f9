"""Requests and offers as a mechanism of the ledger.

open --requests--> closed --offers--> cleared --> delivered --> metered --> settled --> final
  ^-------------- another gate ---------+
"""

from gridpact.core.model import Phase, Role
from gridpact.ledger.days.slot_settlement import RealSettlement
from gridpact.ledger.kernel import Privacy
from gridpact.ledger.rules.interfaces import KindRule, Mechanism
from gridpact.ledger.rules.keys import Leaf, of_slot
from gridpact.ledger.rules.metered_settlement import MeteredMarket
from gridpact.ledger.rules.slots import advance
from gridpact.ledger.rules.transactions import Kind
from gridpact.markets.order_book.market import CONTRACTS, CURTAILMENT, contracts_residual_wh
from gridpact.markets.requests.clearing import clear_gate
from gridpact.markets.requests.delivery import deliveries, divide, list_pairs
from gridpact.markets.requests.orders import cancel, list_order_nonces, place_offer, place_request
from gridpact.markets.requests.rules import RequestRules, request_rules
from gridpact.markets.requests.suggested_price import call_for_offers
from gridpact.markets.requests.terms import RecentTrades, SlotRequest, SupplyCall, call_key

_METERED = MeteredMarket(
    divide, archived=("requests", "supplies", "contracts", "readings", "parts")
)
_STEPS = {
    **_METERED.steps(
        (Phase.CLOSED, call_for_offers),
        (Phase.CLEARED, clear_gate),
    ),
    (Phase.CLEARED, Phase.OPEN): advance(Phase.OPEN),
}
_MECHANISM = Mechanism(
    name="requests",
    rules=RequestRules,
    steps=lambda _: _STEPS,
    cancel=cancel,
    list_order_nonces=list_order_nonces,
    residual_wh=contracts_residual_wh,
    purchases_wh=_METERED.purchases_wh,
    sales=_METERED.sales,
    deliveries=deliveries,
    needs_clearing_window=True,
    window_key=call_key,
    any_tariff=lambda _: True,
    kinds={
        Kind.CURTAILMENT: CURTAILMENT,
        Kind.REQUEST: KindRule(Role.MEMBER, place_request, since=5),
        Kind.SUPPLY_OFFER: KindRule(Role.MEMBER, place_offer, since=5),
    },
    leaves=(
        CONTRACTS,
        Leaf("requests", SlotRequest, Privacy.OWNED, of_slot, of_a_slot=True),
        Leaf("supplies", SlotRequest, Privacy.OWNED, of_slot, of_a_slot=True),
        Leaf("call", SupplyCall, Privacy.PUBLIC),
        Leaf("recent", RecentTrades, Privacy.PUBLIC),
    ),
)
REQUESTS = RealSettlement(
    _METERED,
    divide,
    lambda market: request_rules(market).fee_payer,
    list_pairs=list_pairs,
    has_fixed_trades=True,
).extend(_MECHANISM)
