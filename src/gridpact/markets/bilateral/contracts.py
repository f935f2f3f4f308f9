"""Signing and terminating contracts; both need two signatures and apply at the next barrier."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import msgspec

from gridpact.core.codec import Wire
from gridpact.core.model import Party, Side, SlotState, SlotTariff, Verdict
from gridpact.core.units import money_nano
from gridpact.ledger.kernel import Account, Draft, Leg, account_key
from gridpact.ledger.rules.admission import is_gate_open
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call, DeferredContext, slots_of_range
from gridpact.ledger.rules.keys import party_key, position_key, slot_key
from gridpact.ledger.rules.order_limits import check_total
from gridpact.ledger.rules.suspension import is_suspended
from gridpact.markets.bilateral.admission import check_slot, is_member
from gridpact.markets.bilateral.defaults import (
    loss_micro_per_kwh,
    max_penalty_nano,
    missing_pledges,
)
from gridpact.markets.bilateral.handling_fees import charge_fee
from gridpact.markets.bilateral.limits import fit_total_wh
from gridpact.markets.bilateral.pairs import add_to_pair
from gridpact.markets.bilateral.rules import BilateralRules, PenaltyRules, bilateral_rules
from gridpact.markets.bilateral.terms import (
    ContractBody,
    ContractTerms,
    Deal,
    SignedTerms,
    SlotDeals,
    contract_id,
    end_of,
)

NO_DEALS = SlotDeals([], [], [])


class _Delivery(NamedTuple):
    """One slot in which a contract has a delivery."""

    start_s: int
    slot: SlotState
    energy_wh: int

    @property
    def day(self) -> str:
        """Billing day of the slot."""
        return self.slot.tariff.billing_day


def deals_of(draft: Draft, owner: str, market: str, start_s: int) -> SlotDeals:
    """Return a member's deals in a slot, each of which is that slot's part of one contract."""
    return draft.get(position_key("deals", owner, market, start_s), SlotDeals) or NO_DEALS


def sum_deals_wh(stored: SlotDeals, side: Side) -> int:
    """Return the energy that a member has sold or bought in a slot."""
    return sum(deal.energy_wh for deal in stored.deals if deal.side == side)


def sign_contract(call: Call, body: ContractBody, signed: SignedTerms) -> Verdict:
    """Validate a contract that the counterparty has countersigned.

    Rejections: those of `validate_terms`, COUNTERSIGNATURE_WRONG.
    """
    verdict = validate_terms(call, body, signed.terms)
    if verdict != Verdict.ACCEPTED:
        return verdict
    if not _is_countersigned(
        call, signed, contract_id(body.market, body.first_start_s, signed.terms)
    ):
        return Verdict.COUNTERSIGNATURE_WRONG
    return Verdict.ACCEPTED


def validate_terms(call: Call, body: ContractBody, terms: ContractTerms) -> Verdict:
    """Validate everything except the counterparty's consent; the lowest rejection code wins.

    Rejections: UNKNOWN_MARKET, UNKNOWN_SLOT, UNKNOWN_PARTY, RANGE_WRONG, GATE_CLOSED in any slot,
    PRICE_OUT_OF_BAND unless the price is strictly between feed-in and retail minus the network fee
    in every slot, METER_MISSING of either party, MECHANISM_WRONG, CONTRACT_PARTIES_WRONG,
    CONTRACT_EMPTY.
    """
    draft, market = call.draft, call.rules.markets.get(body.market)
    if market is None:
        return Verdict.UNKNOWN_MARKET
    rejections = set()
    starts = slots_of_range(call.rules, market, body.first_start_s, len(terms.energy_wh))
    if starts is None:
        rejections.add(Verdict.RANGE_WRONG)
    parties = [terms.seller, terms.buyer]
    members = [name for name in parties if is_member(draft, name)]
    if members != parties:
        rejections.add(Verdict.UNKNOWN_PARTY)
    for start_s, energy_wh in zip(starts or (), terms.energy_wh, strict=False):
        if energy_wh:
            price = terms.price_micro_per_kwh
            rejections |= check_slot(call, body.market, start_s, price, members)
    if not isinstance(market.rules, BilateralRules):
        rejections.add(Verdict.MECHANISM_WRONG)
    if not _is_party(call.sender, terms):
        rejections.add(Verdict.CONTRACT_PARTIES_WRONG)
    if not terms.energy_wh[0]:
        rejections.add(Verdict.CONTRACT_EMPTY)
    return min(rejections, default=Verdict.ACCEPTED)


def _is_party(sender: str, terms: ContractTerms) -> bool:
    return terms.seller != terms.buyer and sender in (terms.seller, terms.buyer)


def _is_countersigned(call: Call, signed: SignedTerms, statement: bytes) -> bool:
    """Return whether the sender's counterparty signed `statement`, a contract id or termination."""
    terms = signed.terms
    name = terms.buyer if call.sender == terms.seller else terms.seller
    other = call.draft.get(party_key(name), Party)
    if other is None or is_suspended(call.draft, name):
        return False
    return call.verify_countersignature(other.public_key, statement, signed.signature)


