"""Access to the members' personal data and sealed keys, which are not on the ledger."""

import base64
from contextlib import suppress
from typing import TYPE_CHECKING

import msgspec
from nacl.exceptions import CryptoError
from nacl.public import SealedBox
from nacl.signing import VerifyKey
from nacl.utils import random

from gridpact.community.database.cache import cache_query
from gridpact.community.database.connection import write_database
from gridpact.community.database.members import save_members, select_members
from gridpact.community.member_types import Person, drop_zero_decimals
from gridpact.core.errors import InputError, Problem, closest
from gridpact.core.text.translation import Message
from gridpact.node.signer.keyfile import SEED_BYTES, SigningKey

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path


_read_members = cache_query(select_members)


def read_people(folder: Path) -> list[Person]:
    """Read the members of a community; a new one has none.

    Raises:
        InputError: the database is missing or outdated.
    """
    return _read_members(folder)


def write_people(folder: Path, people: Sequence[Person]) -> None:
    """Replace the members of a community."""
    stored = read_people(folder)
    with write_database(folder) as db:
        save_members(db, people, stored)


def list_named(people: Sequence[Person], name: str) -> list[Person]:
    """Return the members with this ledger id, member number, name or e-mail address."""
    present = [person for person in people if name and not person.is_forgotten]
    exact = [
        person
        for person in present
        for party in (person.member.party,)
        if name.casefold() in map(str.casefold, (person.id, party.id, party.name, party.email))
    ]
    # Either the table at hand or an earlier member table may have had 11.0 for the number 11.
    number = drop_zero_decimals(name)
    return exact or [item for item in present if drop_zero_decimals(item.member.party.id) == number]


def person_named(people: Sequence[Person], name: str, where: str) -> Person:
    """Find a member by ledger id, member number, name or e-mail address.

    Args:
        where: the option or argument that gave the name, for messages.
    Raises:
        InputError: no member or several members match.
    """
    matches = list_named(people, name)
    if len(matches) == 1:
        return matches[0]
    if matches:
        choices = (f"{person.id} (member number {person.member.party.id})" for person in matches)
        text = f"matches {len(matches)} members; name one by its id: {', '.join(choices)}"
        raise InputError([Problem(where, text)])
    names = [person.member.name for person in people if not person.is_forgotten]
    partial = [full for full in names if name.casefold() in full.casefold().split()]
    suggestion = (
        f"; did you mean {' or '.join(map(repr, partial[:3]))}?"
        if partial
        else closest(name, names)
    )
    raise InputError([Problem(where, f"no member is called {name!r}{suggestion}")])


def payer_named(people: Sequence[Person], name: str, where: str) -> Person:
    """Find a member as `person_named` does, but reject the community's own, which owe nothing."""
    person = person_named(people, name, where)
    if person.member.is_own:
        text = Message(
            "{name} is community-owned, so it has no documents and no account. Name a member.",
            name=person.member.name,
        )
        raise InputError([Problem(where, text)])
    return person


def with_new_key(person: Person, office: bytes) -> Person:
    """Make a member's key from the operating system's randomness, for the office to hold."""
    seed = random(SEED_BYTES)
    public_key, sealed_key = SigningKey(seed).public.hex(), seal_for_office(seed, office)
    return msgspec.structs.replace(person, public_key=public_key, sealed_key=sealed_key)


def with_own_key(person: Person, public_key: bytes) -> Person:
    """Return the member with a key that only the member holds."""
    return msgspec.structs.replace(person, public_key=public_key.hex(), sealed_key="")


def seal_for_office(secret: bytes, office: bytes) -> str:
    """Encrypt a secret for the office's public key, and return it in Base64."""
    box = SealedBox(VerifyKey(office).to_curve25519_public_key()).encrypt(secret)
    return base64.b64encode(box).decode()


def sealed_anew(people: Sequence[Person], old: SigningKey, office: bytes) -> list[Person]:
    """Seal the members' keys for a new key of the office, unless that was done already."""
    resealed = []
    for person in people:
        sealed = person.sealed_key
        with suppress(CryptoError):
            sealed = seal_for_office(old.open(base64.b64decode(sealed)), office)
        resealed.append(msgspec.structs.replace(person, sealed_key=sealed))
    return resealed


def find_person(people: list[Person], name: str) -> Person:
    """Find a member to erase. An erased one is found by its id, to complete an interrupted run."""
    person = next((person for person in people if person.id == name), None)
    return person or person_named(people, name, name)
