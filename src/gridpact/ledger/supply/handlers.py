"""Handlers of the transactions that members sign to make, change and end supply contracts.

They take effect at once, so an offer that is open to all goes to the first buyer that accepts. The
ledger does not know today's date. The signer states it, and the ledger rejects it only if its
settled days show that it is backdated.
"""

import re
from collections.abc import Callable

from msgspec.structs import replace

from gridpact.core.model import Role, Verdict
from gridpact.ledger.days.closure import has_day_ended
from gridpact.ledger.days.types import DocumentCount, Membership, day_key, membership_key
from gridpact.ledger.kernel import Draft, Privacy, owner_of
from gridpact.ledger.rules.interfaces import Call, KindRule
from gridpact.ledger.rules.keys import Leaf, of_kind
from gridpact.ledger.rules.terms import is_date
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.supply.bills import SELLER_ID
from gridpact.ledger.supply.terms import (
    compute_earliest_end,
    compute_earliest_price_change,
    compute_earliest_start,
    compute_free_share_ppm,
)
from gridpact.ledger.supply.types import (
    CHANGES_MAX,
    CONTRACTS_MAX,
    OPEN_END,
    ContractStep,
    Ending,
    EndNotice,
    PriceChange,
    PriceNotice,
    ShareAcceptance,
    ShareOffer,
    Signature,
    Supplies,
    SupplyContract,
    SupplyStep,
    add_days,
    supply_key,
)

_FIRST_DAY = "1970-01-01"


def offer_share(call: Call, body: SupplyStep, payload: ShareOffer) -> Verdict:
    """Store an offer, which reserves its share.

    Rejections: UNKNOWN_MARKET, RANGE_WRONG, SIGNATURE_BACKDATED, POINT_FOREIGN, UNKNOWN_PARTY if
    the addressee is no other member, SHARES_EXCEEDED, SUPPLY_LIMIT.
    """
    terms, seller = payload.terms, call.sender
    verdict = _check_days(call, body, payload.signed_day, terms.first_day, terms.last_day)
    if verdict != Verdict.ACCEPTED:
        return verdict
    if terms.last_day < terms.first_day:
        return Verdict.RANGE_WRONG
    if not _has_point(call, body, terms.plant):
        return Verdict.POINT_FOREIGN
    if terms.buyer == seller or (
        terms.buyer and not call.draft.entry(membership_key(terms.buyer, body.market))
    ):
        return Verdict.UNKNOWN_PARTY
    stored = call.draft.get(supply_key(seller, body.market), Supplies)
    contracts, number = (stored.contracts, stored.offered + 1) if stored else ([], 1)
    if len(contracts) >= CONTRACTS_MAX or not re.fullmatch(SELLER_ID, seller):
        return Verdict.SUPPLY_LIMIT
    days = terms.first_day, terms.last_day
    if terms.share_ppm > compute_free_share_ppm(contracts, terms.plant, *days):
        return Verdict.SHARES_EXCEEDED
    signature = Signature(seller, payload.signed_day, call.transaction_id)
    offer = SupplyContract(number, terms, signature, *days, None, "", [], [], None)
    call.draft.put(supply_key(seller, body.market), Supplies(number, [*contracts, offer]))
    return Verdict.ACCEPTED


def withdraw_share(call: Call, body: SupplyStep, payload: ContractStep) -> Verdict:
    """Remove an open offer. Rejections: those of `_take_step`, SUPPLY_STATE_WRONG."""

    def withdraw(offer: SupplyContract, _: Signature) -> Verdict | None:
        if call.sender != offer.seller:
            return Verdict.SUPPLY_UNKNOWN
        return Verdict.SUPPLY_STATE_WRONG if offer.accepted else None

    return _take_step(call, body, payload, withdraw)


def accept_share(call: Call, body: SupplyStep, payload: ShareAcceptance) -> Verdict:
    """Turn an offer into a contract.

    Rejections: those of `_take_step`, SUPPLY_STATE_WRONG if it is taken or has other terms,
    POINT_FOREIGN, RANGE_WRONG, DAY_ENDED.
    """

    def accept(offer: SupplyContract, signature: Signature) -> SupplyContract | Verdict:
        if call.sender == offer.seller:
            return Verdict.SUPPLY_UNKNOWN
        if offer.accepted or payload.terms != offer.terms:
            return Verdict.SUPPLY_STATE_WRONG
        if not _has_point(call, body, payload.point):
            return Verdict.POINT_FOREIGN
        if not compute_earliest_start(offer, signature.day) <= payload.first_day <= offer.last_day:
            return Verdict.RANGE_WRONG
        if has_day_ended(call.draft, body.market, payload.first_day):
            return Verdict.DAY_ENDED
        return replace(offer, accepted=signature, point=payload.point, first_day=payload.first_day)

    return _take_step(call, body, payload, accept, payload.first_day)


def change_supply_price(call: Call, body: SupplyStep, payload: PriceNotice) -> Verdict:
    """Store the seller's new price.

    Rejections: those of `_take_step`, SUPPLY_STATE_WRONG, NOTICE_TOO_SHORT, RANGE_WRONG,
    SUPPLY_LIMIT.
    """

    def change(contract: SupplyContract, signature: Signature) -> SupplyContract | Verdict:
        if call.sender != contract.seller:
            return Verdict.SUPPLY_UNKNOWN
        if not contract.accepted:
            return Verdict.SUPPLY_STATE_WRONG
        price = payload.price_micro_per_kwh
        if payload.first_day < compute_earliest_price_change(contract, signature.day, price):
            return Verdict.NOTICE_TOO_SHORT
        if payload.first_day > contract.last_day:
            return Verdict.RANGE_WRONG
        kept = [change for change in contract.price_changes if change.first_day < payload.first_day]
        if len(kept) >= CHANGES_MAX:
            return Verdict.SUPPLY_LIMIT
        new = PriceChange(payload.first_day, price, payload.reason, signature)
        return replace(contract, price_changes=[*kept, new])

    return _take_step(call, body, payload, change, payload.first_day)


