"""Catalogue of format profiles: the bundled ones and users' files, and their recognition."""

from __future__ import annotations

import re
from functools import cache, lru_cache
from pathlib import Path
from typing import TYPE_CHECKING, Literal
from unicodedata import normalize
from zoneinfo import available_timezones

import msgspec

from gridpact.core.errors import InputError, Problem, closest, shown
from gridpact.core.text.translation import Message, join_messages, verbatim
from gridpact.core.units import MINUTES_PER_DAY
from gridpact.energy.metering.detection.vocabulary import DATA_EXPORT, role_in
from gridpact.energy.metering.profile import FormatProfile, Role
from gridpact.energy.tables.calendar import parse_zone
from gridpact.energy.tables.problems import suggest
from gridpact.energy.tables.toml_file import read_toml

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping

    from gridpact.energy.metering.types import ReadOptions
    from gridpact.energy.tables.table import Table

BUNDLED = Path(__file__).parents[2] / "data" / "formats"
_NUMBER = re.compile(r"[+-]?(?:\d[\d.,' ]*|[.,]\d+)(?:[eE][+-]?\d+)?")


def matches(pattern: str, text: str) -> bool:
    """Test a profile's pattern: `*` stands for any text; case and spacing are ignored."""
    first, *rest = _fold(pattern).split("*")
    text = _fold(text)
    if not rest:
        return text == first
    if not text.startswith(first):
        return False
    position = len(first)
    for part in rest[:-1]:
        position = text.find(part, position)
        if position < 0:
            return False
        position += len(part)
    return text[position:].endswith(rest[-1])


@lru_cache(maxsize=4096)
def _fold(text: str) -> str:
    return " ".join(normalize("NFC", text).replace("\ufeff", "").casefold().split())


def load_profile(path: Path) -> FormatProfile:
    """Read a profile from a TOML file.

    Raises:
        InputError: the file is unreadable or is not a valid profile.
    """
    try:
        profile = msgspec.convert(read_toml(path), FormatProfile)
    except msgspec.ValidationError as error:
        fault, _, key = str(error).partition(" - at `$.")
        where = f"{path.name}: {key.rstrip('`')}" if key else path.name
        message = f"{fault}; the manual's page on meter file formats lists the keys and values"
        raise InputError([Problem(where, message)]) from error
    problems = [Problem(f"{path.name}: {key}", message) for key, message in _list_faults(profile)]
    if problems:
        raise InputError(problems)
    return profile


def _list_faults(profile: FormatProfile) -> Iterator[tuple[str, str]]:
    """Yield the key and message of each error in a format profile that type checks do not catch."""
    zone = profile.time.zone
    try:
        parse_zone(zone or "UTC")
    except ValueError:
        hint = closest(zone, _list_zones()) or "; write a name such as 'Europe/Vienna'"
        yield "time.zone", f"{shown(zone)} is not a time zone{hint}"
    if len(profile.time.columns) not in {1, 2}:
        yield "time.columns", "must name one column with timestamps, or a date and a time column"
    if profile.time.minutes is not None and not 1 <= profile.time.minutes <= MINUTES_PER_DAY:
        yield "time.minutes", f"{profile.time.minutes} is out of range; allowed: 1 to 1440"
    if all(rule.role is Role.UNUSED for rule in profile.columns):
        yield "columns", "no column is used; give at least one a role such as 'import'"


_list_zones = cache(available_timezones)


def dump_profile(profile: FormatProfile) -> str:
    """Return the TOML text from which `load_profile` reads an equal profile."""
    import tomlkit

    return tomlkit.dumps(msgspec.json.decode(msgspec.json.encode(profile)))


@cache
def load_bundled_profiles() -> Mapping[str, FormatProfile]:
    """Return the bundled profiles by name, in alphabetical order."""
    return {path.stem: load_profile(path) for path in sorted(BUNDLED.glob("*.toml"))}


def find_profile(name: str) -> FormatProfile:
    """Return the bundled profile of this name, or read the file if the name ends in `.toml`.

    Raises:
        InputError: there is no such profile, or the file is invalid.
    """
    if name.lower().endswith(".toml"):
        return load_profile(Path(name))
    bundled = load_bundled_profiles()
    if name not in bundled:
        hint = closest(name, bundled) or f"; name a .toml file, or one of {', '.join(bundled)}"
        raise InputError([Problem("profile", f"{shown(name)} is not a bundled profile{hint}")])
    return bundled[name]


