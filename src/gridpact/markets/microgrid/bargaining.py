"""Ledger rules of microgrid bargaining: bids over a window, and proposed clearings.

Replicas solve nothing. A clearing's certificate proves that it is feasible, that it is within the
market's optimality gap, and that its transfers follow the bargaining rule. The valid clearing with
the lowest cost wins, so proposing first brings no advantage.

Source: [AEPS22], 2.1.1, contract SC1 (requests, disagreement, bargain). Ours: proofs replace
trust in a leader; the deposit is the worst-case cost rather than a number chosen by the bidder.
"""

from collections.abc import Iterable, Mapping
from typing import cast

import msgspec

from gridpact.core.codec import encode, sha256
from gridpact.core.model import (
    Agreement,
    Certificate,
    Clearing,
    Flow,
    MicrogridBid,
    MicrogridTerms,
    Phase,
    SlotBid,
    SlotState,
    SlotTariff,
    Verdict,
)
from gridpact.core.model.microgrids import PERIODS_MAX, SlotSteps, StorageCertificate
from gridpact.core.units import fits_int64, money_nano
from gridpact.ledger.kernel import AmountOverflowError, Draft, Leg, account_key, owner_of
from gridpact.ledger.kernel.envelope import SALT_BYTES
from gridpact.ledger.rules.admission import admit, is_metered
from gridpact.ledger.rules.genesis import Genesis, Market
from gridpact.ledger.rules.interfaces import Call, rules_version
from gridpact.ledger.rules.keys import position_group, position_key, slot_key
from gridpact.ledger.rules.terms import StateReader
from gridpact.ledger.rules.transactions import (
    BidPayload,
    CancelOrder,
    Kind,
    PlaceBid,
    ProposeClearing,
    SteppedBidPayload,
)
from gridpact.markets.microgrid.bid_limits import check_bid
from gridpact.markets.microgrid.carry import agree_transfers, counts_stored_energy
from gridpact.markets.microgrid.demand_steps import (
    lower_steps,
    mean_loss_micro_per_kwh,
    with_steps,
    without_steps,
)
from gridpact.markets.microgrid.network_fee import counts_fee_once, halve_fee, move_fee_to_buyer
from gridpact.markets.microgrid.rules import BargainRules, bargain_rules

CLEARING_KINDS: dict[type[Certificate], Kind] = {
    Certificate: Kind.CLEARING,
    StorageCertificate: Kind.STORAGE_CLEARING,
}
"""The transaction that proposes each type of certificate."""
CERTIFICATE_TYPES: dict[int, type[Certificate]] = {
    kind: payload for payload, kind in CLEARING_KINDS.items()
}
_FIRST_CLEARING_VERDICT = 60


def clearing_key(market: str, start_s: int) -> str:
    """Return the state key of the best clearing proposed so far for a closed slot."""
    return f"clearing/{market}/{start_s}"


def tariffs_of_window(state: StateReader, market: Market, start_s: int) -> list[SlotTariff]:
    """Return the tariffs of the window that begins with a slot that has been opened.

    The window covers the following slots of the same billing day that were opened no later than
    this one. This is fixed when the slot opens, so later tariffs cannot invalidate a bid.
    """
    first = cast("SlotState", state.get(slot_key(market.market, start_s), SlotState))
    tariffs = [first.tariff]
    while len(tariffs) < PERIODS_MAX:
        at_s = start_s + len(tariffs) * market.slot_length_s
        slot = state.get(slot_key(market.market, at_s), SlotState)
        if (
            slot is None
            or slot.opened_phase > first.opened_phase
            or slot.tariff.billing_day != first.tariff.billing_day
        ):
            break
        tariffs.append(slot.tariff)
    return tariffs


