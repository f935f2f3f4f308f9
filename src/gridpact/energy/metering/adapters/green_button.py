"""Green Button XML: an Atom feed of ESPI resources that refer to each other by links.

A usage point has meter readings. Each meter reading has a reading type, which gives the unit and
direction, and interval blocks, which hold the values.
"""

import re
from decimal import Decimal
from typing import TYPE_CHECKING, NamedTuple
from xml.etree.ElementTree import Element, ParseError, TreeBuilder, XMLParser

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

SIGNATURE = re.compile(rb"\s*<.*naesb\.org/espi", re.DOTALL)
COLUMNS = ("UsagePoint", "flowDirection", "start", "minutes", "value", "quality")
_FLOWS = {"1": "forward", "4": "net", "19": "reverse"}
_WATT_HOURS, _DELTA_DATA, _ELECTRICITY = "72", "4", "0"
_INTEGER = re.compile(r"-?\d{1,18}")


class _Resource(NamedTuple):
    address: str
    related: list[str]
    element: Element


class _SafeBuilder(TreeBuilder):
    """XML builder that rejects a DOCTYPE, whose entities can expand without limit or read files."""

    def doctype(self, name: str, pubid: str, system: str) -> None:
        raise ValueError("it declares a document type (DOCTYPE), which is not safe to parse")


def read_rows(path: Path) -> Iterator[list[str]]:
    """Yield the header, then one row per interval reading, with energy in Wh.

    Raises:
        InputError: the XML is malformed, or the unit or usage point of some readings is unknown.
    """
    yield list(COLUMNS)
    try:
        parser = XMLParser(target=_SafeBuilder())  # noqa: S314
        parser.feed(path.read_bytes())
        yield from _list_readings(parser.close())
    except (ParseError, ValueError, LookupError) as error:  # LookupError: an unknown encoding
        message = Message(
            "is not valid Green Button XML: {error}; download the file again", error=str(error)
        )
        raise InputError([Problem(path.name, message)]) from error


def _list_readings(feed: Element) -> Iterator[list[str]]:
    points, readings, types = (
        {resource.address: resource for resource in _list_resources(feed, kind)}
        for kind in ("UsagePoint", "MeterReading", "ReadingType")
    )
    blocks = []
    for block in _list_resources(feed, "IntervalBlock"):
        reading = _find_parent(block, readings, "MeterReading")
        point = _find_parent(reading, points, "UsagePoint")
        linked = [types[link] for link in reading.related if link in types] or list(types.values())
        if len(linked) != 1:
            raise ValueError(f"{shown(reading.address)} does not link to one ReadingType")
        reading_type = linked[0].element
        blocks.append((point.address, _name_flow(point.element, reading_type), reading_type, block))
    flows = {(address, flow) for address, flow, _, _ in blocks}
    for address, flow, reading_type, block in blocks:
        # Net readings beside both directions would count the same energy twice.
        is_redundant = flow == "net" and {(address, "forward"), (address, "reverse")} <= flows
        series = [address.rpartition("/")[2], "redundant net" if is_redundant else flow]
        if flow == "net" and not is_redundant and (address, "forward") in flows:
            raise ValueError("it has forward and net readings, but no reverse readings")
        exponent = _parse_integer(_get_text(reading_type, "powerOfTenMultiplier") or "0")
        if abs(exponent) > 12:
            raise ValueError(f"the powerOfTenMultiplier {exponent} is outside -12 to 12")
        for interval in block.element.iterfind("{*}IntervalReading"):
            text = _get_text(interval, "value")
            if flow == "reverse":  # Some utilities give this direction a minus sign as well.
                text = text.removeprefix("-")
            value = f"{Decimal(_parse_integer(text)).scaleb(exponent):f}" if text else ""
            start = _parse_integer(_get_text(interval, "timePeriod/{*}start"))
            minutes = _parse_integer(_get_text(interval, "timePeriod/{*}duration")) / 60
            codes = [code.text or "" for code in interval.iterfind("{*}ReadingQuality/{*}quality")]
            quality = " ".join(codes).strip() or _get_text(reading_type, "defaultQuality")
            yield [*series, str(start), f"{minutes:g}", value, quality]


def _list_resources(feed: Element, kind: str) -> Iterator[_Resource]:
    for entry in feed.iterfind("{*}entry"):
        links = [(link.get("rel"), link.get("href", "")) for link in entry.iterfind("{*}link")]
        related = [target.rstrip("/") for relation, target in links if relation == "related"]
        address = dict(links).get("self") or dict(links).get("up", "")
        for element in entry.iterfind("{*}content/{*}" + kind):
            yield _Resource(address.rstrip("/"), related, element)


def _find_parent(child: _Resource, parents: dict[str, _Resource], kind: str) -> _Resource:
    """Return a resource's parent, found by address or link, or else the only candidate."""
    address = child.address.rpartition("/")[0]
    for candidate in (address, address.rpartition("/")[0], *child.related):
        if candidate in parents:
            return parents[candidate]
    linking = [parent for parent in parents.values() if address in parent.related]
    candidates = linking or list(parents.values())
    if len(candidates) != 1:
        raise ValueError(f"{shown(child.address)} does not belong to one {kind}")
    return candidates[0]


def _name_flow(point: Element, reading_type: Element) -> str:
    """Return the direction of electrical energy per interval, or "other quantity"."""
    is_energy = (
        _get_text(point, "ServiceCategory/{*}kind") in {_ELECTRICITY, ""}
        and _get_text(reading_type, "uom") == _WATT_HOURS
        and _get_text(reading_type, "accumulationBehaviour") in {_DELTA_DATA, ""}
    )
    code = _get_text(reading_type, "flowDirection")
    return _FLOWS.get(code, f"code {code or 'absent'}") if is_energy else "other quantity"


def _get_text(element: Element, child: str) -> str:
    return element.findtext("{*}" + child, "").strip()


def _parse_integer(text: str) -> int:
    if not _INTEGER.fullmatch(text):
        raise ValueError(f"{shown(text)} is not an integer")
    return int(text)