def recognise(
    table: Table, options: ReadOptions
) -> tuple[FormatProfile, Literal["bundled", "confirmed", "chosen"]] | None:
    """Return a table's format profile and that profile's origin; None if the format is unknown.

    The setting `profile` comes first, then the confirmed profiles, then the bundled ones.

    Raises:
        InputError: the chosen profile does not exist or does not fit the table.
    """
    assigned = [
        key.removeprefix("columns.") for key in options.settings if key.startswith("columns.")
    ]
    if name := options.settings.get("profile"):
        profile = find_profile(name)
        # A chosen profile need not be recognised, but it must still account for every column.
        if misfits := list(_list_misfits(profile, table, assigned)):
            where = f"{table.path.name} does not fit the profile {name}"
            raise InputError([Problem(where, misfit) for misfit in misfits])
        return profile, "chosen"
    for profile in options.confirmed:
        if fits(profile, table, assigned):
            return profile, "confirmed"
    for profile in load_bundled_profiles().values():
        if fits(profile, table, assigned) and (assigned or not _is_contradicted(profile, table)):
            return profile, "bundled"
    return None


def fits(profile: FormatProfile, table: Table, assigned: Iterable[str] = ()) -> bool:
    """Test whether a format profile recognises a table and has a rule for each numeric column.

    Args:
        assigned: patterns of the columns to which the user gave a role.
    """
    files = profile.recognise.files
    return (
        (not files or any(_occurs(pattern, (table.path.name, table.name)) for pattern in files))
        and all(_occurs(pattern, table.header) for pattern in profile.recognise.columns)
        and all(_occurs(pattern, table.preamble) for pattern in profile.recognise.above)
        and not any(_list_misfits(profile, table, assigned))
    )


def _is_contradicted(profile: FormatProfile, table: Table) -> bool:
    """Test whether a profile should be rejected although the table has its columns.

    That is the case if the meter ids were removed, if none of the profile's quality codes occurs
    (the sender is probably another), or if the file name says export where the profile assumes
    import. Format detection then takes over.
    """
    quality = profile.quality
    codes = (*quality.measured, *quality.substitute, *quality.provisional, *quality.missing)
    for index, name in enumerate(table.header):
        cells = {row[index] for row in table.sample if index < len(row)} - {""}
        if not cells and matches(profile.meter.column, name):
            return True
        if cells and matches(quality.column, name) and not any(_occurs(c, cells) for c in codes):
            return True
    is_assumed = any(rule.assumed and _occurs(rule.name, table.header) for rule in profile.columns)
    named_role = role_in(DATA_EXPORT.remove(table.path.stem))
    return is_assumed and named_role in {Role.EXPORT, Role.GENERATION}


def _occurs(pattern: str, texts: Collection[str]) -> bool:
    return pattern in texts or any(matches(pattern, text) for text in texts)


def describe_missing_column(pattern: str, table: Table) -> Message:
    """Report that a table lacks a column which its profile requires."""
    fault = Message("the column {column} is missing", column=shown(pattern))
    return join_messages("; ", fault, suggest(pattern, table.header))


def describe_unexplained_column(name: str) -> Message:
    """Report a column with numbers for which the profile has no rule."""
    remedy = verbatim(f"give it a role, or skip it with --set 'columns.{name}=unused'")
    return Message(
        "the column {column} has numbers but no rule; {remedy}",
        column=shown(name),
        remedy=remedy.in_browser(Message("say what it means under “Map columns”")),
    )


def _list_misfits(
    profile: FormatProfile, table: Table, assigned: Iterable[str]
) -> Iterator[Message]:
    """Yield a message for each column that the table lacks or the profile does not explain."""
    used = [rule.name for rule in profile.columns if rule.role is not Role.UNUSED]
    required = [*profile.time.columns, *filter(None, [profile.meter.column, profile.time.duration])]
    for pattern in required:
        if not _occurs(pattern, table.header):
            yield describe_missing_column(pattern, table)
    if not any(_occurs(pattern, table.header) for pattern in used):
        yield Message(
            "it has none of the columns {columns}",
            columns=", ".join(map(shown, dict.fromkeys(used))),
        )
    explained = {*required, *assigned}
    for rule in profile.columns:
        # A repeated value column, named "kWh (2)", needs its own rule: it may be a second table.
        quality = rule.quality or profile.quality.column
        explained |= {rule.name, *rule.where, quality, f"{quality} (*)"}
    for index, name in enumerate(table.header):
        # Wide files have a rule per column, so the exact name is looked up first.
        if name in explained or any(matches(pattern, name) for pattern in explained):
            continue
        if any(_NUMBER.fullmatch(row[index].strip()) for row in table.sample if index < len(row)):
            yield describe_unexplained_column(name)