def terms_of_window(rules: BargainRules, tariffs: list[SlotTariff]) -> MicrogridTerms:
    """Return the prices of a window; the network fee is that of its first slot."""
    return MicrogridTerms(
        retail_micro_per_kwh=[tariff.retail_micro_per_kwh for tariff in tariffs],
        feed_in_micro_per_kwh=[tariff.feed_in_micro_per_kwh for tariff in tariffs],
        fee_per_side_micro_per_kwh=tariffs[0].network_fee_micro_per_kwh,
        end_micro_per_kwh=rules.end_micro_per_kwh,
    )


def read_clearing_terms(
    state: StateReader, genesis: Genesis, market: Market, start_s: int
) -> MicrogridTerms:
    """Return the prices by which a slot's clearing is solved and verified."""
    tariffs = tariffs_of_window(state, market, start_s)
    terms = terms_of_window(cast("BargainRules", market.rules), tariffs)
    if not counts_fee_once(state, genesis, market, start_s):
        return terms
    half = halve_fee(tariffs[0].network_fee_micro_per_kwh)
    return msgspec.structs.replace(terms, fee_per_side_micro_per_kwh=half)


# Bids


def place_stepped_bid(call: Call, body: PlaceBid, payload: SteppedBidPayload) -> Verdict:
    """Place a bid with stepped green demand.

    Rejections: those of `place_bid`.
    """
    return _place(call, body, payload.bid)


def place_bid(call: Call, body: PlaceBid, payload: BidPayload) -> Verdict:
    """Store the sender's bid and escrow its worst-case cost of the slot.

    Lower steps of the green demand are stored in a separate entry, so a single-step bid leaves the
    same state whichever transaction kind carried it.

    Rejections: UNKNOWN_MARKET, UNKNOWN_SLOT, UNKNOWN_PARTY, GATE_CLOSED, TOO_MANY_ORDERS,
    INSUFFICIENT_FUNDS, METER_MISSING, MECHANISM_WRONG, WINDOW_WRONG, BID_WRONG, BEYOND_DEVICES,
    BEYOND_GRID_LIMIT.
    """
    return _place(call, body, payload.bid)


def _place(call: Call, body: PlaceBid, bid: MicrogridBid) -> Verdict:
    admitted = admit(call, body.market, body.slot_start_s)
    if isinstance(admitted, Verdict):
        return admitted
    market, slot, account = admitted
    key = position_key("bids", call.sender, body.market, body.slot_start_s)
    if call.draft.entry(key) is not None:
        return Verdict.TOO_MANY_ORDERS
    result = _validate_bid(call.draft, market, body.slot_start_s, bid)
    escrow = result if not isinstance(result, Verdict) else 0
    if not account.can_hold(escrow):
        return Verdict.INSUFFICIENT_FUNDS
    if not is_metered(call, slot):
        return Verdict.METER_MISSING
    if isinstance(result, Verdict):
        return result
    verdict = check_bid(call.draft, market, call.sender, body.slot_start_s, bid)
    if verdict != Verdict.ACCEPTED:
        return verdict
    call.draft.post(Leg(account_key(call.sender), -escrow, escrow))
    call.draft.put(key, SlotBid(call.envelope.nonce, without_steps(bid), escrow))
    if steps := lower_steps(bid):
        steps_key = position_key("steps", call.sender, body.market, body.slot_start_s)
        call.draft.put(steps_key, SlotSteps(steps))
    return Verdict.ACCEPTED


def _validate_bid(draft: Draft, market: Market, start_s: int, bid: MicrogridBid) -> int | Verdict:
    """Return the escrow of a valid bid, or the rejection code."""
    from gridpact.markets.microgrid.exact import bid_fits, exposure_nano

    rules = bargain_rules(market)
    if rules is None:
        return Verdict.MECHANISM_WRONG
    tariffs = tariffs_of_window(draft, market, start_s)
    steps = (step.energy_wh for step in lower_steps(bid))
    series = (bid.load_wh, bid.green_demand_wh, bid.renewable_wh, *steps)
    if any(len(numbers) != len(tariffs) for numbers in series):
        return Verdict.WINDOW_WRONG
    terms = terms_of_window(rules, tariffs)
    if not bid_fits(terms, bid, rules.price_max_micro_per_kwh):
        return Verdict.BID_WRONG
    return exposure_nano(terms, bid, rules.price_max_micro_per_kwh)


