"""The secret with which a community hides its metering point numbers from other validators."""

from functools import lru_cache
from typing import TYPE_CHECKING

import msgspec
from nacl.encoding import HexEncoder
from nacl.hash import BLAKE2B_KEYBYTES, blake2b
from nacl.utils import random

from gridpact.community.database.cache import cache_query

if TYPE_CHECKING:
    from collections.abc import Iterable
    from sqlite3 import Connection


@lru_cache(maxsize=2**14)  # an import needs each id for every day
def _hash_id(secret: bytes, plain_id: str) -> str:
    return blake2b(plain_id.encode(), digest_size=16, key=secret, encoder=HexEncoder).decode()


class Pseudonyms(msgspec.Struct, frozen=True):
    """The mapping from metering point ids to those on the ledger.

    A pseudonym is a keyed hash, so a restored office derives those of later members too.
    """

    secret: bytes = b""
    """Empty if the ledger has the ids themselves."""
    ranks: dict[str, int] = {}
    """The position of each id that existed before a move, by its hash.

    The order of ids decides who gets a Wh that is left over by rounding. Keeping it means that the
    move changes no settled day.
    """

    @classmethod
    def create(cls, existing_ids: Iterable[str] = ()) -> Pseudonyms:
        """Choose a new secret."""
        secret = random(BLAKE2B_KEYBYTES)
        ordered = sorted(set(existing_ids))
        return cls(secret, {_hash_id(secret, name): rank for rank, name in enumerate(ordered)})

    def hide(self, plain_id: str) -> str:
        """Return the id under which the ledger has a metering point."""
        if not self.secret:
            return plain_id
        digest = _hash_id(self.secret, plain_id)
        rank = self.ranks.get(digest)
        return f"point-{digest}" if rank is None else f"point-{rank:06}-{digest}"


@cache_query
def read_pseudonyms(db: Connection) -> Pseudonyms:
    """Return a folder's mapping, which hides nothing unless one was stored."""
    row = db.execute("SELECT content FROM pseudonyms").fetchone()
    return msgspec.json.decode(row["content"], type=Pseudonyms) if row else Pseudonyms()


def save_pseudonyms(db: Connection, pseudonyms: Pseudonyms) -> None:
    """Store the mapping of a new ledger."""
    db.execute("DELETE FROM pseudonyms")
    db.execute("INSERT INTO pseudonyms VALUES (?)", (msgspec.json.encode(pseudonyms),))
