"""Tables of the accepted timeline of prices, fees and VAT statuses, and of the billed tariffs."""

from collections.abc import Mapping
from datetime import date
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.database.cache import cache_query
from gridpact.community.tariffs.steps import TariffSteps

if TYPE_CHECKING:
    from sqlite3 import Connection

Value = float | str | Mapping[date, float | str]
"""A price, a fee or a VAT status, or several of them by their first day."""
TIME_ZONE = "time_zone"
"""The key of the zone in which the settled days begin, which cannot change."""


@cache_query
def read_timeline(db: Connection) -> dict[str, Value]:
    """Return the accepted values by key. It is empty until the first change after an upgrade."""
    decoder = msgspec.json.Decoder(Value)
    return {key: decoder.decode(value) for key, value in db.execute("SELECT * FROM timeline")}


def save_timeline(db: Connection, values: Mapping[str, Value]) -> None:
    """Replace the accepted values."""
    db.execute("DELETE FROM timeline")
    rows = ((key, msgspec.json.encode(value).decode()) for key, value in values.items())
    db.executemany("INSERT INTO timeline VALUES (?, ?)", rows)


@cache_query
def read_stored_tariffs(db: Connection) -> dict[str, TariffSteps]:
    """Return the prices at which each tariff was billed after the latest change."""
    rows = db.execute("SELECT * FROM billed_tariffs")
    return {name: msgspec.json.decode(steps, type=TariffSteps) for name, steps in rows}


def save_tariffs(db: Connection, tariffs: Mapping[str, TariffSteps]) -> None:
    """Replace the prices at which the tariffs are billed."""
    db.execute("DELETE FROM billed_tariffs")
    rows = ((name, msgspec.json.encode(steps).decode()) for name, steps in tariffs.items())
    db.executemany("INSERT INTO billed_tariffs VALUES (?, ?)", rows)
