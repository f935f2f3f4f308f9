"""The page that shows and changes the standing instructions of a member's agent."""

from typing import Any

import msgspec
from litestar import Response, route
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.member.agent import Agent, merge_instructions, read_valid_instructions
from gridpact.apps.web.member.allowances import offers_allowances
from gridpact.apps.web.member.instruction_form import build_form, list_groups, read_changes
from gridpact.apps.web.member.limits import (
    STORED_DIGITS,
    build_limits,
    build_limits_form,
    convert_to_instructions,
    read_prices,
)
from gridpact.apps.web.office.members.lookup import PATH, find_member
from gridpact.community.actions.trading.member_devices import ReplaceInstructions
from gridpact.community.member_types import Person
from gridpact.community.office import Office
from gridpact.core.registry import MARKETS
from gridpact.core.text.translation import Message
from gridpact.core.toml_text import parse_toml
from gridpact.operations.agents.instructions import Cents, Instructions, list_keys_of_type


def has_agents(office: Office) -> bool:
    """Return whether agents trade for the community's members."""
    return bool(MARKETS[office.market.mechanism].agent)


def summarize_limits(context: RequestContext, office: Office, person: Person) -> dict[str, str]:
    """Return a member's switches, and its limits and quotes with all charges, as text."""
    _, instructions = read_valid_instructions(office, person)
    values = {
        key: "on" if getattr(instructions, key, False) else "" for key in ("trade", "buy", "sell")
    }
    if limits := build_limits(context, person, Agent(instructions, None)):
        for key, price in limits.prices.items():
            values[key] = "" if price is None else str(limits.convert_to_full(key, price))
    return values


@route("/members/{member_id:str}/limits", http_method=["GET", "POST"], sync_to_thread=True)
def edit_instructions(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """Show or save a member's limits and other instructions, in the member's own form."""
    context = get_context(request)
    office, person = _find_trader(request, member_id)
    _, instructions = read_valid_instructions(office, person)
    limits = build_limits(context, person, Agent(instructions, None))
    groups = list_groups(
        instructions,
        context.translator,
        has_certificates=bool(office.settings.certificates),
        has_allowances=offers_allowances(context),
    )
    if request.method == "GET":
        form = build_form(groups, context.translator)
        if limits:
            form.values |= build_limits_form(context, limits).values
    else:
        form = get_form(request)
        if form.read_flag("merge") and "more" not in form.values:
            prices = convert_to_instructions(read_prices(form, limits)) if limits else {}
            members = {other.id for other in context.community.read().members}
            changes = read_changes(form, instructions, groups, context.translator, members)
            action = merge_instructions(office, person, changes | prices)
        else:
            action = ReplaceInstructions(person, _read_table(form, type(instructions)))
        if form.is_valid:
            with form.catch_problems():
                return redirect(request, f"{PATH}/{member_id}", perform(request, action).summary)
    return render(
        request,
        "office/members/instructions.html",
        status=200 if form.is_valid else 422,
        person=person,
        form=form,
        limits=limits,
        groups=groups,
    )


def _find_trader(request: WebRequest, member_id: str) -> tuple[Office, Person]:
    snapshot, person = find_member(request, member_id)
    if not has_agents(snapshot.office):
        raise NotFoundException
    return snapshot.office, person


def _read_table(form: Form, schema: type[Instructions]) -> dict[str, Any]:
    """Read a request that replaces all instructions: switches, net prices, and TOML in `more`."""
    table: dict[str, Any] = {}
    try:
        table = parse_toml(form.read_text("more", max_length=20_000, multiline=True))
    except ValueError as error:
        form.problems.append(Message("This is not valid TOML: {reason}", reason=str(error)))
    numbers = {*list_keys_of_type(schema, Cents), "annual_kwh", "plant_kw"}
    for key, default in msgspec.to_builtins(schema()).items():
        if isinstance(default, bool) and form.read_flag(key) != default:
            table[key] = not default
        elif key in numbers and (number := form.read_decimal(key, STORED_DIGITS)) is not None:
            table[key] = float(number)
    return table


HANDLERS = [edit_instructions]
