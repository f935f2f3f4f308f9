"""Table of the salts under which validators have the members' names, IBANs and VAT statuses."""

from typing import TYPE_CHECKING

from nacl.utils import random

from gridpact.community.database.cache import cache_query

if TYPE_CHECKING:
    from collections.abc import Iterable
    from sqlite3 import Connection

_SALT_BYTES = 32


@cache_query
def read_salts(db: Connection) -> dict[str, bytes]:
    """Return the salts by member id."""
    return dict(db.execute("SELECT member_id, salt FROM identity_salts").fetchall())


def create_salts(db: Connection, members: Iterable[str]) -> None:
    """Give a random salt to each of these members that has none."""
    rows = ((member, random(_SALT_BYTES)) for member in members)
    db.executemany("INSERT OR IGNORE INTO identity_salts VALUES (?, ?)", rows)
