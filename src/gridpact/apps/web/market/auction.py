"""Orders and trades of a cleared slot. Nothing here reads a slot that is not cleared."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

from gridpact.apps.web.market.privacy import Quote, Step, is_anonymous, merge_quotes
from gridpact.community.views.energy.public_sums import MEMBERS_MIN
from gridpact.core.codec import decode
from gridpact.core.errors import invariant
from gridpact.core.model import Phase, Side, SlotContracts, SlotOrders, SlotState, Verdict
from gridpact.ledger.kernel.envelope import Envelope
from gridpact.ledger.rules.keys import position_key, slot_key
from gridpact.ledger.rules.transactions import Kind, MovePhase
from gridpact.markets.auction.matching import SECOND_STAGE
from gridpact.markets.requests.terms import KEY_PREFIXES, SlotRequest
from gridpact.operations.view import StoreView

SEARCHED_TRANSACTIONS_MAX = 20_000


class Trade(NamedTuple):
    """A contract between two members."""

    seller: str
    buyer: str
    energy_wh: int
    price_micro_per_kwh: int | None
    """None between microgrids, whose side payments cover all their trades."""
    stage: int | None = None
    """None outside the two-stage auction."""


@dataclass(frozen=True, slots=True)
class Auction:
    """The private results of a slot; empty once its day is final."""

    quotes: dict[Side, list[Quote]]
    """The orders of each side, the best price first."""
    trades: list[Trade]
    traded_wh: dict[Side, Counter[str]]
    """Contracted energy by member."""

    @property
    def is_public(self) -> bool:
        """Whether enough members traded on each side for their totals to be shown."""
        return all(len(members) >= MEMBERS_MIN for members in self.traded_wh.values())

    @property
    def has_public_stages(self) -> bool:
        """Whether each stage had no trades, or enough members on each side."""
        return all(
            is_anonymous({quote.member for quote in quotes if quote.second_stage_wh})
            and is_anonymous({q.member for q in quotes if q.traded_wh > q.second_stage_wh})
            for quotes in self.quotes.values()
        )

    def list_steps(self, *, is_merged: bool) -> dict[Side, list[Step]]:
        """Return the steps of both curves: one for each order, or those that visitors may see."""
        if not is_merged:
            return {
                side: [Step(quote.price_micro_per_kwh, quote.energy_wh) for quote in quotes]
                for side, quotes in self.quotes.items()
            }
        if self.trades and not self.is_public:
            # The other side's steps would add up to the few members' total.
            return {side: [] for side in Side}
        by_stage = self.has_public_stages
        return {side: merge_quotes(own, by_stage=by_stage) for side, own in self.quotes.items()}


def read_auction(view: StoreView, market: str, start_s: int, members: Sequence[str]) -> Auction:
    """Read the orders and contracts of a cleared slot."""
    slot = view.get(slot_key(market, start_s), SlotState)
    invariant(slot is not None and slot.phase >= Phase.CLEARED, "open orders must stay private")
    auction = Auction({side: [] for side in Side}, [], {side: Counter() for side in Side})
    mechanism = view.genesis.markets[0].mechanism
    for member in members:
        orders = view.value(position_key("orders", member, market, start_s))
        contracts = view.value(position_key("contracts", member, market, start_s))
        filled_wh: Counter[int] = Counter()
        second_wh: Counter[int] = Counter()
        for contract in contracts.contracts if isinstance(contracts, SlotContracts) else ():
            filled_wh[contract.order_nonce] += contract.energy_wh
            if contract.stage == SECOND_STAGE:
                second_wh[contract.order_nonce] += contract.energy_wh
            auction.traded_wh[contract.side][member] += contract.energy_wh
            if contract.side is Side.BID:
                price = contract.price_sum_micro_per_kwh // 2
                stage = contract.stage if mechanism == "auction" else None
                auction.trades.append(
                    Trade(contract.counterparty, member, contract.energy_wh, price, stage)
                )
        for order in orders.orders if isinstance(orders, SlotOrders) else ():
            quote = Quote(
                member,
                order.price_micro_per_kwh,
                order.energy_wh,
                filled_wh[order.nonce],
                second_wh[order.nonce],
            )
            auction.quotes[order.side].append(quote)
        for side, prefix in KEY_PREFIXES.items() if mechanism == "requests" else ():
            if request := view.get(position_key(prefix, member, market, start_s), SlotRequest):
                price = request.price_micro_per_kwh
                auction.quotes[side].append(
                    Quote(member, price, request.most_wh, request.agreed_wh)
                )
    auction.quotes[Side.OFFER].sort(key=lambda quote: quote.price_micro_per_kwh)
    auction.quotes[Side.BID].sort(key=lambda quote: -quote.price_micro_per_kwh)
    return auction


def find_clearing_block(view: StoreView, market: str, start_s: int) -> int | None:
    """Return the height of the block that cleared a slot, if it is among the latest."""
    searched = 0
    for height in range(view.store.height(), 0, -1):
        transactions = view.store.transactions(height)
        for transaction in transactions:
            envelope = decode(Envelope, transaction.envelope)
            if envelope.kind == Kind.PHASE and transaction.verdict == Verdict.ACCEPTED:
                move = decode(MovePhase, envelope.public)
                is_clearing = move.market == market and move.phase is Phase.CLEARED
                # Slots are cleared in order, so the latest range that starts early enough has it.
                if is_clearing and move.first_start_s <= start_s:
                    return height
        searched += len(transactions) + 1
        if searched > SEARCHED_TRANSACTIONS_MAX:
            break
    return None
