"""Redaction of public ledger entries, so that no figure describes fewer than five members."""

from collections.abc import Callable, Sequence
from datetime import date, datetime
from functools import cache

from msgspec.structs import replace

from gridpact.apps.web.data.folder import MarketFolder
from gridpact.community.views.energy.types import Slot
from gridpact.core.codec import Wire, encode
from gridpact.core.model import SharedEnergy, SlotState
from gridpact.ledger.kernel.key_parts import parse_namespace, parse_start_s
from gridpact.operations.view import StoreView

_WITHOUT_ENERGY = {"clock", "rules", "voting", "party", "metering", "terms", "schedule", "tariff"}
_SLOT_SUMS = set(SlotState.__struct_fields__) - {"phase", "opened_phase", "tariff", "archive"}
_BLANKS: dict[str, dict[str, object]] = {
    "slot": {"archive": b"", **dict.fromkeys(_SLOT_SUMS, 0)},
    "call": {"requested_wh": 0},
}
_UNUSED_SUMS = {"day", "shared", "recent", "outcome", "proposal", "slot-carbon", "zone-day"}
_UNUSED_SUMS |= {"goods-trades", "grid-check", "election", "previous-election"}


def redact(
    folder: MarketFolder, keys: Sequence[str], values: Sequence[Wire | None]
) -> list[Wire | None]:
    """Remove the energy, prices and open offers that could describe single households."""
    if folder.history.shows_everything:
        return list(values)
    # A meter requests many slots of one day, and each read of the history opens the ledger.
    read_slots = cache(folder.history.read_public_slots)
    entries = zip(keys, values, strict=True)
    return [_redact_entry(folder, read_slots, key, value) for key, value in entries]


def redact_for_member(view: StoreView, key: str) -> bytes | None:
    """Return an encoded entry without the sums that no agent needs; None if it has only those."""
    name = parse_namespace(key)
    if name in _BLANKS and (value := view.value(key)):
        return encode(replace(value, **_BLANKS[name]))
    return None if name in _UNUSED_SUMS else view.store.encoded_value(key)


def _redact_entry(
    folder: MarketFolder, read_slots: Callable[[date], list[Slot]], key: str, value: Wire | None
) -> Wire | None:
    if isinstance(value, SlotState):  # A meter needs the phase and the tariff to place an order.
        return replace(value, **_BLANKS["slot"])
    if isinstance(value, SharedEnergy):
        start_s = parse_start_s(key)
        day = datetime.fromtimestamp(start_s, folder.read_time(start_s).tzinfo).date()
        sums = (start_s, value.need_wh, value.surplus_wh, value.shared_wh)
        slots = read_slots(day)
        if sums in {(s.start_s, s.import_wh, s.export_wh, s.bought_wh) for s in slots}:
            return replace(value, contracted_wh=0)
    return value if parse_namespace(key) in _WITHOUT_ENERGY else None
