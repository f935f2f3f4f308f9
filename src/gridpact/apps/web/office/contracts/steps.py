"""Pages on which the organiser records the steps that members signed on paper."""

from collections.abc import Callable
from datetime import date, timedelta
from typing import Any

from litestar import Response, get, post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.contracts.listing import PATH, STATES, find_row, read_rows
from gridpact.community.actions.contracts import steps as actions
from gridpact.community.actions.contracts.signing import NewPrice, SignContractStep
from gridpact.community.contracts.clauses import suggest_notice_days
from gridpact.community.contracts.listing import ContractRow, describe_pending, list_warnings
from gridpact.community.contracts.notices import describe_step, list_steps
from gridpact.community.contracts.records import find_holding
from gridpact.community.member_types import Person
from gridpact.community.members.terms import point_id
from gridpact.community.office import Office
from gridpact.community.views.snapshot import Snapshot
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message
from gridpact.ledger.supply.types import REASON_LENGTH_MAX, SupplyContract
from gridpact.node.signer.keyfile import SigningKey

BOTH = "both"
_Step = Callable[[Office, SigningKey], SupplyContract]


@get("/contracts/new", sync_to_thread=True)
def show_offer_form(request: WebRequest) -> Response[Any]:
    """Show the form for a seller's offer."""
    settings = read_rows(request)[0].office.settings
    tomorrow = get_context(request).today + timedelta(days=1)
    values = {"first_day": str(tomorrow), "notice_days": str(suggest_notice_days(settings))}
    return _render_offer(request, Form(values))


@post("/contracts/new", sync_to_thread=True)
def record_offer(request: WebRequest) -> Response[Any]:
    """Sign an offer in a seller's name."""
    (snapshot, _), form, today = read_rows(request), get_form(request), get_context(request).today
    seller, plant = _read_point(form, "plant", snapshot, gives=True)
    buyer = form.read_choice("buyer", dict(_list_buyers(snapshot)))
    terms: dict[str, Any] = {
        "share_ppm": _read_number(form, "share"),
        "price_micro_per_kwh": _read_number(form, "price"),
        "first_day": form.read_date("first_day", required=True),
        "last_day": form.read_date("last_day"),
        "notice_days": int(form.read_decimal("notice_days", 0, required=True) or 0),
        "through_organiser": form.read_flag("through_organiser"),
    }

    def offer(office: Office, key: SigningKey) -> SupplyContract:
        people = snapshot.people
        return actions.offer(
            office, people[seller], key, today, buyer=people.get(buyer), plant=plant, **terms
        )

    price = NewPrice(terms["price_micro_per_kwh"], terms["first_day"])
    return _record(request, form, offer, price) or _render_offer(request, form)


@get("/contracts/{contract_id:str}", sync_to_thread=True)
def show_contract(request: WebRequest, contract_id: FromPath[str]) -> Response[Any]:
    """Show an offer or contract with its signatures and possible steps."""
    return _render_contract(request, contract_id, "", Form())


@post("/contracts/{contract_id:str}/{step:str}", sync_to_thread=True)
def record_step(
    request: WebRequest, contract_id: FromPath[str], step: FromPath[str]
) -> Response[Any]:
    """Sign a step on an offer or contract in a party's name."""
    (snapshot, row), form = find_row(request, contract_id), get_form(request)
    if step not in _STEPS:
        raise NotFoundException
    signing = _STEPS[step](form, snapshot, row, get_context(request).today)
    price = _read_new_price(form, row) if step == "price" else None
    response = _record(request, form, signing, price)
    return response or _render_contract(request, contract_id, step, form)


def _read_withdrawal(_form: Form, _snapshot: Snapshot, row: ContractRow, today: date) -> _Step:
    return lambda office, key: actions.withdraw(office, row.seller, key, today, row.contract.id)


def _read_acceptance(form: Form, snapshot: Snapshot, row: ContractRow, today: date) -> _Step:
    buyer, point = _read_point(form, "point", snapshot, gives=False)
    day = form.read_date("first_day")
    return lambda office, key: actions.accept(
        office, snapshot.people[buyer], key, today, row.contract.id, point=point, first_day=day
    )


def _read_new_price(form: Form, row: ContractRow) -> NewPrice:
    return NewPrice(_read_number(form, "price"), form.read_date("first_day"), row.contract.id)


def _read_price(form: Form, _snapshot: Snapshot, row: ContractRow, today: date) -> _Step:
    price, day, _ = _read_new_price(form, row)
    reason = form.read_text("reason", max_length=REASON_LENGTH_MAX)
    return lambda office, key: actions.change_price(
        office,
        row.seller,
        key,
        today,
        row.contract.id,
        price_micro_per_kwh=price,
        first_day=day,
        reason=reason,
    )


