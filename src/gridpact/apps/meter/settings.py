"""Read `meter.toml`, and the `device.toml` that a community gives to a member."""

import re
import stat
from pathlib import Path
from typing import Annotated, Any
from zoneinfo import ZoneInfo

import msgspec
from msgspec import Meta

from gridpact.apps.client.addresses import format_address
from gridpact.apps.meter.broker import Broker
from gridpact.apps.meter.factor import ScaledSource
from gridpact.apps.meter.orders import StandingLimits
from gridpact.apps.meter.prices import OwnPrices
from gridpact.apps.meter.registers import Limits
from gridpact.apps.meter.sources import SOURCES, Source
from gridpact.core.codec import Name
from gridpact.core.errors import InputError, Problem, closest
from gridpact.core.files import read_text
from gridpact.core.toml_text import parse_toml
from gridpact.node.signer.keyfile import SigningKey

_ERROR_LOCATION = re.compile(r" - at `\$\.?([^`]*)`")
_UNKNOWN_FIELD = re.compile(r"unknown field `([^`]*)`")
_EXPECTED_FORMATS = {
    "authentication_key": "32 hexadecimal digits without spaces",
    "currency": "three capital letters, such as EUR",
    "device": "the name that your community assigned",
    "key": "the complete key in hexadecimal digits, without spaces",
    "name": "up to 48 letters, digits, dots, hyphens or underscores",
    "owner": "the name that your community assigned",
    "parity": "N or E",
    "server": "an address that begins with https://",
    "unit": "Wh, kWh or MWh",
    "url": "an address that begins with http:// or https://",
}
"""Expected format of each key, shown instead of the validator's regular expression."""


class Device(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """Credentials with which a device signs for its owner."""

    server: Annotated[str, Meta(pattern=r"^https?://[^\s/]+")]
    owner: Name
    device: Name
    key: Annotated[str, Meta(pattern=r"^[0-9a-fA-F]{64}\Z")]
    """Seed of its Ed25519 key."""

    def __repr__(self) -> str:
        return f"Device({self.device} of {self.owner} at {format_address(self.server)})"


class Settings(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """Contents of `meter.toml`."""

    source: dict[str, Any]
    """Source of the readings: its `kind` (default `mqtt`) and the keys of that kind."""
    mqtt: Broker = Broker()
    prices: OwnPrices = OwnPrices()
    orders: StandingLimits | None = None
    device: str = ""
    """Device file issued by the community; without it, readings are only stored locally."""
    keep: str = "meter.sqlite"
    """SQLite file that stores the energy of each slot."""
    time_zone: str = "Europe/Vienna"
    """IANA time zone in which days begin and times are shown."""
    slot_minutes: Annotated[int, Meta(ge=1, le=60)] = 15
    """Length of a metering slot; it must divide an hour."""
    currency: Annotated[str, Meta(pattern="^[A-Z]{3}$")] = "EUR"
    """ISO 4217 code shown with prices and costs."""
    surplus_w: Annotated[float, Meta(gt=0, le=10**6)] = 1500
    """Minimum export power that signals a surplus for switching a load on."""
    highest_kw: Annotated[float, Meta(gt=0, le=100_000)] = 100
    """Upper bound on the connection's power; a register that rises faster is implausible."""


class Meter(msgspec.Struct, frozen=True):
    """The validated configuration of a meter."""

    settings: Settings
    source: Source
    zone: ZoneInfo
    device: Device | None
    keep: Path
    limits: Limits
    member_key: SigningKey | None
    """The member's key for signing orders."""
    folder: Path = Path()
    """The folder to which the paths in the settings are relative."""


def read_meter(path: Path, *, signing: bool = False) -> Meter:
    """Read the settings and the files that they refer to.

    Args:
        path: the settings file.
        signing: whether to unlock the member's key, which is needed to place orders.

    Raises:
        InputError: the settings are invalid; lists all problems.
    """
    settings = _convert(_read_toml(path), Settings, path.name)
    problems = []
    try:
        zone = ZoneInfo(settings.time_zone)
    except KeyError, ValueError, OSError:  # the type depends on how the name is invalid
        zone = None
    if zone is None:
        text = f"{settings.time_zone!r} is not a time zone. Use a name such as Europe/Vienna."
        problems.append(Problem(f"{path.name} time_zone", text))
    if 60 % settings.slot_minutes:
        text = f"{settings.slot_minutes} does not divide an hour. Use 15, or 1, 5, 10, 30 or 60."
        problems.append(Problem(f"{path.name} slot_minutes", text))
    try:
        source = _create_source(settings.source, path.name)
        device = read_device(path.parent / settings.device) if settings.device else None
    except InputError as error:
        raise InputError([*problems, *error.problems]) from error
    if zone is None or problems:
        raise InputError(problems)
    factor = source.factor if isinstance(source, ScaledSource) else 1
    limits = Limits(settings.slot_minutes * 60, int(settings.highest_kw * 1000), factor)
    key = settings.orders.unlock(path.parent) if settings.orders and signing else None
    return Meter(
        settings, source, zone, device, path.parent / settings.keep, limits, key, path.parent
    )


def read_device(path: Path) -> Device:
    """Read a device file, which must be readable only by its owner because it contains a key."""
    device = _convert(_read_toml(path), Device, path.name)
    if path.stat().st_mode & (stat.S_IRWXG | stat.S_IRWXO):
        text = f"contains a key that other users can read. Run: chmod 600 {path}"
        raise InputError([Problem(path.name, text)])
    return device


def _create_source(table: dict[str, Any], file: str) -> Source:
    kind = table.get("kind", "mqtt")
    if kind not in SOURCES:
        text = f"{kind!r} is not one of {', '.join(SOURCES)}{closest(str(kind), SOURCES)}"
        raise InputError([Problem(f"{file} [source] kind", text)])
    options = {key: value for key, value in table.items() if key != "kind"}
    source: Source = _convert(options, SOURCES[kind], f"{file} [source]")
    return source


def _read_toml(path: Path) -> dict[str, Any]:
    try:
        return parse_toml(read_text(path))
    except ValueError as error:
        text = f"is not valid TOML: {error}. Correct that line."
        raise InputError([Problem(path.name, text)]) from error


def _convert[StructType: msgspec.Struct](
    table: dict[str, Any], struct_type: type[StructType], where: str
) -> StructType:
    """Convert a TOML table to a struct; errors name the key as it is written in the file."""
    try:
        return msgspec.convert(table, struct_type)
    except msgspec.ValidationError as error:
        text, key = str(error), ""
        if location := _ERROR_LOCATION.search(text):
            inner, _, key = location[1].rpartition(".")
            where = f"{where} [{inner}] {key}" if inner else f"{where} {key}"
            text = _ERROR_LOCATION.sub("", text)
        if unknown := _UNKNOWN_FIELD.search(text):
            names = (
                [] if key else [field.encode_name for field in msgspec.structs.fields(struct_type)]
            )
            text = f"has the unknown key {unknown[1]!r}{closest(unknown[1], names)}"
        elif key in _EXPECTED_FORMATS and ("regex" in text or "enum" in text):
            text = f"must be {_EXPECTED_FORMATS[key]}"
        text = f"{text}; `gridpact meter init` writes an example"
        raise InputError([Problem(where, text)]) from error