def list_order_nonces(call: Call, market: str, start_s: int) -> list[int]:
    """Return the nonce of the sender's bid in a slot, if there is one."""
    stored = call.draft.get(position_key("bids", call.sender, market, start_s), SlotBid)
    return [] if stored is None else [stored.nonce]


def cancel_bid(call: Call, body: CancelOrder) -> bool:
    """Cancel a bid and release its escrow; return False if the nonce is unknown."""
    key = position_key("bids", call.sender, body.market, body.slot_start_s)
    stored = call.draft.get(key, SlotBid)
    if stored is None or stored.nonce != body.order_nonce:
        return False
    call.draft.post(Leg(account_key(call.sender), stored.escrow_nano, -stored.escrow_nano))
    call.draft.delete(key)
    steps_key = position_key("steps", call.sender, body.market, body.slot_start_s)
    if call.draft.entry(steps_key) is not None:
        call.draft.delete(steps_key)
    return True


def bids_of(draft: Draft, market: str, start_s: int) -> dict[str, SlotBid]:
    """Return all bids of a slot with their steps, by microgrid in id order."""
    keys = sorted(draft.group(position_group("bids", market, start_s)), key=owner_of)
    bids = {owner_of(key): draft.require(key, SlotBid) for key in keys}
    for key in draft.group(position_group("steps", market, start_s)):
        owner, steps = owner_of(key), draft.require(key, SlotSteps)
        stepped = with_steps(bids[owner].bid, steps.lower_steps)
        bids[owner] = msgspec.structs.replace(bids[owner], bid=stepped)
    return bids


# Clearings


def propose_storage_clearing(
    call: Call, body: ProposeClearing, payload: StorageCertificate
) -> Verdict:
    """Propose a clearing that changes stored energy, in a bargain that counts it.

    Rejections: those of `propose_clearing`.
    """
    return propose_clearing(call, body, payload)


def propose_clearing(call: Call, body: ProposeClearing, payload: Certificate) -> Verdict:
    """Verify a clearing in exact integers, and store it if it is the best so far.

    One bid must not block all others, so a proposer may exclude microgrids. Where agreed energy is
    paid, a storage can shift more into the first slot than a deposit covers. A clearing with fewer
    exclusions always ranks higher.

    Rejections: UNKNOWN_MARKET, UNKNOWN_SLOT, MECHANISM_WRONG, NOT_CLEARING, LEFT_OUT_WRONG, then
    the first failed check of the certificate (CLEARING_BIDS_WRONG to
    CLEARING_FIRST_TRANSFERS_WRONG), DEPOSIT_SHORT; OVERFLOW of the total cost.
    """
    from gridpact.markets.microgrid.exact import plan_of

    draft, start_s = call.draft, body.slot_start_s
    market = call.rules.markets.get(body.market)
    if market is None:
        return Verdict.UNKNOWN_MARKET
    slot = draft.get(slot_key(body.market, start_s), SlotState)
    if slot is None:
        return Verdict.UNKNOWN_SLOT
    rules = bargain_rules(market)
    if rules is None:
        return Verdict.MECHANISM_WRONG
    all_bids = bids_of(draft, body.market, start_s)
    if slot.phase != Phase.CLOSED or not all_bids:
        return Verdict.NOT_CLEARING
    bids = {owner: stored for owner, stored in all_bids.items() if owner not in body.left_out}
    if body.left_out != [owner for owner in all_bids if owner not in bids] or not bids:
        return Verdict.LEFT_OUT_WRONG
    terms = read_clearing_terms(draft, call.rules.genesis, market, start_s)
    offered = {owner: stored.bid for owner, stored in bids.items()}
    counts_storage = counts_stored_energy(draft, rules_version(call.rules, draft), market, start_s)
    transfer_nano = _verify_transfers(rules, terms, offered, payload, counts_storage=counts_storage)
    if isinstance(transfer_nano, Verdict):
        return transfer_nano
    first = plan_of(payload, len(bids), len(terms.retail_micro_per_kwh))[:, :, 0].tolist()
    agreements = agreements_of(terms, offered, first, transfer_nano)
    if counts_fee_once(draft, call.rules.genesis, market, start_s):
        fee = slot.tariff.network_fee_micro_per_kwh
        agreements = [move_fee_to_buyer(agreement, fee) for agreement in agreements]
    deposits_nano = [stored.escrow_nano for stored in bids.values()]
    # Otherwise `agree_transfers` keeps the agreements within the deposits.
    if not counts_storage and any(
        agreement.escrow_nano > deposit
        for agreement, deposit in zip(agreements, deposits_nano, strict=True)
    ):
        return Verdict.DEPOSIT_SHORT
    clearing = summarize_clearing(body, payload, agreements)
    _keep_best(call, clearing_key(body.market, start_s), clearing)
    return Verdict.ACCEPTED