def apply_contract(claimed: DeferredContext, body: ContractBody, signed: SignedTerms) -> Verdict:
    """Put a countersigned contract in force.

    Rejections: those of `put_in_force`.
    """
    return put_in_force(claimed, body, signed.terms)


def put_in_force(claimed: DeferredContext, body: ContractBody, terms: ContractTerms) -> Verdict:
    """Put a contract in force: escrow both parties' worst case and charge the handling fee.

    Rejections: UNKNOWN_PARTY, TOO_MANY_ORDERS, INSUFFICIENT_FUNDS of either side, CONTRACT_KNOWN,
    BEYOND_DEVICES or BEYOND_GRID_LIMIT of either side.
    """
    draft = claimed.draft
    market = claimed.rules.markets[body.market]
    rules, contract = bilateral_rules(market), contract_id(body.market, body.first_start_s, terms)
    deliveries = list(_deliveries(draft, market, body.first_start_s, terms))
    sides = ((terms.seller, Side.OFFER, terms.buyer), (terms.buyer, Side.BID, terms.seller))
    accounts = [draft.get(account_key(owner), Account) for owner, _, _ in sides]
    entries: dict[str, Wire] = {}
    rejections = set()
    escrows_nano = {}
    for (owner, side, other), account in zip(sides, accounts, strict=True):
        if account is None:
            return Verdict.UNKNOWN_PARTY
        escrows_nano[owner] = 0
        for start_s, slot, energy_wh in deliveries:
            stored = deals_of(draft, owner, body.market, start_s)
            price = terms.price_micro_per_kwh
            escrow = _worst_case_nano(rules.penalties, side, price, energy_wh, slot.tariff)
            escrows_nano[owner] += escrow
            deal = Deal(
                contract, draft.phase, body.submitted_ms, side, other, energy_wh, price, escrow
            )
            rejections |= _check_slot_limits(claimed, market, owner, start_s, deal)
            key = position_key("deals", owner, body.market, start_s)
            entries[key] = msgspec.structs.replace(stored, deals=[*stored.deals, deal])
        pledges = missing_pledges(
            draft, rules.penalties, owner, body.market, {delivery.day for delivery in deliveries}
        )
        entries |= pledges
        escrows_nano[owner] += sum(pledge.escrow_nano for pledge in pledges.values())
        if not account.can_hold(escrows_nano[owner] + rules.handling_fee_nano):
            rejections.add(Verdict.INSUFFICIENT_FUNDS)
    if rejections:
        return min(rejections)
    for owner, amount in escrows_nano.items():
        draft.post(Leg(account_key(owner), -amount, amount))
    for key, entry in entries.items():
        draft.put(key, entry)
    _update_pair_totals(draft, body.market, terms, deliveries, 1)
    first = deliveries[0]
    charge_fee(draft, market, first.start_s, first.slot, contract, terms.seller, terms.buyer)
    return Verdict.ACCEPTED


def _check_slot_limits(
    claimed: DeferredContext, market: Market, owner: str, start_s: int, new: Deal
) -> set[Verdict]:
    """Return the reasons, other than funds, why a member cannot add a deal to a slot."""
    stored = deals_of(claimed.draft, owner, market.market, start_s)
    rejections = set()
    if len(stored.deals) >= bilateral_rules(market).contracts_per_slot:
        rejections.add(Verdict.TOO_MANY_ORDERS)
    if new.contract in stored.ended or any(deal.contract == new.contract for deal in stored.deals):
        rejections.add(Verdict.CONTRACT_KNOWN)
    total_wh = new.energy_wh + sum_deals_wh(stored, new.side)
    if fit_total_wh(claimed, market, owner, start_s, new.side, total_wh) != total_wh:
        verdict = check_total(claimed.draft, market, owner, start_s, new.side, total_wh)
        rejections.add(Verdict.BEYOND_DEVICES if verdict == Verdict.ACCEPTED else verdict)
    return rejections


def _update_pair_totals(
    draft: Draft, market: str, terms: ContractTerms, deliveries: Sequence[_Delivery], sign: int
) -> None:
    """Add a contract to the pair's daily totals, or subtract it if `sign` is -1."""
    by_day: dict[str, int] = defaultdict(int)
    for delivery in deliveries:
        by_day[delivery.day] += sign * delivery.energy_wh
    add_to_pair(draft, market, (terms.seller, terms.buyer), by_day)


