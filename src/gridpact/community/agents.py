"""The agents that the office runs for members whose keys it holds, and their instructions."""

from __future__ import annotations

import base64
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from gridpact.community.membership.directory import read_people
from gridpact.community.membership.types import Person
from gridpact.community.office import LEDGER, Office
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Party, Verdict
from gridpact.core.registry import MARKETS
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.standing_instructions import (
    SetInstructions,
    StoredInstructions,
    instructions_key,
)
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import Author, Written
from gridpact.node.signer.keyfile import SigningKey
from gridpact.operations.agents.contract import load_agent
from gridpact.operations.agents.instructions import decode_instructions, encode_instructions
from gridpact.operations.agents.member import MemberAgent
from gridpact.operations.agents.standard_profile import W_PER_KW
from gridpact.operations.duty import Assignment
from gridpact.operations.planner import Roster
from gridpact.operations.view import LedgerView

_SEND_ATTEMPTS = 3


def office_agents(folder: Path, key: SigningKey) -> Roster:
    """Return the roster of the agents whose members' keys the office holds.

    Args:
        key: of the office, which unseals the members' keys.
    """
    return _OfficeAgents(folder, key)


class _OfficeAgents:
    """Keeps one agent for each member whose key on the ledger is in the office's custody."""

    def __init__(self, folder: Path, key: SigningKey) -> None:
        self._folder, self._key = folder, key
        self._public_keys: dict[str, bytes] = {}
        self._assignments: list[Assignment] = []

    def __call__(self, view: LedgerView) -> Sequence[Assignment]:
        market = view.genesis.markets[0]
        names = [key.partition("/")[2] for key in view.keys("metering/")]
        public_keys = {name: party.public_key for name in names if (party := view.party(name))}
        if public_keys != self._public_keys:
            self._assignments = [
                Assignment(f"agent of {person.id}", author, market, MemberAgent(author))
                for person in read_people(self._folder)
                if (author := _open_author(person, public_keys.get(person.id), self._key))
            ]
            self._public_keys = public_keys
        return self._assignments


def _open_author(person: Person, ledger_key: bytes | None, office_key: SigningKey) -> Author | None:
    """Return the member as an author, or None if the office does not hold its key on the ledger.

    The office never hands out a key that it holds, so an agent runs in only one place.
    """
    if not person.sealed_key or bytes.fromhex(person.public_key) != ledger_key:
        return None
    return Author(person.id, SigningKey(office_key.open(base64.b64decode(person.sealed_key))).sign)


def read_instructions(office: Office, person: Person) -> dict[str, Any]:
    """Return the instructions that a member has given."""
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
    written = _write_instructions(office, person, table, key)
    if written is None:
        text = "holds their own key, and gives instructions with `gridpact meter instruct`"
        raise InputError([Problem(name, text)])
    _send_instructions(office, [written])


def describe_connections(
    office: Office, people: Sequence[Person], plants_w: Mapping[str, int], key: SigningKey
) -> None:
    """Add what the member table says about each connection to the instructions that lack it.

    Agents forecast from these values until the first readings arrive.
    """
    if not MARKETS[office.market.mechanism].agent:
        return
    updates = []
    for person in (person for person in people if person.sealed_key and person.member.holdings):
        known = {"plant_kw": plants_w[person.id] / W_PER_KW} if plants_w.get(person.id) else {}
        if not any(holding.takes for holding in person.member.holdings):
            known["annual_kwh"] = 0
        with suppress(InputError):  # The agent reports invalid instructions; they block no import.
            given = read_instructions(office, person)
            if known.keys() - given.keys():
                updates.append(_write_instructions(office, person, known | given, key))
    _send_instructions(office, [written for written in updates if written is not None])


def _write_instructions(
    office: Office, person: Person, table: Mapping[str, Any], key: SigningKey
) -> Written | None:
    stored = encode_instructions(load_agent(office.market.mechanism).instructions, table)
    party = office.value(party_key(person.id), Party)
    author = _open_author(person, party.public_key if party else None, key)
    if author is None:
        return None
    return Written(author, Kind.STANDING_INSTRUCTIONS, SetInstructions(), stored)


def _send_instructions(office: Office, pending: Sequence[Written]) -> None:
    for attempt in range(1, _SEND_ATTEMPTS + 1):
        if not pending:
            return
        results = list(zip(pending, send(office.folder / LEDGER, pending), strict=True))
        office.read()
        # A member's running agent signs with the same key, and may have taken the nonce.
        passable = (
            {Verdict.ACCEPTED, Verdict.NONCE_USED}
            if attempt < _SEND_ATTEMPTS
            else {Verdict.ACCEPTED}
        )
        if problems := [
            Problem(written.author.party, f"the ledger rejected the instructions: {verdict.name}")
            for written, verdict in results
            if verdict not in passable
        ]:
            raise InputError(problems)
        pending = [written for written, verdict in results if verdict != Verdict.ACCEPTED]
