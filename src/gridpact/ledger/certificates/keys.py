"""State keys of certificates."""

from gridpact.core.model import SlotReadings
from gridpact.core.model.certificates import (
    DailyUse,
    Device,
    FinalSlots,
    Holding,
    ListedDevice,
    MeasuredDay,
    OwnCertificates,
    PlantDay,
    Premiums,
    SlotTrades,
    Zone,
    ZoneDay,
)
from gridpact.ledger.certificates.transactions import Ceilings
from gridpact.ledger.kernel import Privacy
from gridpact.ledger.rules.keys import Leaf, of_kind, of_slot, of_zone

CEILINGS = "certificate-ceilings"
DEVICE_READINGS = "device-readings"
PLANT_DAY = "plant-day"
PREMIUM = "certificate-premium"
SLOT_TRADES = "certificate-trades"
REGISTER = "certificates"
"""Name of this registry on the order book."""


def zone_key(market: str, zone: str) -> str:
    """Return the key of a zone's issuer and scheme."""
    return f"zone/{market}/{zone}"


def listed_key(device: str) -> str:
    """Return the key of a device's public listing."""
    return f"listed-device/{device}"


def device_key(owner: str, device: str) -> str:
    """Return the key of a member's device."""
    return f"device/{owner}/{device}"


def final_slots_key(day: str) -> str:
    """Return the key of a day's final slots, by which all per-slot lists of the day are indexed."""
    return f"final-slots/{day}"


def measured_key(owner: str, day: str) -> str:
    """Return the key of a member's final readings of a day."""
    return f"measured/{owner}/{day}"


def holding_key(owner: str, day: str) -> str:
    """Return the key of a member's holding for one production day."""
    return f"certificates/{owner}/{day}"


def own_key(owner: str, zone: str) -> str:
    """Return the key of a member's certificate count in a zone, which is used for scoring."""
    return f"own-certificates/{owner}/{zone}"


def plant_day_key(owner: str, market: str, day: str) -> str:
    """Return the key of a producer's `PlantDay`."""
    return f"{PLANT_DAY}/{owner}/{market}/{day}"


def ceilings_key(owner: str, market: str, day: str) -> str:
    """Return the key of a producer's `Ceilings`."""
    return f"{CEILINGS}/{owner}/{market}/{day}"


def premium_key(owner: str) -> str:
    """Return the key of a member's premiums for certified energy."""
    return f"{PREMIUM}/{owner}"


def slot_trades_key(owner: str, market: str, day: str) -> str:
    """Return the key of a member's trades of the certificates of one production day."""
    return f"{SLOT_TRADES}/{owner}/{market}/{day}"


def use_key(owner: str, day: str) -> str:
    """Return the key of a member's daily usage statement."""
    return f"use/{owner}/{day}"


def zone_day_key(zone: str, day: str) -> str:
    """Return the key of a zone's totals for one production day."""
    return f"zone-day/{zone}/{day}"


def month_of(day: str) -> str:
    """Return the month of a day, such as 2024-03."""
    return day[: len("2024-03")]


def month_group(month: str) -> str:
    """Return the name of the state index that lists a month's days with final slots."""
    return f"final-slots/{month}"


def _of_month(key: str) -> str:
    return month_group(month_of(key.partition("/")[2]))


LEAVES = (
    Leaf("zone", Zone, Privacy.PUBLIC, of_zone),
    Leaf("listed-device", ListedDevice, Privacy.PUBLIC),
    Leaf("device", Device, Privacy.OWNED, of_kind),
    Leaf(DEVICE_READINGS, SlotReadings, Privacy.OWNED, of_slot, of_a_slot=True),
    Leaf("final-slots", FinalSlots, Privacy.PUBLIC, _of_month),
    Leaf("measured", MeasuredDay, Privacy.OWNED, of_slot),
    Leaf("certificates", Holding, Privacy.OWNED, of_slot),
    Leaf("own-certificates", OwnCertificates, Privacy.OWNED, of_slot),
    Leaf(PLANT_DAY, PlantDay, Privacy.OWNED, of_slot, of_a_slot=True),
    Leaf(CEILINGS, Ceilings, Privacy.OWNED, of_slot),
    Leaf(PREMIUM, Premiums, Privacy.OWNED, of_kind),
    Leaf(SLOT_TRADES, SlotTrades, Privacy.OWNED, of_slot, of_a_slot=True),
    Leaf("use", DailyUse, Privacy.OWNED, of_slot),
    Leaf("zone-day", ZoneDay, Privacy.PUBLIC, of_slot),
)
"""State namespaces of the certificate registry."""
