"""Austria's ebUtilities messages, of which ConsumptionRecord has a metering point's readings."""

import math
from typing import TYPE_CHECKING

from gridpact.core.text.translation import Message
from gridpact.energy.metering.messages.content import (
    TEST,
    Cause,
    Item,
    Quantity,
    Remark,
    Total,
    Treatment,
    set_aside,
    set_aside_unknown,
)
from gridpact.energy.metering.messages.types import (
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

_KINDS = {
    "CRMSG": Treatment.BILL,  # readings
    "GN": Treatment.SET_ASIDE,  # master data
    **dict.fromkeys(("ECON", "ECOF", "ECP", "CPF", "PT"), Treatment.ANSWER),  # participation, data
    **dict.fromkeys(("CCMO", "CCMS", "CCMC", "CCMI"), Treatment.ANSWER),  # consent
    "ConsumptionRecord": Treatment.BILL,
    "MasterData": Treatment.SET_ASIDE,
    **dict.fromkeys(("CMNotification", "CPNotification", "CMRevoke"), Treatment.ANSWER),
    **dict.fromkeys(("ECMPList", "EDASendError"), Treatment.ANSWER),
}
"""The treatment by the end of the message code, as in DATEN_CRMSG, or else by the root element."""
_SHORTEST_DAY_S = 23 * 3600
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


def read_items(root: Element) -> Iterator[Item]:
    """Yield the content of a message."""
    code = get_text(root, "MarketParticipantDirectory/MessageCode") or root.tag
    treatment = _KINDS.get(code.rpartition("_")[2]) or _KINDS.get(root.tag)
    if treatment is None:
        yield set_aside_unknown("MessageCode", code)
    elif treatment is Treatment.SET_ASIDE:
        yield set_aside(root.tag[:40])
    elif treatment is Treatment.ANSWER:
        text = Message(
            "It is the EDA message {kind}, which has no readings. Set up EDA in the community's "
            "settings, and put the uncompressed XML file into its inbox.",
            kind=root.tag[:40],
        )
        yield Remark(Cause.UNKNOWN, text)
    else:
        yield from _read_record(root)


def _read_record(root: Element) -> Iterator[Item]:
    header = root.find("MarketParticipantDirectory")
    mode = "" if header is None else header.get("DocumentMode", "")
    if mode == "SIMU":
        yield TEST
        return
    if mode != "PROD":
        raise reject_value("DocumentMode", mode)
    created = get_text(root, ".//DocumentCreationDateTime")
    created = created or f"{get_text(root, './/ProcessDate')[:10]}T00:00"
    # Some operators omit the offset here. The time only orders one sender's messages.
    has_offset = any(mark in created[10:] for mark in "Z+-")
    created_s = parse_time("DocumentCreationDateTime", created if has_offset else f"{created}Z")
    point, community = get_text(root, ".//MeteringPoint"), get_text(root, ".//ECID")
    for period in root.iter("Energy"):
        blocks = [(data.get("MeterCode", ""), data) for data in period.iter("EnergyData")]
        codes = {code for code, _ in blocks if code.startswith(("1-1:1.9.", "1-1:2.9."))}
        roles = _COMMUNITY_CODES if community or codes - _PLAIN_CODES.keys() else _PLAIN_CODES
        preferred = {roles[code]: code for code in reversed(roles) if code in codes}
        if "1-1:2.9.0 G.01T" in codes and preferred.get(Role.SURPLUS) == "1-1:2.9.0 P.01":
            del preferred[Role.SURPLUS]  # It is the surplus of the whole plant, not of this share.
        for code, data in blocks:
            if code not in roles:
                yield set_aside_unknown("MeterCode", code)
            if (role := roles.get(code, Role.UNUSED)) is Role.UNUSED or preferred.get(role) != code:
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
            if values and all(end_s - start_s >= _SHORTEST_DAY_S for start_s, end_s, *_ in values):
                for start_s, end_s, wh, _ in values:
                    energy = Quantity(role), wh, math.gcd(wh, 1000)
                    yield Total("point", point, (created_s, 0), start_s, end_s, *energy)
            else:
                yield build_curve(point, role, created_s, community, values)
