"""Recording of the members' names, IBANs and VAT statuses on validators, as salted hashes."""

import hmac
from typing import TYPE_CHECKING

from gridpact.community.database.connection import write_database
from gridpact.community.database.identity_salts import create_salts, read_salts
from gridpact.community.members.directory import read_people
from gridpact.community.office import Task
from gridpact.ledger.kernel import account_key
from gridpact.ledger.rules.identities import (
    IDENTITIES_SINCE,
    Identity,
    IdentityHashes,
    RecordIdentity,
    encode_field,
    hash_field,
    identity_key,
)
from gridpact.ledger.rules.kinds import Kind

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.member_types import Member, Person
    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey


def derive_opening(salt: bytes, field: str, text: str) -> bytes:
    """Return the secret that opens the hash of one value. It confirms no guess of another one."""
    return hmac.digest(salt, f"{field}:".encode() + encode_field(text), "sha256")


def hash_identity(salt: bytes, member: Member) -> IdentityHashes:
    """Return the hashes of a member's values. That of the VAT status covers its whole timeline."""
    statuses = ",".join(f"{day}={status}" for day, status in member.vat_steps) or member.vat
    texts = {"name": member.name, "iban": member.party.iban, "vat": statuses}
    return IdentityHashes(
        *(hash_field(derive_opening(salt, field, text), text) for field, text in texts.items())
    )


def list_unrecorded(office: Office, people: Sequence[Person] | None = None) -> list[Person]:
    """Return the members with an account whose values the validators have no hashes of.

    Args:
        people: members that are about to be stored, in place of the stored ones.
    """
    if office.rules_version < IDENTITIES_SINCE or not office.has_partners:
        return []
    salts = read_salts(office.folder)

    def is_recorded(person: Person) -> bool:
        stored = office.value(identity_key(person.id), Identity)
        if stored is None or person.id not in salts:
            return False
        hashes = IdentityHashes(stored.name, stored.iban, stored.vat)
        return hashes == hash_identity(salts[person.id], person.member)

    return [
        person
        for person in (read_people(office.folder) if people is None else people)
        if not person.is_forgotten and account_key(person.id) in office.entries
        if not is_recorded(person)
    ]


def prepare_change(office: Office, people: Sequence[Person], key: SigningKey) -> None:
    """Make sure that `record_identities` can report a change of the members, before it is stored.

    After an upgrade the ledger has no hashes yet, and would take changed values for first ones.
    """
    lacking = [p for p in list_unrecorded(office) if identity_key(p.id) not in office.entries]
    _record(office, lacking, key)
    if list_unrecorded(office, people):
        office.require_node()


def record_identities(office: Office, key: SigningKey) -> None:
    """Bring the ledger's hashes in line with the stored members."""
    _record(office, list_unrecorded(office), key)


def _record(office: Office, people: Sequence[Person], key: SigningKey) -> None:
    if not people:
        return
    # The salts are stored first, because hashes under a lost salt could only be replaced.
    with write_database(office.folder) as db:
        create_salts(db, (person.id for person in people))
    salts = read_salts(office.folder)
    tasks = [
        Task(
            Kind.RECORD_IDENTITY,
            RecordIdentity(person.id, 0),
            hash_identity(salts[person.id], person.member),
            person.member.name,
        )
        for person in people
    ]
    office.write(tasks, key)