def _read_ending(form: Form, snapshot: Snapshot, row: ContractRow, today: date) -> _Step:
    record = row.contract
    signer = form.read_choice("party", (record.seller, record.buyer, BOTH))
    by_agreement = signer == BOTH
    day = form.read_date("last_day", required=by_agreement)

    def end(office: Office, key: SigningKey) -> SupplyContract:
        contract = record
        for party in (record.seller, record.buyer) if by_agreement else (signer,):
            person = snapshot.people[party]
            contract = actions.end(
                office, person, key, today, record.id, last_day=day, by_agreement=by_agreement
            )
            if contract.last_day == str(day):  # the other party had already asked for this day
                break
        return contract

    return end


_STEPS = {
    "withdraw": _read_withdrawal,
    "accept": _read_acceptance,
    "price": _read_price,
    "end": _read_ending,
}


def _record(
    request: WebRequest, form: Form, step: _Step, price: NewPrice | None
) -> Response[Any] | None:
    """Record a contract action, e-mail the parties and redirect; None if it is rejected."""
    if form.is_valid and not form.read_flag("is_signed"):
        form.problems.append(Message("Confirm that you have the signed paper."))
    if not form.is_valid:
        return None
    action = SignContractStep(step, price=price)
    try:
        after, unreached = perform(request, action, back=PATH).result
    except InputError as error:
        form.add_problems(error, {name: name for name in form.values})
        return None
    text = Message("The step is recorded.")
    if unreached:
        names = ", ".join(person.member.name for person in unreached)
        text = Message("The step is recorded. No e-mail reached {names}; tell them.", names=names)
    is_withdrawn = all(row.contract.id != after.id for row in read_rows(request)[1])
    return redirect(request, PATH if is_withdrawn else f"{PATH}/{after.id}", text)


def _read_number(form: Form, name: str) -> int:
    """Convert percent to ppm, or cents to millionths of the currency."""
    number = form.read_decimal(name, 4, required=True)
    return 0 if number is None else int(number.scaleb(4))


def _read_point(form: Form, name: str, snapshot: Snapshot, *, gives: bool) -> tuple[str, str]:
    choice = form.read_choice(name, _list_points(snapshot.members, gives=gives))
    member_id, _, point = choice.partition("/")
    return member_id, point


def _list_points(people: list[Person], *, gives: bool) -> dict[str, str]:
    """Return the labels of the metering points in one direction, by member and point."""
    return {
        f"{person.id}/{point_id(row.point)}": f"{person.member.name}, {row.point}"
        for person in sorted(people, key=lambda person: person.member.name.casefold())
        for row in person.member.holdings
        if (row.gives if gives else row.takes)
    }


def _list_buyers(snapshot: Snapshot) -> list[tuple[str, Message | str]]:
    buyers = [
        (person.id, f"{person.member.name} ({person.member.party.id})")
        for person in snapshot.members
        if any(row.takes for row in person.member.holdings)
    ]
    return [("", Message("Anybody")), *sorted(buyers, key=lambda pair: pair[1].casefold())]


def _render_offer(request: WebRequest, form: Form) -> Response[Any]:
    snapshot = get_context(request).community.read()
    return render(
        request,
        "office/contracts/offer.html",
        status=200 if form.is_valid else 422,
        form=form,
        plants=list(_list_points(snapshot.members, gives=True).items()),
        buyers=_list_buyers(snapshot),
    )


def _render_contract(request: WebRequest, contract_id: str, step: str, form: Form) -> Response[Any]:
    (snapshot, row), context = find_row(request, contract_id), get_context(request)
    record = row.contract
    others = [person for person in snapshot.members if person.id != record.seller]
    return render(
        request,
        "office/contracts/details.html",
        status=200 if form.is_valid else 422,
        row=row,
        states=STATES,
        step=step,
        form=form,
        empty_form=Form(),
        plant=find_holding(snapshot.office, row.seller, record.terms.plant),
        point=row.buyer and find_holding(snapshot.office, row.buyer, record.point),
        points=list(_list_points([row.buyer] if row.buyer else others, gives=False).items()),
        pending=list(describe_pending(row, context.today, context.translator)),
        warnings=list_warnings(snapshot.office, [row]),
        signatures=[
            (
                describe_step(record, item, row.names[item.signature.party], context.translator),
                date.fromisoformat(item.signature.day),
                item.signature.transaction.hex(),
            )
            for item in list_steps(record)
        ],
    )
