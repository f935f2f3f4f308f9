"""Redaction of public ledger entries, so that no figure describes fewer than five members."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from datetime import date, datetime
from functools import cache

from msgspec.structs import replace

from gridpact.apps.web.data.folder import MarketFolder
from gridpact.community.views.energy.types import Slot
from gridpact.core.codec import Wire
from gridpact.core.model import SharedEnergy, SlotState
from gridpact.ledger.kernel.key_parts import parse_namespace, parse_start_s

_WITHOUT_ENERGY = {"clock", "rules", "voting", "party", "metering", "terms", "schedule", "tariff"}
_SLOT_SUMS = set(SlotState.__struct_fields__) - {"phase", "opened_phase", "tariff", "archive"}


def redact(
    folder: MarketFolder, keys: Sequence[str], values: Sequence[Wire | None]
) -> list[Wire | None]:
    """Remove the energy, prices and open offers that could describe single households.

    Members read the complete entries with a signed request.
    """
    if folder.history.shows_everything:
        return list(values)
    # A meter requests many slots of one day, and each read of the history opens the ledger.
    read_slots = cache(folder.history.read_public_slots)
    entries = zip(keys, values, strict=True)
    return [_redact_entry(folder, read_slots, key, value) for key, value in entries]


def _redact_entry(
    folder: MarketFolder, read_slots: Callable[[date], list[Slot]], key: str, value: Wire | None
) -> Wire | None:
    if isinstance(value, SlotState):  # A meter needs the phase and the tariff to place an order.
        return replace(value, archive=b"", **dict.fromkeys(_SLOT_SUMS, 0))
    if isinstance(value, SharedEnergy):
        start_s = parse_start_s(key)
        day = datetime.fromtimestamp(start_s, folder.read_time(start_s).tzinfo).date()
        sums = (start_s, value.need_wh, value.surplus_wh, value.shared_wh)
        slots = read_slots(day)
        if sums in {(s.start_s, s.import_wh, s.export_wh, s.bought_wh) for s in slots}:
            return replace(value, contracted_wh=0)
    return value if parse_namespace(key) in _WITHOUT_ENERGY else None
