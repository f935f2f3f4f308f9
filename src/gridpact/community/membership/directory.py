"""Read and write names, addresses and sealed keys of the ledger's members.

On the ledger members are numbers, such as `m1`. No number is used twice.
"""

from __future__ import annotations

import base64
from contextlib import suppress
from typing import TYPE_CHECKING

import msgspec
from nacl.exceptions import CryptoError
from nacl.public import SealedBox
from nacl.signing import VerifyKey
from nacl.utils import random

from gridpact.community.database.connection import read_database, write_database
from gridpact.community.database.members import save_members, select_members
from gridpact.community.membership.types import Member, Person, key_of
from gridpact.core.errors import InputError, Problem, closest
from gridpact.node.signer.keyfile import SEED_BYTES, SigningKey

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path


def read_people(folder: Path) -> list[Person]:
    """Read the members of a community; a new one has none.

    Raises:
        InputError: the database is missing or outdated.
    """
    with read_database(folder) as db:
        return select_members(db)


def write_people(folder: Path, people: Sequence[Person]) -> None:
    """Replace the members of a community."""
    with write_database(folder) as db:
        save_members(db, people)


def matched(people: Sequence[Person], members: Sequence[Member], office: bytes) -> list[Person]:
    """Give each member of a table its number, by name or metering point, or a new one.

    Args:
        office: public key of the office, for which the keys of new members are sealed.
    Raises:
        InputError: a known member is not in the table; its row must stay, with its last day.
    """
    by_name = {one.member.name: one for one in people}
    names = {member.name for member in members}
    by_point = {
        key_of(holding.point): one
        for one in people
        if one.member.name not in names
        for holding in one.member.points
    }
    forgotten = [one for one in people if one.is_forgotten]
    people = [one for one in people if not one.is_forgotten]
    found, last = [], max((int(one.id[1:]) for one in (*people, *forgotten)), default=0)
    for member in members:
        known = by_name.get(member.name) or next(
            (by_point[key] for one in member.points if (key := key_of(one.point)) in by_point),
            None,
        )
        if known is None:
            last += 1
            known = with_new_key(Person(f"m{last}", "", "", member), office)
        found.append(msgspec.structs.replace(known, member=member))
    if gone := {one.id for one in people} - {one.id for one in found}:
        names = {one.member.name for one in people if one.id in gone}
        text = f"{', '.join(sorted(names))}: not in the table; keep the row and give the last day"
        raise InputError([Problem("members", text)])
    return [*found, *forgotten]


def person_named(people: Sequence[Person], name: str, where: str) -> Person:
    """Find a member by number, name or e-mail address.

    Args:
        where: option or argument that has the name, for messages.
    Raises:
        InputError: no member has the name, or several do.
    """
    names = {
        one.id: {each.casefold() for each in (one.id, one.member.name, one.member.party.email)}
        for one in people
        if not one.is_forgotten
    }
    found = [one for one in people if name and name.casefold() in names.get(one.id, ())]
    if len(found) == 1:
        return found[0]
    if found:
        text = f"means {len(found)} members; name one by its number: "
        raise InputError([Problem(where, text + ", ".join(one.id for one in found))])
    near = closest(name, [one.member.name for one in people])
    raise InputError([Problem(where, f"no member is called {name!r}{near}")])


def with_new_key(person: Person, office: bytes) -> Person:
    """Make a member's key from the operating system's randomness, for the office to hold."""
    seed = random(SEED_BYTES)
    public_key, sealed_key = SigningKey(seed).public.hex(), _sealed(seed, office)
    return msgspec.structs.replace(person, public_key=public_key, sealed_key=sealed_key)


def with_own_key(person: Person, public_key: bytes) -> Person:
    """Return a member that alone has its key."""
    return msgspec.structs.replace(person, public_key=public_key.hex(), sealed_key="")


def _sealed(seed: bytes, office: bytes) -> str:
    """Seal a member's key for the office's public key."""
    box = SealedBox(VerifyKey(office).to_curve25519_public_key()).encrypt(seed)
    return base64.b64encode(box).decode()


def sealed_anew(people: Sequence[Person], old: SigningKey, office: bytes) -> list[Person]:
    """Seal the members' keys for a new key of the office, unless that was done already."""
    found = []
    for one in people:
        sealed = one.sealed_key
        with suppress(CryptoError):
            sealed = _sealed(old.open(base64.b64decode(sealed)), office)
        found.append(msgspec.structs.replace(one, sealed_key=sealed))
    return found
