"""The standing instructions and signatures of the members whose keys the office holds."""

import base64
from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Any

from gridpact.community.member_types import Person
from gridpact.community.members.directory import person_named, read_people
from gridpact.community.office import MARKET, Office, send_with_shared_keys
from gridpact.core.codec import Name
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Party, Phase, SlotOrders
from gridpact.core.registry import MARKETS
from gridpact.core.text.translation import Message
from gridpact.core.units import W_PER_KW
from gridpact.ledger.rules.keys import party_key, position_key
from gridpact.ledger.rules.standing_instructions import (
    SetInstructions,
    StoredInstructions,
    instructions_key,
)
from gridpact.ledger.rules.suspension import is_suspended
from gridpact.ledger.rules.timetable import list_plans
from gridpact.ledger.rules.transactions import CancelOrder, Kind
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.engine.clock import CLOCK_TOLERANCE_S
from gridpact.node.signer.keyfile import SigningKey
from gridpact.operations.agents.contract import load_agent
from gridpact.operations.agents.instructions import (
    BookInstructions,
    PriceLimits,
    decode_instructions,
    encode_instructions,
    list_keys_of_type,
    parse_instructions,
)
from gridpact.operations.agents.quoting import StandingLimits

SUSPENDED = Message("The member's key is suspended. The office must replace it or lift that first.")


def is_in_custody(person: Person, ledger_key: bytes | None) -> bool:
    """Return whether the office holds the private half of the member's key on the ledger.

    The office never hands out a key that it holds, so an agent runs in only one place.
    """
    return bool(person.sealed_key) and bytes.fromhex(person.public_key) == ledger_key


def open_author(person: Person, office_key: SigningKey) -> Author:
    """Return a signer of a member's transactions, using the key that the office holds for it."""
    return Author(person.id, SigningKey(office_key.open(base64.b64decode(person.sealed_key))).sign)


def read_instructions(office: Office, person: Person) -> dict[str, Any]:
    """Return the standing instructions that a member has given to its trading agent."""
    return decode_instructions(office.value(instructions_key(person.id), StoredInstructions))


def replace_instructions(
    office: Office, person: Person, table: Mapping[str, Any], key: SigningKey
) -> None:
    """Replace a member's standing instructions, signing with the key that the office holds for it.

    Raises:
        InputError: the instructions are invalid, or the office does not hold the member's key.
    """
    name = person.member.name
    if party_key(person.id) not in office.entries:
        raise InputError([Problem(name, "is not on the ledger yet; import the member table again")])
    if is_suspended(office.view, person.id):
        raise InputError([Problem(name, SUSPENDED)])
    if not may_sign_for(office, person):
        text = "holds their own key, and gives instructions with `gridpact meter instruct`"
        raise InputError([Problem(name, text)])
    table = _resolve_members(office, person, table)
    # The agent plans again when its instructions change, so cancel its orders first.
    if cancellations := _plan_cancellations(office, person, table, key):
        send_with_shared_keys(office.folder, cancellations)
    send_instructions(office, [(person, table)], key)


def _plan_cancellations(
    office: Office, person: Person, table: Mapping[str, Any], key: SigningKey
) -> list[TransactionRequest]:
    """Return the cancellations of the open orders that the agent would no longer place."""
    schema = load_agent(office.market.mechanism).instructions
    # Encoding rejects invalid instructions before anything is cancelled.
    new = parse_instructions(schema, decode_instructions(encode_instructions(schema, table)))
    try:
        old = parse_instructions(schema, read_instructions(office, person))
    except InputError:
        return []  # Unreadable instructions must stay replaceable.
    # While the agent is paused, any orders are the member's own.
    if not (isinstance(old, PriceLimits) and isinstance(new, PriceLimits) and old.trade):
        return []
    if new.trade and _list_prices(old) == _list_prices(new):
        return []
    view, author = office.view, open_author(person, key)
    # A cancellation that misses its gate would be rejected, or wait for a node that is not running.
    speed = office.genesis.rehearsal.speed if office.genesis.rehearsal else 1
    earliest_s = office.now_s() + CLOCK_TOLERANCE_S * speed
    return [
        TransactionRequest(author, Kind.CANCEL, CancelOrder(MARKET, start_s, order.nonce), None)
        for plan in list_plans(view, office.market)
        for start_s in plan.list_waiting(Phase.CLOSED)
        if plan.compute_gate_s(start_s) > earliest_s
        if (stored := office.value(position_key("orders", person.id, MARKET, start_s), SlotOrders))
        for order in stored.orders
    ]


def _list_prices(given: PriceLimits) -> list[object]:
    """Return the instructions on which the prices of an order depend."""
    quotes = [given.sell_quote, given.buy_quote] if isinstance(given, BookInstructions) else []
    return [StandingLimits.from_instructions(given), *quotes]


def _resolve_members(office: Office, person: Person, table: Mapping[str, Any]) -> dict[str, Any]:
    """Replace the names in lists of members by ids; raise InputError for an unknown one."""
    resolved, stored, people = dict(table), {}, read_people(office.folder)
    with suppress(InputError):  # Unreadable instructions must stay replaceable.
        stored = read_instructions(office, person)
    schema = load_agent(office.market.mechanism).instructions
    for key in list_keys_of_type(schema, tuple[Name, ...]):
        names = table.get(key)
        # An unchanged list may name an erased member, which must not block other changes.
        if isinstance(names, str | list) and names != stored.get(key):
            names = [names] if isinstance(names, str) else names
            resolved[key] = [person_named(people, str(name), key).id for name in names]
    return resolved


def plan_site_instructions(office: Office, person: Person, plant_w: int) -> dict[str, Any] | None:
    """Return a member's instructions updated from the member table, or None if unchanged.

    The table gives the plant's power and says whether the member consumes at all. Agents forecast
    from these values until the first readings arrive.
    """
    has_agents = MARKETS[office.market.mechanism].agent
    if not (has_agents and person.sealed_key and person.member.holdings):
        return None
    try:
        given = read_instructions(office, person)
        parse_instructions(load_agent(office.market.mechanism).instructions, given)
    except InputError:
        return None  # The agent reports invalid instructions; they must not block the table.
    wanted = dict(given)
    if plant_w:
        wanted["plant_kw"] = plant_w / W_PER_KW
    if not any(holding.takes for holding in person.member.holdings):
        wanted.setdefault("annual_kwh", 0)
    return None if wanted == given else wanted


def send_instructions(
    office: Office, tables: Iterable[tuple[Person, Mapping[str, Any]]], key: SigningKey
) -> None:
    """Store the instructions of the members whose keys the office holds.

    Raises:
        InputError: instructions are invalid, or the ledger rejected them.
    """
    written = [
        TransactionRequest(
            open_author(person, key),
            Kind.STANDING_INSTRUCTIONS,
            SetInstructions(),
            encode_instructions(load_agent(office.market.mechanism).instructions, table),
        )
        for person, table in tables
        if may_sign_for(office, person)
    ]
    if written:
        send_with_shared_keys(office.folder, written)
        office.read()


def may_sign_for(office: Office, person: Person) -> bool:
    """Return whether a member is on the ledger with a usable key that the office holds."""
    if is_suspended(office.view, person.id):
        return False
    party = office.value(party_key(person.id), Party)
    return party is not None and is_in_custody(person, party.public_key)
