"""Members' keys: held by the office, unless a member brings one of its own.

The database says what each key should be, and is written before the ledger, so that no key that
the ledger names is lost. Whatever the ledger lacks after an interruption is written next time.
"""

import re
from typing import TYPE_CHECKING, cast

from nacl.bindings import crypto_core_ed25519_is_valid_point

from gridpact.community.members.directory import (
    person_named,
    read_people,
    with_new_key,
    with_own_key,
    write_people,
)
from gridpact.community.office import (
    MARKET,
    OFFICE,
    Task,
    command_line,
)
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Metering, Party
from gridpact.core.text.translation import Message
from gridpact.ledger.accounts.key_suspension import SUSPENSION_SINCE, SuspendKey
from gridpact.ledger.accounts.member_keys import (
    RequestKey,
    is_delay_halted,
    is_key_guarded,
    key_requests,
    may_replace_key,
)
from gridpact.ledger.days.types import (
    MemberKey,
    SetMemberKey,
    member_key_key,
)
from gridpact.ledger.rules.keys import metering_key, party_key
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.suspension import is_suspended
from gridpact.ledger.rules.transactions import Kind

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey


def parse_public_key(text: str) -> bytes | None:
    """Read an Ed25519 public key from its 64 hexadecimal digits."""
    if not re.fullmatch(r"[0-9a-fA-F]{64}", text):
        return None
    key = bytes.fromhex(text)
    return key if crypto_core_ed25519_is_valid_point(key) else None


def holds_own_key(office: Office, person: Person) -> bool:
    """Check whether the ledger records that only the member holds its key."""
    stored = office.value(member_key_key(person.id, MARKET), MemberKey)
    return stored is not None and bool(stored.own)


def replace_member_key(
    office: Office, name: str, public_key: bytes | None, key: SigningKey
) -> Person:
    """Replace a member's key, on the ledger too, and return the member.

    Args:
        name: the member's name, number or e-mail address.
        public_key: the member's own key, or None for a new key that the office holds.
        key: the office's key.
    Raises:
        InputError: no such member, or it has not joined the ledger yet.
    """
    people = read_people(office.folder)
    person = person_named(people, name, "--member")
    _require_on_ledger(office, person)
    if public_key is None:
        new = with_new_key(person, office.public_key)
    else:
        new = with_own_key(person, public_key)
    people = [new if other is person else other for other in people]
    write_people(office.folder, people)
    office.finish(key)
    office.upgrade_rules(key)
    office.write(list(_plan_replacement(office, new, renew=True)), key)
    return new


def is_key_suspended(office: Office, person: Person) -> bool:
    """Return whether the member's key on the ledger is suspended."""
    return is_suspended(office.view, person.id)


def needs_key_approval(office: Office, person: Person) -> bool:
    """Return whether only a validator's approval, and no delay, can replace an own key."""
    is_guarded = is_key_guarded(office.genesis, office.view, person.id, MARKET)
    return is_guarded or is_delay_halted(office.genesis, office.view, person.id)


def read_ledger_key(office: Office, person: Person) -> str:
    """Return the member's key in force, which differs from the database's after a rotation."""
    party = office.view.party(person.id)
    return person.public_key if party is None else party.public_key.hex()


def plan_suspension(office: Office, person: Person, *, is_lifted: bool) -> Task:
    """Return the transaction that suspends a member's key, or lifts that.

    Raises:
        InputError: the member is not on the ledger, or the validators have not raised the rules.
    """
    _require_on_ledger(office, person)
    is_shared = len(get_seats(office.genesis, office.view).active) > 1
    if is_shared and office.rules_version < SUSPENSION_SINCE:
        text = Message(
            "Suspending a key needs rules version {version}. Propose it to the validators first.",
            version=SUSPENSION_SINCE,
        )
        raise InputError([Problem("", text)])
    body = SuspendKey(person.id, int(not is_lifted))
    return Task(Kind.SUSPEND_KEY, body, None, f"key of {person.member.name}")


def _require_on_ledger(office: Office, person: Person) -> None:
    if party_key(person.id) not in office.entries:
        text = f"is not on the ledger yet; run `{command_line('members', office.folder, 'FILE')}`"
        raise InputError([Problem(person.member.name, text)])


def key_changes(office: Office, people: Sequence[Person]) -> list[Task]:
    """Return the transactions that give registered members the keys stored in the database.

    If a member has rotated its key since the office last set it, the member's key is kept.
    """
    return [
        task
        for person in people
        if not person.is_forgotten and is_key_pending(office, person)
        for task in _plan_replacement(office, person, renew=False)
    ]


def describe_pending_keys(office: Office, people: Sequence[Person]) -> Iterator[str]:
    """Yield a line for each suspended key, and each new key that is not in force yet."""
    view = office.view
    for person in people:
        if is_suspended(view, person.id):
            yield f"! the key of {person.member.name} ({person.id}) is suspended"
        if person.is_forgotten or not is_key_pending(office, person):
            continue
        name, current = person.member.name, cast("Party", view.party(person.id)).public_key
        requests = key_requests(view, person.id, MARKET)
        if any(_plan_replacement(office, person, renew=False)):
            command = command_line("members", office.folder, "FILE")
            yield f"! the new key of {name} needs another step; run `{command}`"
        elif any(request.sender == OFFICE and request.old_key != current for request in requests):
            yield f"! {name} has objected to the new key, so it needs a validator's approval"
        elif needs_key_approval(office, person):
            yield f"! the new key of {name} ({person.id}) needs a validator's approval"
        else:
            yield (
                f"the new key of {name} ({person.id}) takes effect after the waiting period, or "
                "when a validator approves it"
            )


def is_key_pending(office: Office, person: Person) -> bool:
    """Return whether the ledger was never given the key that the database has for a member."""
    party = office.value(party_key(person.id), Party)
    stored = office.value(member_key_key(person.id, MARKET), MemberKey)
    return party is not None and _get_target_key(person) != (
        stored or MemberKey(party.public_key, 0)
    )


def _plan_replacement(office: Office, person: Person, *, renew: bool) -> Iterator[Task]:
    """Yield the key change, or its announcement if the member trades with a key of its own.

    Args:
        renew: whether to announce the key again after the member has objected.
    """
    view, change = office.view, plan_key_change(person)
    body = cast("SetMemberKey", change.body)
    metering = view.get(metering_key(person.id), Metering)
    is_guarded = is_key_guarded(office.genesis, view, person.id, MARKET)
    is_protected = is_guarded or (metering and metering.meters)
    if not is_protected or may_replace_key(office.genesis, view, OFFICE, body):
        yield change
        return
    current = cast("Party", view.party(person.id)).public_key
    # A request from before the first gate has no time, so its delay has not begun.
    if not any(
        request.public_key == body.public_key
        and (request.closed_s or is_guarded)
        and (request.old_key == current or not renew)
        for request in key_requests(view, person.id, MARKET)
    ):
        announcement = RequestKey(MARKET, person.id, body.public_key, 0)
        yield Task(Kind.REQUEST_KEY, announcement, None, change.what)


def _get_target_key(person: Person) -> MemberKey:
    return MemberKey(bytes.fromhex(person.public_key), int(not person.sealed_key))


def plan_key_change(person: Person) -> Task:
    """Return the transaction that records a member's key and who holds it."""
    wanted = _get_target_key(person)
    body = SetMemberKey(MARKET, person.id, wanted.public_key, wanted.own, 0)
    return Task(Kind.MEMBER_KEY, body, None, f"key of {person.member.name}")
