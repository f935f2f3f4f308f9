"""The signed steps of a contract, and the e-mails that tell its parties about them."""

from collections import Counter
from datetime import date, timedelta
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Literal, NamedTuple

from gridpact.community.contracts.clauses import get_right_to_object
from gridpact.community.contracts.pdf import render_contract
from gridpact.community.mail.server import address_of, send_text
from gridpact.community.members.directory import read_people
from gridpact.core.errors import GridpactError
from gridpact.core.log import get_logger
from gridpact.core.text.translation import Message, Translator
from gridpact.ledger.supply.types import WHOLE_PPM, add_days

if TYPE_CHECKING:
    from collections.abc import Iterator
    from datetime import datetime

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.ledger.supply.types import Signature, SupplyContract

_log = get_logger(__name__)


class Step(NamedTuple):
    """A signed action on a contract, such as its acceptance, a price change or a notice."""

    kind: Literal["offer", "acceptance", "price", "notice", "request", "agreement"]
    signature: Signature
    day: str
    """The first day of the supply or of a price, or the last day of the supply."""
    reason: str = ""
    """The seller's reason for a new price."""


def list_steps(contract: SupplyContract) -> list[Step]:
    """Return the signed offer, acceptance, price changes and terminations, by day of signature."""
    steps = [Step("offer", contract.offered, contract.terms.first_day)]
    if contract.accepted:
        steps.append(Step("acceptance", contract.accepted, contract.first_day))
    steps += [
        Step("price", item.signature, item.first_day, item.reason)
        for item in contract.price_changes
    ]
    # Every ending shortens the contract, so only an agreement has two signatures on one last day.
    signatures, requested = Counter(ending.last_day for ending in contract.endings), set()
    for ending in contract.endings:
        if signatures[ending.last_day] == 1:
            steps.append(Step("notice", ending.signature, ending.last_day))
        elif ending.last_day in requested:
            steps.append(Step("agreement", ending.signature, ending.last_day))
        else:
            requested.add(ending.last_day)
            steps.append(Step("request", ending.signature, ending.last_day))
    if request := contract.end_request:
        steps.append(Step("request", request.signature, request.last_day))
    return sorted(steps, key=lambda step: step.signature.day)


def format_share(share_ppm: int, translator: Translator) -> str:
    """Format a share as a percentage, without rounding.

    >>> format_share(250_000, Translator("en")), format_share(333_300, Translator("en"))
    ('25%', '33.33%')
    """
    digits = len(f"{share_ppm % 10_000:04}".rstrip("0"))
    return translator.format_percent(share_ppm, WHOLE_PPM, digits)


def describe_step(
    contract: SupplyContract, step: Step, name: str, translator: Translator
) -> Message:
    """Describe a step, given the name of the party that signed it."""
    day, share = date.fromisoformat(step.day), format_share(contract.terms.share_ppm, translator)
    price = translator.format_cents_per_kwh(contract.get_price(step.day))
    match step.kind:
        case "offer" if not contract.terms.price_micro_per_kwh:
            return Message(
                "{name} offered {share} of the feed-in as a gift.", name=name, share=share
            )
        case "offer":
            return Message(
                "{name} offered {share} of the feed-in at {price}, without VAT.",
                name=name,
                share=share,
                price=translator.format_cents_per_kwh(contract.terms.price_micro_per_kwh),
            )
        case "acceptance":
            return Message("{name} accepted the offer, from {day}.", name=name, day=day)
        case "price":
            text = Message(
                "{name} changed the price from {old} to {new}, without VAT, starting on {day}.",
                name=name,
                old=translator.format_cents_per_kwh(contract.get_price(add_days(step.day, -1))),
                new=price,
                day=day,
            )
            if step.reason:
                return Message("{change} Reason: {reason}", change=text, reason=step.reason)
            return text
        case "notice":
            return Message("{name} gave notice. The last day is {day}.", name=name, day=day)
        case "request":
            return Message("{name} asked to end the contract after {day}.", name=name, day=day)
        case "agreement":
            return Message("{name} agreed to end the contract after {day}.", name=name, day=day)


def describe_right_to_leave(contract: SupplyContract, step: Step) -> Message | None:
    """Return the buyer's right to leave before a step takes effect, if it raises the price."""
    eve = date.fromisoformat(step.day) - timedelta(days=1)
    if step.kind != "price" or contract.get_price(step.day) <= contract.get_price(eve.isoformat()):
        return None
    right = Message(
        "If you do not want to pay the new price, you can end the contract free of charge, with "
        "{day} as its last day. Do so by that day.",
        day=eve,
    )
    objection = get_right_to_object(contract.terms.clauses)
    return Message("{leave} {objection}", leave=right, objection=objection) if objection else right


def can_mail(office: Office, person: Person) -> bool:
    """Return whether the office has a mail server and the member an e-mail address."""
    return bool(office.settings.mail.server and address_of(person.member.party))


def send_notices(
    office: Office,
    before: SupplyContract | None,
    after: SupplyContract,
    password: str,
    now: datetime,
    *,
    link: str = "",
) -> list[Person]:
    """E-mail a step to the other party, and a new contract as a PDF to both.

    The step is already on the ledger, so a failure is logged instead of raised.

    Args:
        before: the offer or contract before the step; None for a new offer.
        after: the result of the step, which equals `before` for a withdrawal.
        link: the address of the member's contracts in the web app.

    Returns:
        The parties that were to be told but got no e-mail.
    """
    settings, people = office.settings, read_people(office.folder)
    translator = Translator(settings.language, settings.country, settings.currency)
    known = {step.signature for step in list_steps(before)} if before else set()
    step = next((step for step in list_steps(after) if step.signature not in known), None)
    signer = step.signature.party if step else after.seller
    is_new = step is not None and step.kind == "acceptance"
    parties = {person.id: person for person in people if person.id in (after.seller, after.buyer)}
    paragraphs = _list_paragraphs(after, step, parties[signer].member.name, translator)
    text = "\n\n".join(filter(None, (*map(translator.render, paragraphs), link)))
    subject = translator.gettext(
        "{community}: electricity contract {id}", community=settings.name, id=after.id
    )
    unreached = []
    for person in (person for person in parties.values() if is_new or person.id != signer):
        if not can_mail(office, person):
            unreached.append(person)
            continue
        body = translator.gettext(
            "Hello {name},\n\n{text}\n\n{community}\n",
            name=person.member.name,
            text=text,
            community=settings.name,
        )
        try:
            with TemporaryDirectory() as folder:
                path = Path(folder, f"{after.id}.pdf") if is_new else None
                if path:
                    path.write_bytes(render_contract(office, after, people))
                party = person.member.party
                send_text(office, party, subject, body, password, now, attachment=path)
        except (GridpactError, OSError) as error:
            _log.error("cannot send a contract notice", contract=after.id, reason=str(error))
            unreached.append(person)
    return unreached


def _list_paragraphs(
    contract: SupplyContract, step: Step | None, name: str, translator: Translator
) -> Iterator[Message]:
    if step is None:
        yield Message("{name} withdrew the offer.", name=name)
        return
    yield describe_step(contract, step, name, translator)
    if right := describe_right_to_leave(contract, step):
        yield right
    if step.kind == "acceptance":
        yield Message("The contract is attached, with both signatures.")
    elif step.kind in {"offer", "request"}:
        yield Message("Nothing changes unless you agree. You can do so under Contracts.")
