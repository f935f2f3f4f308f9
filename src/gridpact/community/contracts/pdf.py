"""A contract as a PDF with the proof of its signatures, or an open offer as a draft."""

import json
from datetime import date
from decimal import Decimal
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import msgspec

from gridpact.community.billing.documents import community_of
from gridpact.community.contracts.clauses import list_clauses
from gridpact.community.contracts.proof import ATTACHMENT, prove_contract
from gridpact.community.contracts.records import find_holding
from gridpact.community.invoicing.labels import REHEARSAL, mark_rehearsal
from gridpact.community.invoicing.pdf import format_address
from gridpact.community.invoicing.tax_profile import DEFAULT_STATUS
from gridpact.community.office import LEDGER
from gridpact.community.typesetting import typeset
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Parameter, Translator
from gridpact.core.units import floor_divide
from gridpact.ledger.kernel.check_code import code_of
from gridpact.ledger.supply.types import OPEN_END, WHOLE_PPM
from gridpact.node.storage.predecessors import list_predecessors
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.ledger.supply.types import Signature, SupplyContract

_DRAFT = Message("This is an offer. It becomes a contract when a buyer accepts it.")
_KEYS = Message(
    "Each signature is a transaction on the organiser's ledger, made with the party's key. The "
    "organiser keeps that key unless the party has taken it over, and could then sign without the "
    "party. This is not a qualified electronic signature. For stronger evidence, both parties "
    "can also sign a printout. Names, addresses and VAT are taken from the organiser's current "
    "records and are not covered by the signatures."
)
_NO_PROOF = Message("The ledger no longer stores these transactions, so this copy has no proof.")


class _Entry(NamedTuple):
    """A row of the PDF's signature table: a signature and the action that it confirms."""

    signature: Signature
    step: Message


def render_contract(
    office: Office, contract: SupplyContract, people: Sequence[Person], language: str = ""
) -> bytes:
    """Return a contract with its changes so far, or the draft of an open offer, as PDF/A-3.

    Args:
        language: by default the organiser's.

    Raises:
        InputError: the contract text is unknown, or no installed font has one of the characters.
    """
    import typst

    settings, by_id = office.settings, {person.id: person for person in people}
    translator = Translator(language or settings.language, settings.country, settings.currency)
    render, entries = translator.render, _list_entries(contract, translator)
    title = Message("Electricity contract {id}", id=contract.id)
    notes, closing, attachment = [REHEARSAL] if office.is_rehearsal else [], [_KEYS], ""
    if contract.accepted:
        attachment, note = _prove(office, entries)
        closing.append(note)
    else:
        title = Message("Draft: {title}", title=title)
        notes.append(_DRAFT)
    version = contract.terms.clauses
    page = {
        "language": translator.language.partition("_")[0],
        "title": mark_rehearsal(render(title), translator, is_rehearsal=office.is_rehearsal),
        "organiser": settings.name,
        "notes": [render(note) for note in notes],
        "parties": _list_parties(office, contract, by_id, translator),
        "summary_heading": translator.gettext("Summary", context="contract"),
        "summary": [
            [render(label), render(value)]
            for label, value in _summarize(office, contract, by_id, translator)
        ],
        "clauses_heading": translator.gettext("Terms (version {version})", version=version),
        "clauses": [[render(heading), render(text)] for heading, text in list_clauses(version)],
        "signatures_heading": translator.gettext("Signatures", context="contract"),
        "signatures": [
            {
                "day": render(date.fromisoformat(signature.day)),
                "party": f"{_get_name(by_id, signature.party)} ({signature.party})",
                "step": render(step),
                "transaction": signature.transaction.hex(),
            }
            for signature, step in entries
        ],
        "closing": [render(note) for note in closing],
        "attachment": ATTACHMENT,
        "page": translator.gettext("Page {page} of {pages}", page="{page}", pages="{pages}"),
    }
    inputs = {"page": json.dumps(page), "proof": attachment}
    day = date.fromisoformat(entries[-1].signature.day)
    try:
        return typeset(Path(__file__).with_name("page.typ"), inputs, day)
    except typst.TypstError as error:
        text = Message(
            "The PDF cannot be written: {reason}. Change the text, or install a font that has it.",
            reason=error.message,
        )
        raise InputError([Problem(contract.id, text)]) from error


def _prove(office: Office, entries: Sequence[_Entry]) -> tuple[str, Message]:
    """Return the ledger proof of a contract's signatures as JSON, and a note on verifying it."""
    # A proof covers one ledger, so a contract has none if it was changed after a move.
    ledger = office.folder / LEDGER
    proof = None
    for folder in (ledger, *list_predecessors(ledger, office.genesis)):
        with read_ledger(folder) as view:
            proof = prove_contract(view.store, [entry.signature.transaction for entry in entries])
        if proof is not None:
            break
    if proof is None:
        return "", _NO_PROOF
    note = Message(
        "Check code: {code}. The other party's copy has the same code until the contract changes. "
        "To check the proof in this file offline, run: {command}",
        code=code_of(proof.compute_root()),
        command='gridpact verify FILE.pdf --root "CODE"',
    )
    return msgspec.json.encode(proof).decode(), note


