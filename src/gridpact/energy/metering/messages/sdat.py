"""Switzerland's SDAT-CH documents, of which E66 has the readings and E31 their sums."""

from typing import TYPE_CHECKING

from gridpact.core.text.translation import Message
from gridpact.energy.metering.messages.content import (
    Cause,
    Item,
    Quantity,
    Remark,
    Total,
    Treatment,
    contain_fault,
    set_aside,
    set_aside_unknown,
)
from gridpact.energy.metering.messages.types import (
    Cancellation,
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

_ANY = "*"
_DOCUMENTS = {
    ("E66", _ANY): Treatment.BILL,  # load profiles, such as those of a community (C40)
    ("E31", "C40"): Treatment.RECORD,  # sums of a community
    ("E31", ""): Treatment.RECORD,
    ("E31", _ANY): Treatment.SET_ASIDE,  # sums of a supplier, a balance group or a grid
    ("ESLBillingData", _ANY): Treatment.SET_ASIDE,  # registers, which name no metering point
}
"""The treatment of each document type and business reason."""
_ROOTS = {"ValidatedMeteredData": "E66", "AggregatedMeteredData": "E31"}
_AGGREGATES = {
    ("E17", "8716867000030"): Quantity.IMPORT,
    ("E17", "2404050010123"): Quantity.ALLOCATED,
    ("E17", "2404050010124"): Quantity.RESIDUAL,
    ("E18", "8716867000030"): Quantity.EXPORT,
    ("E18", "2404050010123"): Quantity.SHARED,
    ("E18", "2404050010124"): Quantity.SURPLUS,
}
"""The six sums of a community, by the direction of the flow and the product."""
_REACTIVE = ("8716867000047", "8716867000139", "8716867000146")
_PRODUCTS = {
    "8716867000030": (Role.IMPORT, Role.EXPORT),  # all active energy
    "2404050010123": (Role.ALLOCATED, Role.UNUSED),  # the part exchanged with the community
    "2404050010124": (Role.UNUSED, Role.SURPLUS),  # the rest
    **dict.fromkeys(_REACTIVE, (Role.UNUSED, Role.UNUSED)),
}
"""The role of each product at a consumption point and at a production point."""
_CALCULATED = Remark(
    Cause.NOT_NEEDED,
    Message(
        "Consumption from the grid and feed-in to the community are set aside, because they are "
        "calculated from the metering point's other two series."
    ),
)
_VALID = {"9", "5"}
"""The status of an original and of a replacement."""
_CONDITIONS = {"": Flag.MEASURED, "56": Flag.SUBSTITUTE, "21": Flag.PROVISIONAL}
_RESOLUTIONS_S = {"15 MIN": 900, "30 MIN": 1800, "60 MIN": 3600}


def read_items(root: Element) -> Iterator[Item]:
    """Yield the content of a document."""
    name = root.tag.partition("_")[0]
    kind = _ROOTS.get(name) or get_text(root, "*/InstanceDocument/DocumentType") or name
    reason = get_text(root, "*/BusinessScopeProcess/BusinessReasonType")
    treatment = _DOCUMENTS.get((kind, reason)) or _DOCUMENTS.get((kind, _ANY))
    status = get_text(root, "*/InstanceDocument/Status")
    if treatment is None:
        yield set_aside_unknown("DocumentType", kind)
    elif treatment is Treatment.RECORD and status in _VALID:
        yield from contain_fault(_read_aggregates(root), Cause.UNKNOWN)
    elif treatment is not Treatment.BILL:
        yield set_aside(kind)
    elif status == "1":
        yield from _read_cancellations(root)
    elif status in _VALID:
        yield from _read_curves(root)
    else:
        raise reject_value("Status", status)


def _read_curves(root: Element) -> Iterator[Item]:
    created_s = parse_time("Creation", get_text(root, "*/InstanceDocument/Creation"))
    for data in root.iterfind("MeteringData"):
        producer = get_text(data, "ProductionMeteringPoint/VSENationalID")
        point = producer or get_text(data, "ConsumptionMeteringPoint/VSENationalID")
        if (product := get_text(data, "Product/ID")) not in _PRODUCTS:
            yield set_aside_unknown("Product", product)
        elif (role := _PRODUCTS[product][bool(producer)]) is Role.UNUSED:
            if product not in _REACTIVE:
                yield _CALCULATED
        elif (resolution := _get_resolution(data)) not in _RESOLUTIONS_S:
            yield set_aside_unknown("Resolution", resolution)
        else:
            community = get_text(data, "Community/CommunityID")
            yield build_curve(point, role, created_s, community, list(_read_values(data)))


def _read_aggregates(root: Element) -> Iterator[Item]:
    version = parse_time("Creation", get_text(root, "*/InstanceDocument/Creation")), 0
    for data in root.iterfind("MeteringData"):
        key = get_text(data, ".//FlowCharacteristic"), get_text(data, "Product/ID")
        community = get_text(data, "Community/CommunityID")
        if key in _AGGREGATES:
            for start_s, end_s, wh, _ in sorted(_read_values(data)):
                yield Total(
                    "community", community, version, start_s, end_s, _AGGREGATES[key], wh, 1
                )
        elif key[1] not in _REACTIVE:
            yield set_aside_unknown("Product", " ".join(key))


def _get_resolution(data: Element) -> str:
    return " ".join(get_text(data, f"Resolution/{name}") for name in ("Resolution", "Unit"))


def _read_values(data: Element) -> Iterator[tuple[float, float, int, Flag]]:
    """Yield the start, end, energy in Wh and quality of each interval."""
    if (unit := get_text(data, "Product/MeasureUnit")) != "KWH":
        raise reject_value("MeasureUnit", unit)
    first_s = parse_time("StartDateTime", get_text(data, "Interval/StartDateTime"))
    last_s = parse_time("EndDateTime", get_text(data, "Interval/EndDateTime"))
    step_s = look_up("Resolution", _get_resolution(data), _RESOLUTIONS_S)
    for item in data.iter("Observation"):
        position = get_text(item, "Position")
        number = int(position) if position.isdecimal() and len(position) < 9 else 0
        if not first_s < (end_s := first_s + number * step_s) <= last_s:
            raise reject_value("Sequence", position)
        wh = parse_kwh("Volume", get_text(item, "Volume"))
        flag = look_up("Condition", get_text(item, "Condition"), _CONDITIONS)
        yield end_s - step_s, end_s, wh, flag


def _read_cancellations(root: Element) -> Iterator[Cancellation]:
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
