"""Austria's ConsumptionRecord of ebUtilities, which has the readings of one metering point."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.energy.metering.messages.types import (
    TEST,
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

_COMMUNITY_CODES = {
    "1-1:1.9.0 G.01T": Role.IMPORT,
    "1-1:1.9.0 G.01": Role.IMPORT,
    "1-1:2.9.0 G.03": Role.ALLOCATED,
    "1-1:2.9.0 G.01T": Role.EXPORT,
    "1-1:2.9.0 G.01": Role.EXPORT,
    "1-1:2.9.0 P.01T": Role.SURPLUS,
    "1-1:2.9.0 P.01": Role.SURPLUS,
    "1-1:1.9.0 P.01": Role.UNUSED,
    "1-1:2.9.0 G.02": Role.UNUSED,
    "1-1:2.9.0 G.03R": Role.UNUSED,
}
"""Meter codes in order of preference: energy scaled by the participation factor comes first."""
_PLAIN_CODES = {"1-1:1.9.0 P.01": Role.IMPORT, "1-1:2.9.0 P.01": Role.EXPORT}
"""Outside a community, the energy that remains for the supplier is all that was measured."""
_QUALITIES = {"L1": Flag.MEASURED, "L2": Flag.SUBSTITUTE, "L3": Flag.PROVISIONAL}


def read_curves(root: Element) -> Iterator[LoadCurve]:
    """Yield the billed series of a message."""
    header = root.find("MarketParticipantDirectory")
    mode = "" if header is None else header.get("DocumentMode", "")
    if mode != "PROD":
        raise MessageError(TEST) if mode == "SIMU" else reject_value("DocumentMode", mode)
    created = get_text(root, ".//DocumentCreationDateTime")
    created = created or f"{get_text(root, './/ProcessDate')[:10]}T00:00"
    # Some operators omit the offset here. The time only orders one sender's messages.
    has_offset = any(mark in created[10:] for mark in "Z+-")
    created_s = parse_time("DocumentCreationDateTime", created if has_offset else f"{created}Z")
    point, community = get_text(root, ".//MeteringPoint"), get_text(root, ".//ECID")
    for period in root.iter("Energy"):
        blocks = [(data.get("MeterCode", ""), data) for data in period.iter("EnergyData")]
        codes = {code for code, _ in blocks}
        roles = _COMMUNITY_CODES if community or codes - _PLAIN_CODES.keys() else _PLAIN_CODES
        preferred = {roles[code]: code for code in reversed(roles) if code in codes}
        if "1-1:2.9.0 G.01T" in codes and preferred.get(Role.SURPLUS) == "1-1:2.9.0 P.01":
            del preferred[Role.SURPLUS]  # It is the surplus of the whole plant, not of this share.
        for code, data in blocks:
            role = look_up("MeterCode", code, roles)
            if role is Role.UNUSED or preferred.get(role) != code:
                continue
            if data.get("UOM") != "KWH":
                raise reject_value("UOM", data.get("UOM", ""))
            values = [
                (
                    parse_time("DTF", get_text(item, "DTF")),
                    parse_time("DTT", get_text(item, "DTT")),
                    parse_kwh("BQ", get_text(item, "BQ")),
                    look_up("MM", get_text(item, "MM") or "L1", _QUALITIES),
                )
                for item in data.iter("EP")
            ]
            yield build_curve(point, role, created_s, community, values)
