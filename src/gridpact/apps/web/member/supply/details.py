"""The page of one offer or contract, its PDF, and the steps that its parties take there."""

from datetime import date
from typing import Any

from litestar import Response, get, post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.framework.errors import render_error
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import download, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.member.access import MEMBERS_ONLY
from gridpact.apps.web.member.supply.listing import list_estimates
from gridpact.apps.web.member.supply.reader import PATH, ContractReader, Row
from gridpact.apps.web.member.supply.signing import Action, find_obstacle, open_reader, submit
from gridpact.community.actions.contracts import steps as actions
from gridpact.community.actions.contracts.signing import NewPrice
from gridpact.community.contracts.clauses import list_clauses
from gridpact.community.contracts.notices import (
    can_mail,
    describe_right_to_leave,
    describe_step,
    list_steps,
)
from gridpact.community.contracts.pdf import render_contract
from gridpact.community.contracts.records import find_holding
from gridpact.community.database.supplier_prices import read_supplier_history
from gridpact.community.views.contracts.savings import DAYS_MIN
from gridpact.core.text.translation import Message
from gridpact.core.units import MICRO_PER_CENT, QUANTITY_MAX
from gridpact.ledger.supply.terms import compute_earliest_end, compute_earliest_price_change
from gridpact.ledger.supply.types import REASON_LENGTH_MAX, SupplyContract

_PATH = f"{PATH}/{{contract_id:str}}"
_GONE = Message(
    "This offer or contract is not open to you. If it was an offer, it has expired, was withdrawn "
    "or was accepted by somebody else."
)


@get(_PATH, guards=MEMBERS_ONLY, sync_to_thread=True)
def show_supply(request: WebRequest, contract_id: FromPath[str]) -> Response[str]:
    """Show an offer or contract."""
    return _render_page(request, contract_id, Form())


@get(f"{_PATH}/contract.pdf", guards=MEMBERS_ONLY, sync_to_thread=True)
def send_contract(request: WebRequest, contract_id: FromPath[str]) -> Response[bytes]:
    """Send a contract, or the draft of an offer."""
    context = get_context(request)
    reader = open_reader(context)
    if not _has_pdf(reader, contract := reader.find(contract_id)):
        raise NotFoundException
    people, language = list(reader.people.values()), context.translator.language
    # A contract has one wording, that of the e-mailed copy; a draft is only for reading.
    data = render_contract(reader.office, contract, people, "" if contract.accepted else language)
    return download(data, f"{contract.id}.pdf", "application/pdf")


@post(f"{_PATH}/accept", guards=MEMBERS_ONLY, sync_to_thread=True)
def accept_offer(request: WebRequest, contract_id: FromPath[str]) -> Response[Any]:
    """Sign the acceptance of an offer."""
    reader, form = open_reader(get_context(request)), get_form(request)
    point, first_day = form.read_text("point"), form.read_date("first_day", required=True)
    if not form.read_flag("agreed"):
        form.reject("agreed", Message("Confirm that you have read the contract and agree to it."))
    return _submit(
        request,
        contract_id,
        lambda office, key: actions.accept(
            office,
            reader.person,
            key,
            reader.today,
            contract_id,
            point=point,
            first_day=first_day,
            by_member=True,
        ),
        Message("The contract is signed."),
    )


@post(f"{_PATH}/withdraw", guards=MEMBERS_ONLY, sync_to_thread=True)
def withdraw_offer(request: WebRequest, contract_id: FromPath[str]) -> Response[Any]:
    """Withdraw the member's own offer."""
    reader = open_reader(get_context(request))
    return _submit(
        request,
        contract_id,
        lambda office, key: actions.withdraw(office, reader.person, key, reader.today, contract_id),
        Message("Your offer is withdrawn."),
    )


@post(f"{_PATH}/price", guards=MEMBERS_ONLY, sync_to_thread=True)
def announce_price(request: WebRequest, contract_id: FromPath[str]) -> Response[Any]:
    """Announce a new price."""
    reader, form = open_reader(get_context(request)), get_form(request)
    contract, first_day = reader.find(contract_id), form.read_date("first_day", required=True)
    price = int((form.read_decimal("price", 2, required=True) or 0) * MICRO_PER_CENT)
    is_increase = first_day is not None and price > contract.get_price(first_day.isoformat())
    reason = form.read_text("reason", required=is_increase, max_length=REASON_LENGTH_MAX)
    return _submit(
        request,
        contract_id,
        lambda office, key: actions.change_price(
            office,
            reader.person,
            key,
            reader.today,
            contract_id,
            price_micro_per_kwh=price,
            first_day=first_day,
            reason=reason,
        ),
        Message("The new price is announced."),
        NewPrice(price, first_day, contract_id),
    )


