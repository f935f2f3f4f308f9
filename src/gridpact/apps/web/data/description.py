"""The public description of a market, which clients need for signing."""

import msgspec


class Market(msgspec.Struct, frozen=True):
    """The market parameters that a device needs for signing."""

    name: str
    market: str
    """Id on the ledger."""
    genesis: str
    """Chain id in hexadecimal; signatures are valid on this chain only."""
    currency: str
    slot_length_s: int
    now_s: int
    """The market's time, seconds UTC."""
    speed: int
    """Market seconds per real second."""
    mechanism: str = ""
    """Market design, such as `auction`; empty if the server is not a ledger's node."""
    start_s: int | None = None
    """Start of the first trading day in Unix seconds; null unless members trade by a timetable."""
