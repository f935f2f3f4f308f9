"""The page that shows and changes the standing instructions of a member's agent."""

from __future__ import annotations

import tomllib
from contextlib import suppress
from decimal import Decimal
from typing import Any

import msgspec
import tomlkit
from litestar import Response, get, post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.actions import perform
from gridpact.apps.web.forms import Form, get_form
from gridpact.apps.web.office.members.lookup import PATH, find_member
from gridpact.apps.web.rendering import redirect, render
from gridpact.apps.web.request_context import WebRequest
from gridpact.community.actions.member_devices import ReplaceInstructions
from gridpact.community.agents import read_instructions
from gridpact.community.member_types import Person
from gridpact.community.office import Office
from gridpact.core.errors import InputError
from gridpact.core.registry import MARKETS
from gridpact.core.text.translation import Message
from gridpact.operations.agents.contract import load_agent

_FLAGS = {
    "trade": Message("The agent trades for this member"),
    "buy": Message("Buy from neighbours"),
    "sell": Message("Sell to neighbours"),
    "prefer_green": Message("Prefer plants with certificates"),
    "retire_certificates": Message("Retire certificates against consumption"),
}
_NUMBERS = {
    "buy_below": (Message("Highest buying price"), ""),
    "sell_above": (Message("Lowest selling price"), ""),
    "buy_quote": (Message("Own bid"), ""),
    "sell_quote": (Message("Own asking price"), ""),
    "certificate_premium": (Message("Premium for certificates"), ""),
    "sell_certificates_above": (Message("Lowest selling price of certificates"), ""),
    "buy_certificates_below": (Message("Highest buying price of certificates"), ""),
    "annual_kwh": (Message("Annual consumption"), "kWh"),
    "plant_kw": (Message("Power of the plant"), "kW"),
}
"""Labels and units; an empty unit stands for that of prices."""
_DECIMALS = 4


def has_agents(office: Office) -> bool:
    """Return whether agents trade for the community's members."""
    return bool(MARKETS[office.market.mechanism].agent)


def fill_instructions(office: Office, person: Person) -> Form:
    """Return a member's instructions as a form. Those without a field are TOML in `more`."""
    given: dict[str, Any] = {}
    with suppress(InputError):  # Unreadable instructions must stay replaceable.
        given = read_instructions(office, person)
    values = {}
    for key, default in _list_defaults(office).items():
        if key in _FLAGS:
            values[key] = "on" if given.pop(key, default) else ""
        elif key in _NUMBERS:
            number = given.pop(key, None)
            is_number = type(number) in {int, float}
            values[key] = f"{Decimal(str(number)).normalize():f}" if is_number else ""
    return Form(values | {"more": tomlkit.dumps(_drop_nulls(given))})


@get("/members/{member_id:str}/limits", sync_to_thread=True)
def show_instructions(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """Show a member's price limits and other instructions."""
    office, person = _find_trader(request, member_id)
    return _render_instructions(request, office, person, fill_instructions(office, person))


@post("/members/{member_id:str}/limits", sync_to_thread=True)
def save_instructions(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """Replace a member's instructions."""
    form, (office, person) = get_form(request), _find_trader(request, member_id)
    table = _read_table(form, _list_defaults(office))
    if form.is_valid:
        try:
            outcome = perform(request, ReplaceInstructions(person, table))
            return redirect(request, f"{PATH}/{member_id}", outcome.summary)
        except InputError as error:
            form.add_problems(error, {key: key for key in _NUMBERS})
    return _render_instructions(request, office, person, form)


def _find_trader(request: WebRequest, member_id: str) -> tuple[Office, Person]:
    snapshot, person = find_member(request, member_id)
    if not has_agents(snapshot.office):
        raise NotFoundException
    return snapshot.office, person


def _list_defaults(office: Office) -> dict[str, Any]:
    return dict(msgspec.to_builtins(load_agent(office.market.mechanism).instructions()))


def _read_table(form: Form, defaults: dict[str, Any]) -> dict[str, Any]:
    table: dict[str, Any] = {}
    try:
        table = tomllib.loads(form.read_text("more", max_length=20_000, multiline=True))
    except (ValueError, RecursionError) as error:
        form.reject("more", Message("This is not valid TOML: {reason}", reason=str(error)))
    for key, default in defaults.items():
        if key in _FLAGS and form.read_flag(key) != default:
            table[key] = not default
        elif key in _NUMBERS and (number := form.read_decimal(key, _DECIMALS)) is not None:
            table[key] = float(number)
    return table


def _drop_nulls(value: Any) -> Any:
    """Remove the unset values of a JSON document, since TOML has no null."""
    if isinstance(value, dict):
        return {key: _drop_nulls(item) for key, item in value.items() if item is not None}
    if isinstance(value, list):
        return [_drop_nulls(item) for item in value if item is not None]
    return value


def _render_instructions(
    request: WebRequest, office: Office, person: Person, form: Form
) -> Response[str]:
    keys = _list_defaults(office)
    return render(
        request,
        "office/members/instructions.html",
        status=200 if form.is_valid else 422,
        person=person,
        form=form,
        flags=[(key, label) for key, label in _FLAGS.items() if key in keys],
        numbers=[(key, *field) for key, field in _NUMBERS.items() if key in keys],
        other_keys=[key for key in keys if key not in _FLAGS and key not in _NUMBERS],
    )


HANDLERS = [show_instructions, save_instructions]