@post(f"{_PATH}/end", guards=MEMBERS_ONLY, sync_to_thread=True)
def end_contract(request: WebRequest, contract_id: FromPath[str]) -> Response[Any]:
    """Give notice, ask to end a contract earlier, or agree to that."""
    reader, form = open_reader(get_context(request)), get_form(request)
    last_day = form.read_date("last_day", required=True)
    by_agreement = form.read_choice("how", ("notice", "agreement")) == "agreement"
    return _submit(
        request,
        contract_id,
        lambda office, key: actions.end(
            office,
            reader.person,
            key,
            reader.today,
            contract_id,
            last_day=last_day,
            by_agreement=by_agreement,
        ),
        Message("You have signed the last day.")
        if by_agreement
        else Message("Your notice of termination is signed."),
    )


def _submit(
    request: WebRequest,
    contract_id: str,
    action: Action,
    confirmation: Message,
    price: NewPrice | None = None,
) -> Response[Any]:
    reader, form = open_reader(get_context(request)), get_form(request)
    if not reader.can_see(contract_id):
        return render_error(request, _GONE, 404)
    response = submit(request, form, action, confirmation, price)
    return response or _render_page(request, contract_id, form)


def _has_pdf(reader: ContractReader, contract: SupplyContract) -> bool:
    """Return whether the member may download the PDF.

    The seller of an open offer to one member may not, since the PDF has that member's address.
    """
    return bool(contract.accepted) or contract.buyer in ("", reader.person.id)


def _can_mail(reader: ContractReader, contract: SupplyContract) -> bool:
    buyer = reader.people.get(contract.buyer)
    return buyer is not None and can_mail(reader.office, buyer)


def _list_earliest_days(reader: ContractReader, row: Row) -> dict[str, date]:
    """Return the earliest values that the page's date fields allow without an agreement."""
    contract, today = row.contract, reader.today.isoformat()
    if not contract.accepted:
        return {"first_day": row.first_day}
    return {
        "first_day": date.fromisoformat(
            compute_earliest_price_change(contract, today, QUANTITY_MAX)
        ),
        "decrease": date.fromisoformat(compute_earliest_price_change(contract, today)),
        "last_day": date.fromisoformat(compute_earliest_end(contract, reader.person.id, today)),
    }


def _render_page(request: WebRequest, contract_id: str, form: Form) -> Response[str]:
    context = get_context(request)
    reader, translator = open_reader(context), context.translator
    if not reader.can_see(contract_id):
        return render_error(request, _GONE, 404)
    contract = reader.find(contract_id)
    row, terms, today = reader.describe(contract, translator), contract.terms, str(reader.today)
    earliest = _list_earliest_days(reader, row)
    form.values = (
        {"how": "notice"} | {name: str(day) for name, day in earliest.items()} | form.values
    )
    steps = [
        (step, describe_step(contract, step, name, translator))
        for step in list_steps(contract)
        for name in (reader.get_name(step.signature.party),)
    ]
    start = max(row.first_day, reader.today)
    supplier = read_supplier_history(reader.office.folder)[context.member].on(start)
    return render(
        request,
        "member/supply/contract.html",
        status=200 if form.is_valid else 422,
        form=form,
        row=row,
        obstacle=find_obstacle(context, reader),
        earliest=earliest,
        to_date=date.fromisoformat,
        point=find_holding(
            reader.office, reader.person, terms.plant if row.is_seller else contract.point
        ),
        steps=steps,
        coming_prices=[
            (text, None if row.is_seller else describe_right_to_leave(contract, step))
            for step, text in steps
            if step.kind == "price" and today < step.day <= contract.last_day
        ],
        estimates=list_estimates(reader, row) if contract in reader.offers else [],
        days_min=DAYS_MIN,
        comparison=supplier.apply(reader.office.settings.get_comparison(start)),
        has_windows=bool(supplier.retail_windows),
        clauses=list_clauses(terms.clauses),
        has_pdf=_has_pdf(reader, contract),
        can_mail=_can_mail(reader, contract),
        is_unsent="unsent" in request.query_params,
    )
