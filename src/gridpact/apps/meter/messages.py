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
from gridpact.apps.meter.slots import Register
from gridpact.core.errors import InputError, Problem
from gridpact.core.units import MS_PER_S
from gridpact.operations.agents.history import Direction

MILLIWH = {"Wh": MILLIWH_PER_WH, "kWh": 1000 * MILLIWH_PER_WH, "MWh": 10**6 * MILLIWH_PER_WH}
MAX_MILLIWH = 10**6 * MILLIWH["MWh"]
MAX_JSON_BYTES = 2**20
_MAX_TIME_S = 2**40
PathSuffix = Annotated[str, Meta(min_length=1, max_length=200)]


class DeviceType(NamedTuple):
    """The register names used by one type of device."""

    device: str
    unit: str
    imports: tuple[str, ...]
    exports: tuple[str, ...]


DEVICE_TYPES = (
    DeviceType("Tasmota", "kWh", ("E_in",), ("E_out",)),
    DeviceType("Tasmota", "kWh", ("Total_in",), ("Total_out",)),
    DeviceType("HomeWizard", "kWh", ("total_power_import_kwh",), ("total_power_export_kwh",)),
    DeviceType("HomeWizard", "kWh", ("energy_import_kwh",), ("energy_export_kwh",)),
    DeviceType(
        "HomeWizard",
        "kWh",
        ("total_power_import_t1_kwh", "total_power_import_t2_kwh"),
        ("total_power_export_t1_kwh", "total_power_export_t2_kwh"),
    ),
    DeviceType("Shelly", "Wh", ("total_act",), ("total_act_ret",)),
    DeviceType("Shelly", "Wh", ("total_act_energy",), ("total_act_ret_energy",)),
    DeviceType("Shelly", "Wh", ("emeters/*/total",), ("emeters/*/total_returned",)),
    DeviceType("Shelly", "Wh", ("emeter/*/total",), ("emeter/*/total_returned",)),
    DeviceType(
        "DSMR-reader",
        "kWh",
        ("electricity_delivered_1", "electricity_delivered_2"),
        ("electricity_returned_1", "electricity_returned_2"),
    ),
    DeviceType(
        "ESPHome",
        "kWh",
        ("energy_consumed_tariff_1/state", "energy_consumed_tariff_2/state"),
        ("energy_produced_tariff_1/state", "energy_produced_tariff_2/state"),
    ),
    DeviceType("Tasmota", "kWh", ("ENERGY/Total",), ("ENERGY/ExportActive",)),
)
"""Known device types; the first one that matches a device's messages is used."""


class RegisterNames(msgspec.Struct, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Configured register names; if none are given, those of `DEVICE_TYPES` are tried."""

    import_: list[PathSuffix] = msgspec.field(default=[], name="import")
    """Cumulative import registers, each named by the end of its path; several are added up."""
    export: list[PathSuffix] = []
    """Cumulative export registers, named in the same way."""
    unit: Literal["Wh", "kWh", "MWh"] = "kWh"
    """Unit of the registers in `import` and `export`."""
    time: PathSuffix | None = None
    """Number with the time of the readings in Unix seconds, named like a register. Without it, a
    reading is dated when it arrives."""


class TimedReadings(dict[Register, int]):
    """The readings of a device that dates its messages."""

    def __init__(self, readings: Mapping[Register, int], at_ms: int | None) -> None:
        super().__init__(readings)
        self.at_ms = at_ms
        """Time of the readings in Unix milliseconds; None if the message has no valid one."""


class RegisterFinder:
    """Finds the registers of one device in its messages."""

    def __init__(self, names: RegisterNames) -> None:
        configured = DeviceType("", names.unit, tuple(names.import_), tuple(names.export))
        self._devices = (configured,) if configured.imports or configured.exports else DEVICE_TYPES
        self._time = names.time
        self._paths: dict[str, tuple[str, ...]] = {}

    def find(self, message: bytes, origin: Sequence[str] = ()) -> dict[Register, int]:
        """Return the registers in a message, in thousandths of a Wh.

        Args:
            message: the raw message; anything other than a number or JSON has no registers.
            place: path of the message's origin, such as the segments of its topic.

        Raises:
            InputError: a register name matches two numbers.
        """
        numbers = dict(_find_numbers(_parse_json(message), tuple(origin)))
        for device in self._devices:
            readings = {
                Register(direction, "/".join(path)): milliwh
                for direction, names in (
                    (Direction.IMPORT, device.imports),
                    (Direction.EXPORT, device.exports),
                )
                for name in names
                for path in self._match_paths(name, numbers)
                if (milliwh := to_milliwh(numbers[path], MILLIWH[device.unit])) is not None
            }
            if readings:
                self._devices = (device,)  # never count both a total and its parts
                if self._time is None:
                    return readings
                return TimedReadings(readings, self._find_time_ms(self._time, numbers))
        return {}

    def _find_time_ms(self, name: str, numbers: Mapping[tuple[str, ...], Decimal]) -> int | None:
        times_s = [numbers[path] for path in self._match_paths(name, numbers)]
        if len(times_s) != 1 or not times_s[0].is_finite() or not 0 <= times_s[0] <= _MAX_TIME_S:
            return None
        return int(times_s[0] * MS_PER_S)

    def _match_paths(self, name: str, numbers: Iterable[tuple[str, ...]]) -> list[tuple[str, ...]]:
        """Return the paths that end with a name; only a name with `*` may match several."""
        parts = name.split("/")
        paths = [path for path in numbers if _ends_with(path, parts)]
        if "*" not in parts:
            for path in paths:
                if self._paths.setdefault(name, path) != path:
                    both = " and ".join("/".join(match) for match in (self._paths[name], path))
                    text = f"{name!r} matches both {both}. Give a longer part of the path."
                    keys = "time" if name == self._time else "import, export"
                    raise InputError([Problem(f"[source] {keys}", text)])
        return paths


def to_milliwh(number: Decimal, unit_milliwh: int) -> int | None:
    """Convert a register value to mWh, or return None if it is out of range."""
    if not number.is_finite() or not 0 <= number <= MAX_MILLIWH:
        return None
    milliwh = int(number * unit_milliwh)
    return milliwh if milliwh <= MAX_MILLIWH else None


def _parse_json(message: bytes) -> object:
    if len(message) > MAX_JSON_BYTES:
        return None
    try:
        return json.loads(message, parse_float=Decimal, parse_int=Decimal)
    except (ValueError, RecursionError, InvalidOperation):
        return None


def _find_numbers(
    value: object, path: tuple[str, ...]
) -> Iterator[tuple[tuple[str, ...], Decimal]]:
    """Yield all numbers in JSON with their paths, including DSMR-reader's quoted numbers."""
    if isinstance(value, Decimal):
        yield path, value
    elif isinstance(value, str):
        try:
            yield path, Decimal(value)
        except InvalidOperation:
            return
    elif isinstance(value, Mapping):
        for key, part in value.items():
            yield from _find_numbers(part, (*path, str(key)))
    elif isinstance(value, list):
        for index, part in enumerate(value):
            yield from _find_numbers(part, (*path, str(index)))


def _ends_with(path: tuple[str, ...], name: Sequence[str]) -> bool:
    end = path[-len(name) :]
    return len(end) == len(name) and all(
        wanted in {part, "*"} for part, wanted in zip(end, name, strict=True)
    )
