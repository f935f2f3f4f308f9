"""Steps on contracts that a member has signed with a key of its own.

The office runs the same action as for a key in its custody, and sends the member's signature only
if that action builds exactly the transaction that the member signed.
"""

from datetime import date
from typing import TYPE_CHECKING, NamedTuple, NoReturn

from gridpact.community.actions.contracts import steps as actions
from gridpact.core.codec import CodecError, decode, sha256
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Party
from gridpact.ledger.kernel.envelope import SALT_BYTES, Envelope, open_payload, signing_digest
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.suspension import is_suspended
from gridpact.ledger.rules.terms import is_date
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.supply.types import (
    OPEN_END,
    ContractStep,
    EndNotice,
    PriceNotice,
    ShareAcceptance,
    ShareOffer,
)
from gridpact.node.engine.signature_worker import verify_signature
from gridpact.node.transactions.signing import Author

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.ledger.supply.types import SupplyContract
    from gridpact.node.signer.keyfile import SigningKey

_PAYLOADS: dict[int, type[ShareOffer | ContractStep]] = {
    Kind.OFFER_SHARE: ShareOffer,
    Kind.WITHDRAW_SHARE: ContractStep,
    Kind.ACCEPT_SHARE: ShareAcceptance,
    Kind.CHANGE_SUPPLY_PRICE: PriceNotice,
    Kind.END_SUPPLY: EndNotice,
}


class SignedStep(NamedTuple):
    """A member's contract transaction whose signature has been verified."""

    payload: ShareOffer | ContractStep
    author: Author
    """Returns the member's signature for this one transaction, and raises for any other."""


def open_signed_step(office: Office, envelope: bytes, sealed: bytes, today: date) -> SignedStep:
    """Decode and authenticate a transaction.

    Raises:
        InputError: it is no step on a contract, or its signature, nonce or day is wrong.
    """
    try:
        header = decode(Envelope, envelope)
        payload = open_payload(_PAYLOADS[header.kind], sealed)
    except CodecError, KeyError:
        _reject("signature", "this is not a step on a supply contract; use gridpact.MemberClient")
    party = office.value(party_key(header.sender), Party)
    digest = signing_digest(office.genesis_hash, envelope)
    if (
        party is None
        or sha256(sealed) != header.payload_hash
        or not verify_signature(party.public_key, digest, header.signature)
    ):
        _reject("signature", f"the step is not signed with the key of {header.sender}")
    if is_suspended(office.view, header.sender):
        _reject("signature", "the office has suspended this key; ask it for a new one")
    if header.nonce != party.nonce + 1:
        _reject(
            "signature", f"the nonce is {header.nonce}, but must be {party.nonce + 1}; sign again"
        )
    # The ledger has no calendar, so only this check keeps a party from shortening a notice period.
    if payload.signed_day != today.isoformat():
        _reject(
            "signature",
            f"the step is dated {payload.signed_day}; sign again with today's date, {today}",
        )

    def sign(expected: bytes) -> bytes:
        if expected != digest:
            text = "the step differs from the office's database; fetch the contracts and sign again"
            _reject("signature", text)
        return header.signature

    return SignedStep(payload, Author(header.sender, sign, lambda _: sealed[:SALT_BYTES]))


def take_signed_step(
    office: Office, people: Mapping[str, Person], key: SigningKey, step: SignedStep
) -> SupplyContract:
    """Carry out a signed step with the matching function of `actions`, and return the contract."""
    payload, author = step
    signer = office, people[author.party], key, date.fromisoformat(payload.signed_day)
    if isinstance(payload, ShareOffer):
        terms, buyer = payload.terms, people.get(payload.terms.buyer)
        # The action's own message would tell the seller the name behind any id.
        if terms.buyer and not (buyer and any(row.takes for row in buyer.member.holdings)):
            _reject("buyer", f"{terms.buyer!r} is not the ledger id of a member who consumes")
        return actions.offer(
            *signer,
            share_ppm=terms.share_ppm,
            price_micro_per_kwh=terms.price_micro_per_kwh,
            first_day=_parse_day(terms.first_day, "first_day"),
            last_day=None if terms.last_day == OPEN_END else _parse_day(terms.last_day, "last_day"),
            buyer=buyer,
            plant=terms.plant,
            notice_days=terms.notice_days,
            through_organiser=bool(terms.through_organiser),
            author=author,
        )
    arguments = *signer, f"{payload.seller}.{payload.number}"
    if isinstance(payload, ShareAcceptance):
        first_day = _parse_day(payload.first_day, "first_day")
        return actions.accept(
            *arguments, point=payload.point, first_day=first_day, author=author, by_member=True
        )
    if isinstance(payload, PriceNotice):
        return actions.change_price(
            *arguments,
            price_micro_per_kwh=payload.price_micro_per_kwh,
            first_day=_parse_day(payload.first_day, "first_day"),
            reason=payload.reason,
            author=author,
        )
    if isinstance(payload, EndNotice):
        last_day, is_agreed = _parse_day(payload.last_day, "last_day"), bool(payload.by_agreement)
        return actions.end(*arguments, last_day=last_day, by_agreement=is_agreed, author=author)
    return actions.withdraw(*arguments, author=author)


def _parse_day(text: str, field: str) -> date:
    if not is_date(text):
        _reject(field, f"{text!r} is not a date; write one such as 2027-01-31")
    return date.fromisoformat(text)


def _reject(field: str, text: str) -> NoReturn:
    raise InputError([Problem(field, text)])