def _worst_case_nano(
    rules: PenaltyRules, side: Side, price_micro_per_kwh: int, energy_wh: int, tariff: SlotTariff
) -> int:
    """Return one party's worst-case cost of one slot of a contract.

    A seller's worst case is a full default. A buyer's is a full default or full payment, whichever
    costs more. Partial delivery never costs more than these extremes.
    """
    loss = loss_micro_per_kwh(side, price_micro_per_kwh, tariff)
    default_nano = max_penalty_nano(rules, money_nano(loss, energy_wh))
    if side == Side.OFFER:
        return default_nano
    paid = price_micro_per_kwh + tariff.network_fee_micro_per_kwh
    return max(money_nano(paid, energy_wh), default_nano)


def _deliveries(
    draft: Draft, market: Market, first_start_s: int, terms: ContractTerms
) -> Iterator[_Delivery]:
    amounts = filter(None, terms.energy_wh)
    for start_s, energy_wh in zip(_starts(market, first_start_s, terms), amounts, strict=True):
        slot = draft.require(slot_key(market.market, start_s), SlotState)
        yield _Delivery(start_s, slot, energy_wh)


def end_contract(call: Call, body: ContractBody, signed: SignedTerms) -> Verdict:
    """Validate the termination of a contract, which the counterparty has countersigned.

    Rejections: UNKNOWN_MARKET, GATE_CLOSED of any of its slots, CONTRACT_PARTIES_WRONG,
    COUNTERSIGNATURE_WRONG, UNKNOWN_CONTRACT.
    """
    terms, draft = signed.terms, call.draft
    market = call.rules.markets.get(body.market)
    if market is None:
        return Verdict.UNKNOWN_MARKET
    for start_s in _starts(market, body.first_start_s, terms):
        slot = draft.get(slot_key(body.market, start_s), SlotState)
        if slot is not None and not is_gate_open(call, body.market, start_s, slot):
            return Verdict.GATE_CLOSED
    if not _is_party(call.sender, terms):
        return Verdict.CONTRACT_PARTIES_WRONG
    contract = contract_id(body.market, body.first_start_s, terms)
    if not _is_countersigned(call, signed, end_of(contract)):
        return Verdict.COUNTERSIGNATURE_WRONG
    if not _is_in_force(draft, body, call.sender, contract):
        return Verdict.UNKNOWN_CONTRACT
    return Verdict.ACCEPTED


def _is_in_force(draft: Draft, body: ContractBody, owner: str, contract: bytes) -> bool:
    stored = deals_of(draft, owner, body.market, body.first_start_s)
    return any(deal.contract == contract for deal in stored.deals)


def apply_end(claimed: DeferredContext, body: ContractBody, signed: SignedTerms) -> Verdict:
    """Terminate a contract in all its slots and release its escrow, but not the handling fee.

    Rejections: UNKNOWN_CONTRACT, when it was ended twice, and BEYOND_DEVICES if the seller's
    other contracts would fall below its minimum power.
    """
    draft, terms = claimed.draft, signed.terms
    contract = contract_id(body.market, body.first_start_s, terms)
    if not _is_in_force(draft, body, terms.seller, contract):
        return Verdict.UNKNOWN_CONTRACT
    market = claimed.rules.markets[body.market]
    ended = list(_deliveries(draft, market, body.first_start_s, terms))
    if any(_drops_below_minimum(claimed, market, terms.seller, delivery) for delivery in ended):
        return Verdict.BEYOND_DEVICES
    for owner in (terms.seller, terms.buyer):
        released = 0
        for start_s, _, _ in ended:
            stored = deals_of(draft, owner, body.market, start_s)
            remaining = [deal for deal in stored.deals if deal.contract != contract]
            released += sum(deal.escrow_nano for deal in stored.deals if deal.contract == contract)
            key = position_key("deals", owner, body.market, start_s)
            draft.put(key, SlotDeals(remaining, sorted([*stored.ended, contract]), []))
        draft.post(Leg(account_key(owner), released, -released))
    _update_pair_totals(draft, body.market, terms, ended, -1)
    return Verdict.ACCEPTED


def _drops_below_minimum(
    claimed: DeferredContext, market: Market, seller: str, ended: _Delivery
) -> bool:
    """Return whether ending a delivery would put the seller's sales below its minimum power."""
    sold_wh = sum_deals_wh(
        deals_of(claimed.draft, seller, market.market, ended.start_s), Side.OFFER
    )
    left_wh = sold_wh - ended.energy_wh
    before_wh, after_wh = (
        fit_total_wh(claimed, market, seller, ended.start_s, Side.OFFER, total_wh)
        for total_wh in (sold_wh, left_wh)
    )
    # Contracts that newer limits already exclude must remain terminable.
    return left_wh > 0 and before_wh > 0 and not after_wh


def _starts(market: Market, first_start_s: int, terms: ContractTerms) -> Iterator[int]:
    """Yield the start of each slot with a delivery."""
    for number, energy_wh in enumerate(terms.energy_wh):
        if energy_wh:
            yield first_start_s + number * market.slot_length_s
