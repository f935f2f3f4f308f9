"""The standing instructions of the signed-in member's agent, and whether pages can change them."""

from collections.abc import Callable, Mapping
from contextlib import suppress
from decimal import Decimal
from threading import Lock
from typing import Any, NamedTuple

from litestar import Response

from gridpact.apps.web.framework.actions import identify_request, open_session
from gridpact.apps.web.framework.forms import Form
from gridpact.apps.web.framework.rendering import redirect
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.member.access import find_last_day, find_person, require_person
from gridpact.community.actions.execution import perform
from gridpact.community.actions.trading.member_devices import ReplaceInstructions
from gridpact.community.member_types import Person
from gridpact.community.members.keys import holds_own_key
from gridpact.community.office import Office
from gridpact.community.trading.agents import may_sign_for, read_instructions
from gridpact.core.errors import GridpactError, InputError
from gridpact.core.log import get_logger
from gridpact.core.registry import MARKETS
from gridpact.core.text.translation import Message, Translator
from gridpact.ledger.rules.standing_instructions import StoredInstructions, instructions_key
from gridpact.ledger.rules.terms import is_real_market
from gridpact.node.client.outages import NodeDownError
from gridpact.operations.agents.contract import load_agent
from gridpact.operations.agents.instructions import (
    Instructions,
    decode_instructions,
    parse_instructions,
)

_OWN_KEY = Message(
    "You hold your own key, so this server cannot sign for you. Change these settings on your "
    "device, with the command gridpact meter instruct."
)
_READ_ONLY = Message("These settings cannot be changed here at the moment. Please ask the office.")
_log = get_logger(__name__)
_changing = Lock()


class Agent(NamedTuple):
    """The settings of a member's agent in a real market."""

    instructions: Instructions
    """The stored instructions, or the defaults if those are invalid."""
    obstacle: Message | None
    """The reason why the web app cannot change the instructions; None if it can."""

    @property
    def has_own_key(self) -> bool:
        """Whether the member signs on its own device."""
        return self.obstacle is _OWN_KEY


def read_agent(context: RequestContext, *, after_leaving: bool = False) -> Agent | None:
    """Return the member's agent; None in a market without agents, and by default after leaving."""
    person = find_person(context)
    if not context.folder.has_market:
        return None
    with context.folder.read_ledger() as view:
        market = view.genesis.markets[0]
        if not (MARKETS[market.mechanism].agent and is_real_market(view, market.market)):
            return None
        stored = view.get(instructions_key(context.member), StoredInstructions)
    schema = load_agent(market.mechanism).instructions
    instructions = schema()
    with suppress(InputError):
        instructions = parse_instructions(schema, decode_instructions(stored))
    if person is None:
        return Agent(instructions, _OWN_KEY)
    if find_last_day(person) < context.today and not after_leaving:
        return None
    office = context.community.read().office
    if holds_own_key(office, person) or not person.sealed_key:
        return Agent(instructions, _OWN_KEY)
    can_sign = context.community.jobs.can_write and may_sign_for(office, person)
    return Agent(instructions, None if can_sign else _READ_ONLY)


def submit_instructions(
    request: WebRequest, agent: Agent, form: Form, read: Callable[[], Mapping[str, Any]], path: str
) -> Response[Any] | None:
    """Store the changes that `read` finds and redirect to `path`; None if the form has errors."""
    if agent.obstacle is not None:
        form.problems.append(agent.obstacle)
    elif (changes := read()) and form.is_valid:
        change_instructions(request, changes, form)
    confirmation = Message("Your instructions are saved. They apply to orders from now on.")
    return redirect(request, path, confirmation) if form.is_valid else None


def change_instructions(request: WebRequest, changes: Mapping[str, Any], form: Form) -> None:
    """Update the member's standing instructions; None resets a key, and errors go to the form."""
    context = get_context(request)
    person = require_person(context)
    try:
        # Only the member's key signs, so this need not wait while the office closes a period.
        with _changing:
            office = context.community.source.open_office()
            action = merge_instructions(office, person, changes)
            perform(action, open_session(request, office), identify_request(request))
    except NodeDownError as error:
        form.add_problems(error)
    except GridpactError as error:
        # The reason can name the server's files or other members, so only the log gets it.
        _log.error("cannot store a member's instructions", member=person.id, reason=str(error))
        form.problems.append(Message("The market did not accept the change. Try again later."))


def read_valid_instructions(office: Office, person: Person) -> tuple[dict[str, Any], Instructions]:
    """Return a member's stored keys and their parsed form, or the defaults if they are invalid."""
    schema = load_agent(office.market.mechanism).instructions
    with suppress(InputError):  # Unreadable instructions must stay replaceable.
        stored = read_instructions(office, person)
        return stored, parse_instructions(schema, stored)
    return {}, schema()


def merge_instructions(
    office: Office, person: Person, changes: Mapping[str, Any]
) -> ReplaceInstructions:
    """Return the action that changes some of a member's instructions; None resets a key."""
    stored, _ = read_valid_instructions(office, person)
    table = {name: value for name, value in {**stored, **changes}.items() if value is not None}
    return ReplaceInstructions(person, table)


def format_input(translator: Translator, value: float | Decimal) -> str:
    """Format a number for a form field, which takes no thousands separators."""
    return f"{Decimal(str(value)).normalize():f}".replace(".", translator.decimal_symbol)