def _verify_transfers(
    rules: BargainRules,
    terms: MicrogridTerms,
    bids: Mapping[str, MicrogridBid],
    certificate: Certificate,
    *,
    counts_storage: bool,
) -> list[int] | Verdict:
    """Return the first slot's bargained transfers, or the failed check of the certificate."""
    from gridpact.markets.microgrid.exact import ClearingVerdict, verify
    from gridpact.markets.microgrid.exact.bargain import transfers_nano
    from gridpact.markets.microgrid.exact.stored_energy import LaterPlans

    offered, weights = list(bids.values()), weights_of(rules, bids)
    if failure := verify(terms, offered, weights, certificate, rules.gap_ppb):
        return Verdict(_FIRST_CLEARING_VERDICT + failure)
    if not counts_storage:
        if isinstance(certificate, StorageCertificate):
            return Verdict.CLEARING_SHAPE_WRONG
        return certificate.first_transfer_nano
    savings_pico = LaterPlans(terms, offered, certificate).verify(rules.gap_ppb)
    if isinstance(savings_pico, ClearingVerdict):
        return Verdict(_FIRST_CLEARING_VERDICT + savings_pico)
    return transfers_nano(savings_pico, weights)


def summarize_clearing(
    body: ProposeClearing, certificate: Certificate, agreements: list[Agreement]
) -> Clearing:
    """Return the state entry of a valid clearing."""
    return Clearing(
        left_out=body.left_out,
        costs_nano=sum(certificate.cost_nano) + sum(certificate.alone_cost_nano),
        certificate=sha256(encode(body) + encode(certificate)),
        agreements=agreements,
    )


def _keep_best(call: Call, key: str, clearing: Clearing) -> None:
    """Store a clearing if it ranks higher than the stored one.

    If two senders propose the same clearing, the smaller salt wins, so the state does not depend on
    their order. For the same reason, an overflow is raised even for a clearing that would lose.
    """
    if not fits_int64(clearing.costs_nano):
        raise AmountOverflowError(key)
    salt = call.sealed[:SALT_BYTES]
    entry, best = call.draft.entry(key), call.draft.get(key, Clearing)
    rank = (rank_clearing(clearing), salt)
    if entry is None or best is None or rank < (rank_clearing(best), entry.salt):
        call.draft.put(key, clearing, salt)


def weights_of(rules: BargainRules, bidders: Iterable[str]) -> list[int]:
    """Return the bargaining weight of each bidder."""
    named = {entry.party: entry.weight for entry in rules.weights}
    return [named.get(owner, 1) for owner in bidders]


def rank_clearing(clearing: Clearing) -> tuple[int, int, bytes]:
    """Return the key by which clearings compete; the smallest wins."""
    return (len(clearing.left_out), clearing.costs_nano, clearing.certificate)


