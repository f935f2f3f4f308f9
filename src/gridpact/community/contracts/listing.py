"""The organiser's list of offers and contracts, and its warnings about them."""

from collections import Counter
from datetime import date
from decimal import Decimal
from typing import TYPE_CHECKING, Literal, NamedTuple

from gridpact.community import clock
from gridpact.community.contracts.notices import describe_step, list_steps
from gridpact.community.contracts.supplier_duties import list_duty_warnings
from gridpact.community.members.contract_parties import list_contracts
from gridpact.core.text.translation import Message, Translator
from gridpact.ledger.supply.types import OPEN_END

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.ledger.supply.types import SupplyContract

State = Literal["offered", "upcoming", "running", "ended", "expired"]


class ContractRow(NamedTuple):
    """An offer or contract as it is on one day."""

    contract: SupplyContract
    seller: Person
    buyer: Person | None
    """The buyer, or the member to whom the offer is made; None for an offer to anybody."""
    state: State
    price_micro_per_kwh: int

    @property
    def names(self) -> dict[str, str]:
        """The names of its parties by id."""
        return {person.id: person.member.name for person in (self.seller, self.buyer) if person}

    @property
    def share_percent(self) -> Decimal:
        """The share of the plant's feed-in, without trailing zeros."""
        return Decimal(self.contract.terms.share_ppm) / 10_000

    @property
    def first_day(self) -> date:
        """The first day of supply."""
        return date.fromisoformat(self.contract.first_day)

    @property
    def last_day(self) -> date | None:
        """The last day of supply, or None without a fixed end."""
        last_day = self.contract.last_day
        return None if last_day == OPEN_END else date.fromisoformat(last_day)

    @property
    def is_cancelled(self) -> bool:
        """Whether it was ended before its first day, so that it covers no day."""
        return self.contract.last_day < self.contract.first_day

    @property
    def is_over(self) -> bool:
        """Whether no more energy can be supplied under it."""
        return self.state in {"ended", "expired"}


class SellerWarning(NamedTuple):
    """A problem with a seller's data or plant."""

    seller: Person
    text: Message
    topic: Literal["details", "vat", "duties"]
    """The subject of the warning. Only missing seller details prevent invoices."""


def list_contract_rows(
    office: Office, people: Collection[Person], today: date
) -> list[ContractRow]:
    """Return all offers and contracts, by the seller's name and their number."""
    by_id, day = {person.id: person for person in people}, today.isoformat()
    rows = [
        ContractRow(
            contract,
            by_id[contract.seller],
            by_id.get(contract.buyer),
            _find_state(contract, day),
            contract.get_price(min(day, contract.last_day)),
        )
        for contract in list_contracts(office)
    ]
    return sorted(rows, key=lambda row: row.seller.member.name.casefold())


def _find_state(contract: SupplyContract, day: str) -> State:
    # A contract that was cancelled before its start ends on the day before its first day.
    if contract.last_day < max(day, contract.first_day):
        return "ended" if contract.accepted else "expired"
    if not contract.accepted:
        return "offered"
    return "running" if contract.first_day <= day else "upcoming"


def list_seller_warnings(office: Office, rows: Collection[ContractRow]) -> Iterator[SellerWarning]:
    """Yield the missing details and legal duties of sellers with a current offer or contract."""
    current = [row for row in rows if not row.is_over]
    invoicing = {row.seller.id for row in current if has_price(row.contract)}
    for seller in {row.seller.id: row.seller for row in current}.values():
        for text in _check_invoice_details(office, seller) if seller.id in invoicing else ():
            yield SellerWarning(seller, text, "details")
        if seller.id in invoicing and (warning := check_vat_status(office, seller)):
            yield SellerWarning(seller, warning, "vat")
        for text in list_duty_warnings(office, seller):
            yield SellerWarning(seller, text, "duties")


def _check_invoice_details(office: Office, seller: Person) -> Iterator[Message]:
    party, rules = seller.member.party, office.settings.general_profile.vat
    categories = {rules[name].category for name in seller.member.vat_statuses if name in rules}
    if not (party.street and party.town and party.iban):
        yield Message(
            "The invoices of {name} need an address and an IBAN. Add them to the member.",
            name=party.name,
        )
    elif categories & {"S", "E"} and not (party.vat_id or party.tax_number):
        yield Message(
            "{name} sells as a business, so its invoices need a tax number or a VAT ID.",
            name=party.name,
        )


def check_vat_status(office: Office, seller: Person) -> Message | None:
    """Return a warning if the tax profile rules out a member's VAT status for regular sales."""
    name = seller.member.get_vat_status(clock.today(office))
    status = office.settings.general_profile.vat.get(name)
    if not (status and status.occasional_only):
        return None
    return Message(
        "In this country, a household that regularly sells electricity is a business for VAT. The "
        "VAT status of {name} does not fit that, and would appear on the invoices. The organiser "
        "can change it in the member's details, for example to a small business.",
        name=seller.member.name,
    )


def check_organiser_account(office: Office, rows: Collection[ContractRow]) -> Message | None:
    """Return a warning if payments go through an organiser that has no bank account."""
    collects = any(row.contract.terms.through_organiser and not row.is_over for row in rows)
    if not collects or office.settings.sender.iban:
        return None
    return Message("Some buyers pay through the organiser, whose IBAN is not in the settings.")


def list_warnings(office: Office, rows: Collection[ContractRow]) -> list[Message]:
    """Return the warnings about the sellers and the organiser."""
    warnings = [warning.text for warning in list_seller_warnings(office, rows)]
    return [text for text in (*warnings, check_organiser_account(office, rows)) if text]


def describe_contracts(office: Office, people: Collection[Person], today: date) -> Iterator[str]:
    """Yield the lines of `community status` about contracts."""
    rows = list_contract_rows(office, people, today)
    counts = sorted(Counter(row.state for row in rows).items())
    yield f"contracts: {', '.join(f'{count} {state}' for state, count in counts) or 'none yet'}"
    # A supplier's duties are a question, which `status` lists until it is answered.
    texts = [item.text for item in list_seller_warnings(office, rows) if item.topic != "duties"]
    yield from (f"! {text}" for text in (*texts, check_organiser_account(office, rows)) if text)


def has_price(contract: SupplyContract) -> bool:
    """Return whether an offer or contract is not a gift on all its days."""
    changes = (change.price_micro_per_kwh for change in contract.price_changes)
    return bool(contract.terms.price_micro_per_kwh or any(changes))


def describe_pending(row: ContractRow, today: date, translator: Translator) -> Iterator[Message]:
    """Yield the announced prices, and a request to end that the other party has not signed."""
    record, names = row.contract, row.names
    request = record.get_end_request(today.isoformat())
    for step in list_steps(record):
        is_announced = step.kind == "price" and today.isoformat() < step.day <= record.last_day
        if is_announced or (request and step.signature == request.signature):
            yield describe_step(record, step, names[step.signature.party], translator)
