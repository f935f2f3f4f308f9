"""Extract meter registers from device messages: arbitrary JSON or a plain number.

Each number has a path: the segments of its topic or address, followed by its JSON keys, such as
`tele/meter/SENSOR/SML/E_in`. A register is identified by a suffix of its path.
"""

import json
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from decimal import Decimal, InvalidOperation
from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from gridpact.apps.meter.factor import ScaledSource, remove_factor
from gridpact.apps.meter.presets import DEVICE_TYPES, DeviceType
from gridpact.apps.meter.registers import MILLIWH_PER_WH
from gridpact.apps.meter.slots import Register
from gridpact.core.errors import InputError, Problem
from gridpact.core.units import MS_PER_S
from gridpact.operations.agents.history import Direction

MILLIWH = {"Wh": MILLIWH_PER_WH, "kWh": 1000 * MILLIWH_PER_WH, "MWh": 10**6 * MILLIWH_PER_WH}
MAX_MILLIWH = 10**6 * MILLIWH["MWh"]
MAX_JSON_BYTES = 2**20
_MAX_TIME_S = 2**40
_MAX_PATH_CHARS = 200
_MAX_CANDIDATES = 200
_MAX_CANDIDATES_SHOWN = 16
# These patterns only decide when to ask and what to list first; they never choose a register.
_EXPORT_WORDS = "_out|export|return|produc|supply|feed|einspeis|liefer|2.8.0"
_EXPORT_LIKE = re.compile(f"({_EXPORT_WORDS})[^/]*(/state|/\\d)?$", re.IGNORECASE)
_ENERGY_LIKE = re.compile(
    f"({_EXPORT_WORDS}|_in|import|total|energ|wh|bezug|1.8.0)[^/]*(/state|/\\d)?$", re.IGNORECASE
)
_LATER_TARIFF = re.compile("(tariff_|port_t)[34]")
PathSuffix = Annotated[str, Meta(min_length=1, max_length=_MAX_PATH_CHARS)]