def agreements_of(
    terms: MicrogridTerms,
    bids: Mapping[str, MicrogridBid],
    first: list[list[int]],
    transfer_nano: list[int],
) -> list[Agreement]:
    """Return the agreement of each microgrid in the first slot of a window.

    Args:
        first: that slot's plan, by column and microgrid.
        transfer_nano: the transfer that each microgrid receives for it.
    """
    from gridpact.core.model.microgrids import Column
    from gridpact.markets.microgrid.exact import flows_wh

    # Where fees are zero a plan may sell and purchase at once; only the difference is agreed, or
    # a microgrid would owe compensation for energy that merely passes through.
    pairs = zip(first[Column.SELL], first[Column.PURCHASE], strict=True)
    net_wh = [sold - bought for sold, bought in pairs]
    flows = flows_wh([max(0, wh) for wh in net_wh], [max(0, -wh) for wh in net_wh])
    owners = list(bids)
    fee, retail = terms.fee_per_side_micro_per_kwh, terms.retail_micro_per_kwh[0]
    prices = [
        retail + mean_loss_micro_per_kwh(bid, served_wh, max(0, -wh))
        for bid, served_wh, wh in zip(
            bids.values(), first[Column.GREEN_DEMANDED], net_wh, strict=True
        )
    ]
    agreements = []
    for i, owed in enumerate(transfer_nano):
        sales = [Flow(owners[j], wh, prices[j]) for j, wh in enumerate(flows[i]) if wh]
        purchases = [Flow(owners[j], row[i], prices[i]) for j, row in enumerate(flows) if row[i]]
        undelivered = sum(
            money_nano(flow.compensation_micro_per_kwh, flow.energy_wh) for flow in sales
        )
        agreements.append(
            Agreement(
                transfer_nano=owed,
                green_wh=first[Column.GREEN_DEMANDED][i] + first[Column.GREEN_OTHER][i],
                charge_wh=first[Column.CHARGE][i],
                discharge_wh=first[Column.DISCHARGE][i],
                turbine_wh=first[Column.TURBINE][i],
                sales=sales,
                purchases=purchases,
                escrow_nano=max(0, -owed) + money_nano(fee, abs(net_wh[i])) + undelivered,
            )
        )
    return agreements


def clear_bargain(draft: Draft, market: Market, start_s: int, slot: SlotState) -> SlotState:
    """Turn the best clearing into agreements; without one, release all escrow.

    Returns:
        The slot with its public totals, in phase `cleared`.
    """
    bids = bids_of(draft, market.market, start_s)
    key = clearing_key(market.market, start_s)
    clearing = draft.get(key, Clearing)
    agreed: dict[str, Agreement] = {}
    if clearing is not None:
        owners = [owner for owner in bids if owner not in clearing.left_out]
        agreed = dict(zip(owners, clearing.agreements, strict=True))
        draft.delete(key)
        if counts_stored_energy(draft, draft.rules_version, market, start_s):
            tariffs = tariffs_of_window(draft, market, start_s)
            weights = weights_of(cast("BargainRules", market.rules), owners)
            agreed = agree_transfers(draft, market.market, tariffs, bids, agreed, weights)
    for owner, stored in bids.items():
        promise = agreed.get(owner)
        freed = stored.escrow_nano - (promise.escrow_nano if promise is not None else 0)
        if freed:
            draft.post(Leg(account_key(owner), freed, -freed))
        if promise is not None:
            draft.put(position_key("agreements", owner, market.market, start_s), promise)
    sales = [flow.energy_wh for agreement in agreed.values() for flow in agreement.sales]
    return msgspec.structs.replace(
        slot,
        phase=Phase.CLEARED,
        orders=len(bids),
        trades=len(sales),
        traded_wh=sum(sales),
        turnover_nano=sum(max(0, agreement.transfer_nano) for agreement in agreed.values()),
    )
