"""The form with which a producer offers a share of its feed-in."""

from datetime import timedelta
from typing import Any

from litestar import Response, get, post

from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.member.access import MEMBERS_ONLY
from gridpact.apps.web.member.supply.listing import list_free_shares, list_own_warnings
from gridpact.apps.web.member.supply.reader import ContractReader
from gridpact.apps.web.member.supply.signing import find_obstacle, open_reader, submit
from gridpact.community.actions.contracts import steps as actions
from gridpact.community.actions.contracts.signing import NewPrice
from gridpact.community.contracts.clauses import choose_clauses, list_clauses, suggest_notice_days
from gridpact.community.mail.server import address_of
from gridpact.community.member_types import Person
from gridpact.core.text.translation import Message
from gridpact.core.units import MICRO_PER_CENT

PATH = "/me/offers/new"


@get(PATH, guards=MEMBERS_ONLY, sync_to_thread=True)
def show_offer_form(request: WebRequest) -> Response[str]:
    """Show the form for a new offer."""
    reader = open_reader(get_context(request))
    values = {
        "pricing": "price",
        "payment": "direct",
        "first_day": (reader.today + timedelta(days=1)).isoformat(),
        "notice_days": str(suggest_notice_days(reader.office.settings)),
    }
    return _render_form(request, reader, Form(values))


@post(PATH, guards=MEMBERS_ONLY, sync_to_thread=True)
def make_offer(request: WebRequest) -> Response[Any]:
    """Sign an offer."""
    reader, form = open_reader(get_context(request)), get_form(request)
    terms: dict[str, Any] = {
        "plant": form.read_text("plant"),
        "share_ppm": int(
            (form.read_decimal("share", 2, required=True) or 0) * actions.PPM_PER_PERCENT
        ),
        "price_micro_per_kwh": _read_price(form),
        "first_day": form.read_date("first_day", required=True),
        "last_day": form.read_date("last_day"),
        "notice_days": int(form.read_decimal("notice_days", 0, required=True) or 0),
        "buyer": _read_buyer(form, reader),
        "through_organiser": form.read_choice("payment", ("direct", "organiser")) == "organiser",
    }
    return submit(
        request,
        form,
        lambda office, key: actions.offer(office, reader.person, key, reader.today, **terms),
        Message("Your offer is signed."),
        NewPrice(terms["price_micro_per_kwh"], terms["first_day"]),
    ) or _render_form(request, reader, form)


def _read_price(form: Form) -> int:
    """Return the price; a gift has to be chosen, and never results from an empty field."""
    is_gift = form.read_choice("pricing", ("price", "gift")) == "gift"
    cents = form.read_decimal("price", 2, required=not is_gift)
    if is_gift and cents:
        form.reject("price", Message("A gift has no price. Empty this field, or choose a price."))
    elif not is_gift and cents == 0:
        form.reject("price", Message("Enter a price above 0, or choose a gift."))
    return int((cents or 0) * MICRO_PER_CENT)


def _read_buyer(form: Form, reader: ContractReader) -> Person | None:
    """Return the member to whom the offer is made, found by name or e-mail address.

    A member number alone is not accepted, since trying all numbers would reveal all members.
    """
    text = " ".join(form.read_text("buyer").casefold().split())
    if not text:
        return None
    matches = [
        person
        for person in reader.people.values()
        for party in (person.member.party,)
        for name in (" ".join(party.name.casefold().split()),)
        if not person.is_forgotten
        and person.id != reader.person.id
        and any(row.takes for row in person.member.holdings)
        and text in (name, f"{name} {party.id.casefold()}", address_of(party).casefold())
    ]
    if len(matches) == 1:
        return matches[0]
    if matches:
        problem = Message(
            "Several members match. Enter the full name, a space and the member number."
        )
    else:
        problem = Message(
            "No other member who consumes electricity has this name or e-mail address. Ask your "
            "neighbour what the page Account shows."
        )
    form.reject("buyer", problem)
    return None


def _render_form(request: WebRequest, reader: ContractReader, form: Form) -> Response[str]:
    settings, party = reader.office.settings, reader.person.member.party
    return render(
        request,
        "member/supply/offer_form.html",
        status=200 if form.is_valid else 422,
        form=form,
        obstacle=find_obstacle(get_context(request), reader),
        plants=list_free_shares(reader),
        warnings=list_own_warnings(reader, is_selling=True),
        can_collect=bool(settings.sender.iban),
        lacks_details=not (party.iban and party.street),
        comparison=settings.get_comparison(reader.today),
        clauses=list_clauses(choose_clauses(settings)),
    )