def end_supply(call: Call, body: SupplyStep, payload: EndNotice) -> Verdict:
    """Shorten a contract, or ask the other party to agree to that.

    Rejections: those of `_take_step`, SUPPLY_STATE_WRONG, RANGE_WRONG if the day would not
    shorten it, DAY_ENDED, NOTICE_TOO_SHORT, SUPPLY_LIMIT.
    """

    def end(contract: SupplyContract, signature: Signature) -> SupplyContract | Verdict:
        last_day, request = payload.last_day, contract.get_end_request(signature.day)
        if not contract.accepted:
            return Verdict.SUPPLY_STATE_WRONG
        if not add_days(contract.first_day, -1) <= last_day < contract.last_day:
            return Verdict.RANGE_WRONG
        if has_day_ended(call.draft, body.market, add_days(last_day, 1)):
            return Verdict.DAY_ENDED
        if len(contract.endings) >= CHANGES_MAX:
            return Verdict.SUPPLY_LIMIT
        endings = [Ending(last_day, signature)]
        if not payload.by_agreement:
            if last_day < compute_earliest_end(contract, call.sender, signature.day):
                return Verdict.NOTICE_TOO_SHORT
        elif request and request.last_day == last_day and request.signature.party != call.sender:
            endings.insert(0, request)
        else:
            return replace(contract, end_request=endings[0])
        return replace(
            contract,
            last_day=last_day,
            endings=[*contract.endings, *endings],
            end_request=request if request and request.last_day < last_day else None,
        )

    return _take_step(call, body, payload, end, payload.last_day)


def _take_step(
    call: Call,
    body: SupplyStep,
    step: ContractStep,
    change: Callable[[SupplyContract, Signature], SupplyContract | Verdict | None],
    *days: str,
) -> Verdict:
    """Apply a signed `change` to a supply contract or offer; a result of None removes it.

    Rejections: UNKNOWN_MARKET, RANGE_WRONG, SIGNATURE_BACKDATED, SUPPLY_UNKNOWN.
    """
    if (verdict := _check_days(call, body, step.signed_day, *days)) != Verdict.ACCEPTED:
        return verdict
    key = supply_key(step.seller, body.market)
    stored = call.draft.get(key, Supplies)
    contracts = list(stored.contracts) if stored else []
    old = next((contract for contract in contracts if contract.number == step.number), None)
    if not (stored and old) or (old.buyer and call.sender not in (old.seller, old.buyer)):
        return Verdict.SUPPLY_UNKNOWN
    signatures = [old.accepted or old.offered, *(ending.signature for ending in old.endings)]
    signatures += [change.signature for change in old.price_changes]
    if any(step.signed_day < earlier.day for earlier in signatures):
        return Verdict.SIGNATURE_BACKDATED
    new = change(old, Signature(call.sender, step.signed_day, call.transaction_id))
    if isinstance(new, Verdict):
        return new
    index = contracts.index(old)
    contracts[index : index + 1] = [new] if new else []
    call.draft.put(key, Supplies(stored.offered, contracts))
    return Verdict.ACCEPTED


def _check_days(call: Call, body: SupplyStep, signed_day: str, *days: str) -> Verdict:
    market = call.rules.markets.get(body.market)
    if market is None or not call.rules.mechanism(body.market).has_supply_contracts(market):
        return Verdict.UNKNOWN_MARKET
    if not all(is_date(day) and _FIRST_DAY < day <= OPEN_END for day in (signed_day, *days)):
        return Verdict.RANGE_WRONG
    next_day = add_days(signed_day, 1)
    is_settled = call.draft.entry(day_key(body.market, next_day)) is not None
    if is_settled or has_day_ended(call.draft, body.market, next_day):
        return Verdict.SIGNATURE_BACKDATED
    return Verdict.ACCEPTED


def _has_point(call: Call, body: SupplyStep, point: str) -> bool:
    membership = call.draft.get(membership_key(call.sender, body.market), Membership)
    return membership is not None and any(p.meter == point for p in membership.participations)


def remove_buyer(draft: Draft, membership: str) -> None:
    """Remove a closed account's contracts, since they contain its metering point.

    Args:
        membership: the state key of the buyer's membership.
    """
    for key in draft.group("supply"):
        stored = draft.require(key, Supplies)
        kept = [item for item in stored.contracts if item.buyer != owner_of(membership)]
        if len(kept) < len(stored.contracts):
            draft.put(key, Supplies(stored.offered, kept))


def _list_addressee(offer: ShareOffer) -> list[str]:
    return [offer.terms.buyer] if offer.terms.buyer else []


def _list_seller(step: ContractStep) -> list[str]:
    return [step.seller]


SUPPLY_KINDS: dict[int, KindRule] = {
    Kind.OFFER_SHARE: KindRule(Role.MEMBER, offer_share, since=6, names=_list_addressee),
    Kind.WITHDRAW_SHARE: KindRule(Role.MEMBER, withdraw_share, since=6),
    Kind.ACCEPT_SHARE: KindRule(Role.MEMBER, accept_share, since=6, names=_list_seller),
    Kind.CHANGE_SUPPLY_PRICE: KindRule(Role.MEMBER, change_supply_price, since=6),
    Kind.END_SUPPLY: KindRule(Role.MEMBER, end_supply, since=6, names=_list_seller),
}
SUPPLY_LEAVES = (
    Leaf("supply", Supplies, Privacy.OWNED, of_kind),
    Leaf("seller-documents", DocumentCount, Privacy.OWNED),
)
