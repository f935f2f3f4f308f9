"""The key of a member's meter: issuing it to a device, replacing it, and revoking it."""

import json
from typing import TYPE_CHECKING

from nacl.utils import random

from gridpact.community.office import Task, command_line
from gridpact.community.trading.connections import name_meter
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import OWNER_ONLY, write_atomically
from gridpact.core.model import Metering
from gridpact.ledger.rules.keys import metering_key
from gridpact.ledger.rules.transactions import Kind, RegisterMeter
from gridpact.node.client.outages import CommitPendingError
from gridpact.node.signer.keyfile import SEED_BYTES, SigningKey

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office


def issue_device_key(
    office: Office, person: Person, server: str, path: Path, key: SigningKey
) -> None:
    """Give a member's meter a new key, and write it to a device file for `gridpact meter`.

    Raises:
        InputError: the file exists, or the member has no meter.
    """
    if path.exists():
        raise InputError(
            [Problem(str(path), "already exists and may contain a key; choose a new file name")]
        )
    seed = random(SEED_BYTES)
    task = plan_meter_key(office, person, seed)
    values = {"server": server, "owner": person.id, "device": name_meter(person.id)}
    lines = (f"{name} = {json.dumps(text)}\n" for name, text in values.items())
    # The file comes first, so that the ledger never has a key that is lost.
    write_atomically(path, f'{"".join(lines)}key = "{seed.hex()}"\n'.encode(), OWNER_ONLY)
    try:
        office.write([task], key)
    except CommitPendingError:
        raise  # The ledger may still get the key.
    except InputError:
        path.unlink()
        raise


def revoke_device_key(office: Office, person: Person, key: SigningKey) -> None:
    """Give a member's meter a key that nobody holds, so that its device can no longer report."""
    office.write([plan_meter_key(office, person, random(SEED_BYTES))], key)


def plan_meter_key(office: Office, person: Person, seed: bytes) -> Task:
    """Plan the transaction that gives a member's meter the key with this seed."""
    metering, name = office.value(metering_key(person.id), Metering), name_meter(person.id)
    for meter in metering.meters if metering is not None else ():
        if meter.meter == name:
            body = RegisterMeter(name, SigningKey(seed).public, person.id, meter.reporter, 0)
            return Task(Kind.REPLACE_METER, body, None, f"meter of {person.member.name}")
    command = command_line("members", office.folder, "FILE")
    text = f"has no meter yet; give it an active metering point, and run `{command}`"
    raise InputError([Problem(person.member.name, text)])
