"""Extract meter registers from device messages: arbitrary JSON or a plain number.

Each number has a path: the segments of its topic or address, followed by its JSON keys, such as
`tele/meter/SENSOR/SML/E_in`. A register is identified by a suffix of its path.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping, Sequence
from decimal import Decimal, InvalidOperation
from typing import Annotated, Literal, NamedTuple

import msgspec
from msgspec import Meta

from gridpact.apps.meter.registers import MILLIWH_PER_WH
from gridpact.apps.meter.slots import Direction, Register
from gridpact.core.errors import InputError, Problem

MILLIWH = {"Wh": MILLIWH_PER_WH, "kWh": 1000 * MILLIWH_PER_WH, "MWh": 10**6 * MILLIWH_PER_WH}
LARGEST_MILLIWH = 10**6 * MILLIWH["MWh"]
LARGEST_BYTES = 2**20
Place = Annotated[str, Meta(min_length=1, max_length=200)]


class Known(NamedTuple):
    """The register names used by one type of device."""

    device: str
    unit: str
    taken: tuple[str, ...]
    given: tuple[str, ...]


KNOWN = (
    Known("Tasmota", "kWh", ("E_in",), ("E_out",)),
    Known("Tasmota", "kWh", ("Total_in",), ("Total_out",)),
    Known("HomeWizard", "kWh", ("total_power_import_kwh",), ("total_power_export_kwh",)),
    Known("HomeWizard", "kWh", ("energy_import_kwh",), ("energy_export_kwh",)),
    Known(
        "HomeWizard",
        "kWh",
        ("total_power_import_t1_kwh", "total_power_import_t2_kwh"),
        ("total_power_export_t1_kwh", "total_power_export_t2_kwh"),
    ),
    Known("Shelly", "Wh", ("total_act",), ("total_act_ret",)),
    Known("Shelly", "Wh", ("total_act_energy",), ("total_act_ret_energy",)),
    Known("Shelly", "Wh", ("emeters/*/total",), ("emeters/*/total_returned",)),
    Known("Shelly", "Wh", ("emeter/*/total",), ("emeter/*/total_returned",)),
    Known(
        "DSMR-reader",
        "kWh",
        ("electricity_delivered_1", "electricity_delivered_2"),
        ("electricity_returned_1", "electricity_returned_2"),
    ),
    Known(
        "ESPHome",
        "kWh",
        ("energy_consumed_tariff_1/state", "energy_consumed_tariff_2/state"),
        ("energy_produced_tariff_1/state", "energy_produced_tariff_2/state"),
    ),
    Known("Tasmota", "kWh", ("ENERGY/Total",), ("ENERGY/ExportActive",)),
)
"""Known device types; the first one that matches a device's messages is used."""


class Names(msgspec.Struct, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Configured register names; if none are given, those of the `KNOWN` devices are tried."""

    import_: list[Place] = msgspec.field(default=[], name="import")
    export: list[Place] = []
    unit: Literal["Wh", "kWh", "MWh"] = "kWh"


class Finder:
    """Finds the registers of one device in its messages."""

    def __init__(self, names: Names) -> None:
        own = Known("", names.unit, tuple(names.import_), tuple(names.export))
        self._devices = (own,) if own.taken or own.given else KNOWN
        self._places: dict[str, tuple[str, ...]] = {}

    def find(self, message: bytes, place: Sequence[str] = ()) -> dict[Register, int]:
        """Return the registers in a message, in thousandths of a Wh.

        Args:
            message: the raw message; anything other than a number or JSON has no registers.
            place: path of the message's origin, such as the segments of its topic.

        Raises:
            InputError: a register name matches two numbers.
        """
        numbers = dict(_numbers(_parsed(message), tuple(place)))
        for device in self._devices:
            found = {
                Register(direction, "/".join(at)): counted
                for direction, names in (
                    (Direction.IMPORT, device.taken),
                    (Direction.EXPORT, device.given),
                )
                for name in names
                for at in self._named(name, numbers)
                if (counted := milliwh(numbers[at], MILLIWH[device.unit])) is not None
            }
            if found:
                self._devices = (device,)  # never count both a total and its parts
                return found
        return {}

    def _named(self, name: str, numbers: Iterable[tuple[str, ...]]) -> list[tuple[str, ...]]:
        """Return the paths that end with a name; only a name with `*` may match several."""
        parts = name.split("/")
        places = [place for place in numbers if _ends(place, parts)]
        if "*" not in parts:
            for place in places:
                if self._places.setdefault(name, place) != place:
                    both = " and ".join("/".join(one) for one in (self._places[name], place))
                    text = f"{name!r} is in {both}; name one with more of its place"
                    raise InputError([Problem("[source] import, export", text)])
        return places


def milliwh(number: Decimal, unit_milliwh: int) -> int | None:
    """Convert a register value to mWh, or return None if it is out of range."""
    if not number.is_finite() or not 0 <= number <= LARGEST_MILLIWH:
        return None
    counted = int(number * unit_milliwh)
    return counted if counted <= LARGEST_MILLIWH else None


def _parsed(message: bytes) -> object:
    if len(message) > LARGEST_BYTES:
        return None
    try:
        return json.loads(message, parse_float=Decimal, parse_int=Decimal)
    except (ValueError, RecursionError, InvalidOperation):
        return None


def _numbers(value: object, place: tuple[str, ...]) -> Iterator[tuple[tuple[str, ...], Decimal]]:
    """Yield all numbers in JSON with their paths, including DSMR-reader's quoted numbers."""
    if isinstance(value, Decimal):
        yield place, value
    elif isinstance(value, str):
        try:
            yield place, Decimal(value)
        except InvalidOperation:
            return
    elif isinstance(value, Mapping):
        for key, part in value.items():
            yield from _numbers(part, (*place, str(key)))
    elif isinstance(value, list):
        for number, part in enumerate(value):
            yield from _numbers(part, (*place, str(number)))


def _ends(place: tuple[str, ...], name: Sequence[str]) -> bool:
    end = place[-len(name) :]
    return len(end) == len(name) and all(
        wanted in {part, "*"} for part, wanted in zip(end, name, strict=True)
    )
