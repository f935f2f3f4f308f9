"""The rotation of each kind of key, by the commands of `keys.md`."""

import tomllib
from pathlib import Path

from gridpact.community.office import OFFICE
from gridpact.lab.faults.rehearsal.consortium import PASSPHRASE, WEB_PORT, RehearsalError
from gridpact.lab.faults.rehearsal.office import RehearsalOffice
from gridpact.ledger.rules.seats import get_seats
from gridpact.operations.view import read_ledger

SERVER = f"http://127.0.0.1:{WEB_PORT}"
"""The web app, on the loopback interface of the office's own namespace."""
METER = 'device = "device.toml"\n[source]\nkind = "file"\npath = "readings"\n'


async def rotate_keys(office: RehearsalOffice, validator: str, member: str) -> list[str]:
    """Rotate the keys of a validator, of the office, and of a member and its meter.

    Returns:
        The kind and owner of each key.
    Raises:
        RehearsalError: a command failed, or the ledger still has an old key.
    """
    consortium, host, rotated = office.consortium, office.name, []

    async def rotate(kind: str, owner: str, on: str, *command: object) -> None:
        await consortium.wait_until_caught_up()
        old = _read_key(office.ledger, kind, owner)
        await consortium.run(on, *command)
        await consortium.wait_until_caught_up()
        if _read_key(office.ledger, kind, owner) == old:
            raise RehearsalError(f"keys: the ledger still has the old {kind} key of {owner}")
        rotated.append(f"{kind} {owner}")
        consortium.log(f"rotated the {kind} key of {owner}")

    await rotate("signing", validator, validator, "validator", "signer", "rotate", validator)
    await rotate("duty", validator, validator, "validator", "duty-key", "rotate", validator)
    async with office.desk:
        key = ("community", "key", host)
        await rotate("office", OFFICE, host, *key, "--new-passphrase-file", PASSPHRASE)
        await rotate("member", member, host, *key, "--member", member)
        (folder := consortium.folder / "files" / f"meter-{member}").mkdir(exist_ok=True)
        (folder / "meter.toml").write_text(METER, "utf-8")
        (device := folder / "device.toml").unlink(missing_ok=True)
        await consortium.run(
            host, "community", "meter", host, member, "--server", SERVER, "-o", device
        )
    async with consortium.serve(host):
        command = ("meter", "rotate", folder / "meter.toml")
        await rotate("meter", tomllib.loads(device.read_text("utf-8"))["device"], host, *command)
    return rotated


def _read_key(ledger: Path, kind: str, owner: str) -> bytes | None:
    with read_ledger(ledger) as view:
        if kind == "signing":
            seats = get_seats(view.genesis, view).active
            return next(seat.consensus_key for seat in seats if seat.name == owner)
        party = view.party(owner)
        return party.public_key if party else None
