"""`seats.json`: the newest seats that a validator has seen.

A ledger can be behind: it was restored, it is fetched again, or it is a newcomer's. Its seats would
then name validators that were removed since, and lack those that can supply the missing blocks.
"""

from pathlib import Path

import msgspec

from gridpact.core.errors import InputError, Problem
from gridpact.core.files import write_atomically
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.rules.genesis import Genesis, Seat

KNOWN_SEATS = "seats.json"
REMOVED = "removed.txt"
"""File with the name of the folder's validator, once its peers have reported its removal."""


class KnownSeats(msgspec.Struct, frozen=True):
    """The validators of a chain at one height, used until the local ledger reaches that height."""

    chain: str
    """Genesis hash, in hexadecimal."""
    height: int
    live: list[Seat]
    """Active and joining seats, and removed ones that the engine still counts as voters."""
    former: list[Seat]


def read_known_seats(folder: Path, genesis: Genesis) -> KnownSeats | None:
    """Read a folder's `seats.json`, or return None if it has none.

    Raises:
        InputError: the file is damaged or belongs to another chain.
    """
    path = folder / KNOWN_SEATS
    remedy = "replace it with the copy of another validator"
    try:
        known = msgspec.json.decode(path.read_bytes(), type=KnownSeats)
    except FileNotFoundError:
        return None
    except (OSError, msgspec.MsgspecError, ValueError) as error:
        raise InputError([Problem(str(path), f"cannot be read: {error}; {remedy}")]) from error
    if known.chain != genesis_hash(genesis).hex():
        raise InputError([Problem(str(path), f"belongs to another network; {remedy}")])
    return known


def record_removal(home: Path, genesis: Genesis, name: str) -> None:
    """Remember a validator's removal, of which its own ledger may never learn."""
    write_atomically(home / REMOVED, _format_removal(genesis, name))


def is_removal_recorded(home: Path, genesis: Genesis, name: str) -> bool:
    """Return whether `record_removal` was called for this validator, and not for a predecessor."""
    path = home / REMOVED
    return path.is_file() and path.read_bytes() == _format_removal(genesis, name)


def _format_removal(genesis: Genesis, name: str) -> bytes:
    return f"{name} was removed from the chain {genesis_hash(genesis).hex()}\n".encode()


def write_known_seats(home: Path, known: KnownSeats) -> None:
    """Replace a folder's `seats.json` atomically."""
    write_atomically(home / KNOWN_SEATS, msgspec.json.format(msgspec.json.encode(known)) + b"\n")