class RegisterNames(ScaledSource, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Configured register names; if none are given, those of `DEVICE_TYPES` are tried."""

    import_: list[PathSuffix] = msgspec.field(default=[], name="import")
    """Cumulative import registers, each named by the end of its path; several are added up."""
    export: list[PathSuffix] = msgspec.field(default=[])
    """Cumulative export registers, named in the same way."""
    unit: Literal["Wh", "kWh", "MWh"] = "kWh"
    """Unit of the registers in `import` and `export`."""
    time: PathSuffix | None = None
    """Number with the time of the readings in Unix seconds, named like a register. Without it, a
    reading is dated when it arrives."""

    def excludes(self, register: Register) -> bool:
        """Return whether registers are named, and this one is not among them."""
        names = self.import_ if register.direction is Direction.IMPORT else self.export
        path = tuple(remove_factor(register.name).split("/"))
        is_named = any(_ends_with(path, name.split("/")) for name in names)
        return bool(self.import_ or self.export) and not is_named


class DeviceReadings(dict[Register, int]):
    """The registers in one message, with any doubt about their meaning."""

    is_doubtful = False
    question = ""
    """Request to name the registers; empty until the device has sent all its values once."""
    warning = ""
    """The same request for a store that already tracks the doubtful registers."""


class TimedReadings(DeviceReadings):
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
        self._mark_factor = names.mark_factor
        self._factor = names.exact_factor
        self._paths: dict[str, tuple[str, ...]] = {}
        self._registers: set[Register] = set()
        self._candidates: dict[str, Decimal] = {}
        """The first value of each path, so that the question does not change with each message."""
        self._has_all_candidates = False

    def find(self, message: bytes, origin: Sequence[str] = ()) -> DeviceReadings:
        """Return the registers in a message, in thousandths of a Wh.

        Args:
            message: the raw message; anything other than a number or JSON has no registers.
            origin: path of the message's origin, such as the segments of its topic.

        Raises:
            InputError: a register name matches two numbers.
        """
        numbers = dict(_find_numbers(_parse_json(message), tuple(origin)))
        self._collect_candidates(numbers)
        readings = self._read_registers(numbers)
        self._registers.update(readings)
        doubt = self._find_doubt()
        readings.is_doubtful = bool(doubt)
        if self._has_all_candidates and (doubt or not self._registers):
            request = self._format_request()
            reason = doubt or "The messages contain no known register."
            readings.question = (
                f"{reason} Nothing is recorded until you name the registers. {request}"
            )
            if doubt:
                confirmation = _format_names(self._devices[0])
                readings.warning = (
                    f"{doubt} The registers are still recorded as before. To confirm them, put "
                    f"these lines into [source] and restart:\n{confirmation}\n"
                    f"You can also choose others. {request}"
                )
        return readings

    def _read_registers(self, numbers: Mapping[tuple[str, ...], Decimal]) -> DeviceReadings:
        for device in self._devices:
            unit_milliwh = MILLIWH[device.unit] * self._factor
            readings = {
                self._mark_factor(Register(direction, "/".join(path))): milliwh
                for direction, names in (
                    (Direction.IMPORT, device.imports),
                    (Direction.EXPORT, device.exports),
                )
                for name in names
                for path in self._match_paths(name, numbers, allow_several=bool(device.doubt))
                if (milliwh := to_milliwh(numbers[path], unit_milliwh)) is not None
            }
            if readings:
                self._devices = (device,)  # never count both a total and its parts
                if self._time is None:
                    return DeviceReadings(readings)
                return TimedReadings(readings, self._find_time_ms(self._time, numbers))
        return DeviceReadings()

    def _collect_candidates(self, numbers: Mapping[tuple[str, ...], Decimal]) -> None:
        for path, number in numbers.items():
            name = "/".join(path)
            # A device with one value per message has sent them all when the first one repeats.
            self._has_all_candidates |= len(numbers) > 1 or name in self._candidates
            is_nameable = number.is_finite() and 0 < len(name) <= _MAX_PATH_CHARS
            if is_nameable and len(self._candidates) < _MAX_CANDIDATES:
                self._candidates.setdefault(name, number)

    def _find_doubt(self) -> str:
        """Return why the preset in use may be wrong, or an empty string."""
        device = self._devices[0]
        if not self._registers or not device.device:
            return ""
        imports = sum(register.direction is Direction.IMPORT for register in self._registers)
        if device.doubt and not (device.is_certain_alone and imports == 1):
            return device.doubt
        if not self._has_all_candidates:
            return ""
        # Scripts mix names freely, such as Pges with Total_out, or Total_in with Supply.
        if not imports:
            return "The import register has no known name."
        has_more_tariffs = any(
            value and _LATER_TARIFF.search(name) for name, value in self._candidates.items()
        )
        if has_more_tariffs and len(device.imports) > 1:
            return "The meter counts more than two tariffs."
        if imports == len(self._registers) and any(map(_EXPORT_LIKE.search, self._candidates)):
            return "The device seems to count export under an unknown name."
        return ""

    def _format_request(self) -> str:
        names = sorted(self._candidates, key=lambda name: not _ENERGY_LIKE.search(name))
        lines = [
            f"  {json.dumps(name)} is {self._candidates[name]:.12g}"
            for name in names[:_MAX_CANDIDATES_SHOWN]
        ]
        if len(names) > len(lines):
            lines.append(f"  and {len(names) - len(lines)} more")
        unit = self._devices[0].unit if self._registers else "kWh"
        return (
            "Which of these values count the energy that you import from the grid, and which the "
            "energy that you export to it?\n" + "\n".join(lines) + "\n"
            "Put their paths and unit (Wh or kWh) into [source] and restart. Several paths are "
            "added up, and * matches any key:\n"
            + _format_names(DeviceType("", unit, ("PATH",), ("PATH",)))
        )

    def _find_time_ms(self, name: str, numbers: Mapping[tuple[str, ...], Decimal]) -> int | None:
        times_s = [numbers[path] for path in self._match_paths(name, numbers)]
        if len(times_s) != 1 or not times_s[0].is_finite() or not 0 <= times_s[0] <= _MAX_TIME_S:
            return None
        return int(times_s[0] * MS_PER_S)

    def _match_paths(
        self, name: str, numbers: Iterable[tuple[str, ...]], *, allow_several: bool = False
    ) -> list[tuple[str, ...]]:
        """Return the paths that end with a name; normally only one with `*` may match several."""
        parts = name.split("/")
        paths = [path for path in numbers if _ends_with(path, parts)]
        if "*" not in parts and not allow_several:
            for path in paths:
                if self._paths.setdefault(name, path) != path:
                    both = " and ".join("/".join(match) for match in (self._paths[name], path))
                    text = f"{name!r} matches both {both}. Give a longer part of the path."
                    keys = "time" if name == self._time else "import, export"
                    raise InputError([Problem(f"[source] {keys}", text)])
        return paths


def _format_names(device: DeviceType) -> str:
    """Return the lines of `[source]` that name a device's registers."""
    values = {"import": device.imports, "export": device.exports, "unit": device.unit}
    return "\n".join(f"  {key} = {json.dumps(value)}" for key, value in values.items())


def to_milliwh(number: Decimal, unit_milliwh: int | Decimal) -> int | None:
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
    except ValueError, RecursionError, InvalidOperation:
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
