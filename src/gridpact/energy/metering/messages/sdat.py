"""Switzerland's SDAT-CH document E66, which has validated readings of metering points."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.energy.metering.messages.types import (
    CANCELLATION,
    Cancellation,
    LoadCurve,
    MessageError,
    build_curve,
    look_up,
    parse_kwh,
    parse_time,
    reject_value,
)
from gridpact.energy.metering.messages.xml_tree import get_text
from gridpact.energy.metering.profile import Role
from gridpact.energy.metering.types import Flag

if TYPE_CHECKING:
    from collections.abc import Iterator
    from xml.etree.ElementTree import Element

_REACTIVE = ("8716867000047", "8716867000139", "8716867000146")
_PRODUCTS = {
    "8716867000030": (Role.IMPORT, Role.EXPORT),  # all active energy
    "2404050010123": (Role.ALLOCATED, Role.UNUSED),  # the part exchanged with the community
    "2404050010124": (Role.UNUSED, Role.SURPLUS),  # the rest
    **dict.fromkeys(_REACTIVE, (Role.UNUSED, Role.UNUSED)),
}
"""The role of each product at a consumption point and at a production point."""
_CONDITIONS = {"": Flag.MEASURED, "56": Flag.SUBSTITUTE, "21": Flag.PROVISIONAL}
_RESOLUTIONS_S = {"15 MIN": 900, "30 MIN": 1800, "60 MIN": 3600}


def read_curves(root: Element) -> Iterator[LoadCurve]:
    """Yield the billed series of a document."""
    status = get_text(root, "*/InstanceDocument/Status")
    if status not in {"9", "5"}:  # an original or a replacement
        raise MessageError(CANCELLATION) if status == "1" else reject_value("Status", status)
    created_s = parse_time("Creation", get_text(root, "*/InstanceDocument/Creation"))
    for data in root.iterfind("MeteringData"):
        producer = get_text(data, "ProductionMeteringPoint/VSENationalID")
        point = producer or get_text(data, "ConsumptionMeteringPoint/VSENationalID")
        role = look_up("Product", get_text(data, "Product/ID"), _PRODUCTS)[bool(producer)]
        if role is Role.UNUSED:
            continue
        if (unit := get_text(data, "Product/MeasureUnit")) != "KWH":
            raise reject_value("MeasureUnit", unit)
        first_s = parse_time("StartDateTime", get_text(data, "Interval/StartDateTime"))
        last_s = parse_time("EndDateTime", get_text(data, "Interval/EndDateTime"))
        length = (get_text(data, f"Resolution/{name}") for name in ("Resolution", "Unit"))
        step_s = look_up("Resolution", " ".join(length), _RESOLUTIONS_S)
        values = []
        for item in data.iter("Observation"):
            position = get_text(item, "Position")
            number = int(position) if position.isdecimal() and len(position) < 9 else 0
            if not first_s < (end_s := first_s + number * step_s) <= last_s:
                raise reject_value("Sequence", position)
            wh = parse_kwh("Volume", get_text(item, "Volume"))
            flag = look_up("Condition", get_text(item, "Condition"), _CONDITIONS)
            values.append((end_s - step_s, end_s, wh, flag))
        yield build_curve(point, role, created_s, get_text(data, "Community/CommunityID"), values)


def read_cancellations(root: Element) -> Iterator[Cancellation]:
    """Yield the series that a document cancels."""
    if get_text(root, "*/InstanceDocument/Status") != "1":
        return
    created_s = parse_time("Creation", get_text(root, "*/InstanceDocument/Creation"))
    for data in root.iterfind("MeteringData"):
        producer = get_text(data, "ProductionMeteringPoint/VSENationalID")
        point = producer or get_text(data, "ConsumptionMeteringPoint/VSENationalID")
        roles = _PRODUCTS.get(get_text(data, "Product/ID"))
        start, end = (get_text(data, f"Interval/{side}DateTime") for side in ("Start", "End"))
        start_s = parse_time("StartDateTime", start) if start else 0
        end_s = parse_time("EndDateTime", end) if end else created_s
        role = roles[bool(producer)] if roles else None
        community = get_text(data, "Community/CommunityID")
        yield Cancellation(point, role, created_s, start_s, end_s, community)