def _get_name(people: Mapping[str, Person], member: str) -> str:
    return people[member].member.name if member in people else member


def _list_parties(
    office: Office, contract: SupplyContract, people: Mapping[str, Person], translator: Translator
) -> list[list[str]]:
    """Return the role and the address lines of the seller, the buyer and the organiser."""
    organiser = community_of(office)

    def list_lines(member: str) -> list[str]:
        if member not in people:
            return [member or translator.gettext("Any member")]
        party = people[member].member.party
        # Every member can read the draft of an offer to anybody.
        email = party.email if contract.accepted else ""
        return [*format_address(party, organiser.country), email]

    columns = (
        [translator.gettext("Seller"), *list_lines(contract.seller)],
        [translator.gettext("Buyer"), *list_lines(contract.buyer)],
        [translator.gettext("Organiser"), *format_address(organiser), organiser.email],
    )
    return [[line for line in lines if line] for lines in columns]


def _summarize(
    office: Office, contract: SupplyContract, people: Mapping[str, Person], translator: Translator
) -> Iterator[tuple[Message, Parameter]]:
    terms = contract.terms
    if contract.accepted:
        for label, member, point in (
            (Message("Metering point of the plant"), contract.seller, terms.plant),
            (Message("Metering point of the buyer"), contract.buyer, contract.point),
        ):
            holding = find_holding(office, people[member], point) if member in people else None
            yield label, holding.point if holding else point
    percent = Decimal(100 * terms.share_ppm) / WHOLE_PPM
    yield Message("Share"), Message("{percent} % of the plant's feed-in", percent=percent)
    prices = [(contract.first_day, terms.price_micro_per_kwh)]
    prices += [
        (change.first_day, change.price_micro_per_kwh)
        for change in contract.price_changes
        if change.first_day <= contract.last_day
    ]
    seller, buyer = people.get(contract.seller), people.get(contract.buyer)
    for index, (first_day, price) in enumerate(prices):
        day = date.fromisoformat(first_day)
        label = Message("Price from {day}", day=day) if index else Message("Price")
        yield label, _describe_price(office, seller, buyer, price, day, translator)
    yield Message("First day of supply"), date.fromisoformat(contract.first_day)
    last_day: Parameter = date.fromisoformat(contract.last_day)
    if contract.last_day == OPEN_END:
        last_day = Message("None: the contract runs until a party ends it")
    elif contract.last_day < contract.first_day:
        last_day = Message("None: the contract was ended before it began")
    yield Message("Last day of supply"), last_day
    yield Message("Notice period"), Message("{count} day", "{count} days", count=terms.notice_days)
    if not any(price for _, price in prices):  # a gift has no payment
        return
    if terms.through_organiser:
        yield Message("Payment"), Message("Monthly, through the organiser")
    else:
        yield Message("Payment"), Message("Monthly, directly to the seller")


def _describe_price(
    office: Office,
    seller: Person | None,
    buyer: Person | None,
    price_micro_per_kwh: int,
    day: date,
    translator: Translator,
) -> Parameter:
    if not price_micro_per_kwh:
        return Message("Gift: the buyer pays nothing")
    net = translator.format_cents_per_kwh(price_micro_per_kwh)
    if seller is None:
        return net
    status = buyer.member.get_vat_status(day) if buyer else DEFAULT_STATUS
    vat = office.settings.tax.get_vat(
        seller.member.get_vat_status(day), status, day, translator.language
    )
    if vat.category == "AE":  # reverse charge is for resellers, and no invoice will have it
        return net
    if not vat.rate_permille:
        return f"{net} ({vat.reason})"
    gross = floor_divide(price_micro_per_kwh * (1000 + vat.rate_permille) + 500, 1000)
    return Message(
        "{net} plus {rate} % VAT, which is {gross}",
        net=net,
        rate=Decimal(vat.rate_permille) / 10,
        gross=translator.format_cents_per_kwh(gross),
    )


def _list_entries(contract: SupplyContract, translator: Translator) -> list[_Entry]:
    """Return the signatures that make up a contract, by day."""
    entries = [_Entry(contract.offered, Message("Offers these terms"))]
    if contract.accepted:
        entries.append(_Entry(contract.accepted, Message("Accepts these terms")))
    for change in contract.price_changes:
        step = Message(
            "Changes the price to {price} from {day}",
            price=translator.format_cents_per_kwh(change.price_micro_per_kwh),
            day=date.fromisoformat(change.first_day),
        )
        entries.append(_Entry(change.signature, step))
    for ending in contract.endings:
        step = Message("Ends the contract after {day}", day=date.fromisoformat(ending.last_day))
        entries.append(_Entry(ending.signature, step))
    return sorted(entries, key=lambda entry: entry.signature.day)
