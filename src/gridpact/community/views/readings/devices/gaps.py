"""The estimates that a market bills for its devices, as long as no file has replaced them."""

from collections import Counter
from typing import TYPE_CHECKING

from gridpact.community.office import MARKET
from gridpact.community.readings.settlement import awaits_files
from gridpact.core.text.translation import Message, join_names
from gridpact.core.units import SECONDS_PER_HOUR, ceil_divide
from gridpact.ledger.days.trading import TradedDay, traded_key
from gridpact.ledger.days.types import energy_key

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from gridpact.community.office import Office
    from gridpact.community.views.readings.completeness import DayCoverage


def count_estimated_hours(
    office: Office, days: Iterable[DayCoverage]
) -> dict[tuple[str, str], int]:
    """Return the hours of such estimates by member id and name, the largest number first."""
    slots: Counter[tuple[str, str]] = Counter()
    for item in days:
        if awaits_files(office, item.day):
            continue
        day = item.day.isoformat()
        for member, name in sorted({(meter.member, meter.name) for meter in item.estimated}):
            traded = office.value(traded_key(member, MARKET, day), TradedDay)
            if traded is not None and energy_key(member, MARKET, day) not in office.entries:
                slots[member, name] += sum(bool(slot.estimated) for slot in traded.slots)
    return {
        member: ceil_divide(count * office.market.slot_length_s, SECONDS_PER_HOUR)
        for member, count in slots.most_common()
        if count
    }


def describe_device_gaps(hours: Mapping[tuple[str, str], int]) -> list[Message]:
    """Name the members who are billed by such estimates, if there are any."""
    if not hours:
        return []
    text = Message(
        "The devices of {names} did not measure these hours, and a silent device counts as zero "
        "unless a recent file has values. Import the grid operator's file first, or later "
        "documents will have to correct everybody's share.",
        names=join_names([f"{name} ({count} h)" for (_, name), count in hours.items()]),
    )
    return [text]
