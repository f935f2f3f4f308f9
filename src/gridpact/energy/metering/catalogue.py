"""Catalogue of format profiles: the bundled ones and users' files, and their recognition."""

import re
from datetime import date
from functools import cache, lru_cache
from pathlib import Path
from typing import TYPE_CHECKING, Literal
from unicodedata import normalize
from zoneinfo import available_timezones

import msgspec
from msgspec.inspect import (
    BoolType,
    EnumType,
    IntType,
    LiteralType,
    StructType,
    Type,
    UnionType,
    VarTupleType,
    type_info,
)

from gridpact.core.errors import InputError, Problem, closest, shown
from gridpact.core.text.translation import Message, join_messages, verbatim
from gridpact.core.units import MINUTES_PER_DAY, SECONDS_PER_HOUR
from gridpact.energy.metering.detection.vocabulary import DATA_EXPORT, role_in, units_in
from gridpact.energy.metering.profile import FormatProfile, Role
from gridpact.energy.metering.time_pattern import compile_pattern
from gridpact.energy.tables.calendar import parse_zone
from gridpact.energy.tables.header import HEAD_ROWS
from gridpact.energy.tables.problems import suggest
from gridpact.energy.tables.timestamps import looks_like_a_time
from gridpact.energy.tables.toml_file import read_toml

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping

    from gridpact.energy.metering.types import ReadOptions
    from gridpact.energy.tables.table import Table

BUNDLED = Path(__file__).parents[2] / "data" / "formats"
_ISO_TIME = re.compile(r"\d{4}-\d\d-\d\d")
_NUMBER = re.compile(r"[+-]?(?:\d[\d.,' ]*|[.,]\d+)(?:[eE][+-]?\d+)?")
_NO_ENERGY = {
    "gas",
    "identifier",
    "money",
    "not active energy",
    "peak power",
    "revision number",
    "temperature",
}
"""Reasons of unused columns that cannot stand in for the energy column, as a register can."""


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
    content = read_toml(path)
    if wrong := list(_list_wrong_choices(content, type_info(FormatProfile), "")):
        raise InputError([Problem(f"{path.name}: {key}", message) for key, message in wrong])
    try:
        profile = msgspec.convert(content, FormatProfile)
    except msgspec.ValidationError as error:
        fault, _, key = str(error).partition(" - at `$.")
        where = f"{path.name}: {key.rstrip('`')}" if key else path.name
        message = f"{fault}; the manual's page on meter file formats lists the keys and values"
        raise InputError([Problem(where, message)]) from error
    problems = [Problem(f"{path.name}: {key}", message) for key, message in _list_faults(profile)]
    if problems:
        raise InputError(problems)
    return profile


def _list_wrong_choices(value: object, kind: Type, key: str) -> Iterator[tuple[str, str]]:
    """Yield each unknown key, and each value that is not among its choices, with those allowed."""
    if isinstance(kind, UnionType):
        if any(value in t.values for t in kind.types if isinstance(t, LiteralType)):
            return  # fixed_day is a boolean or a word.
        kind = kind.types[0]  # The other type is None, which TOML lacks.
    if isinstance(kind, StructType) and isinstance(value, dict):
        fields = {field.name: field.type for field in kind.fields}
        for name, item in value.items():
            place = f"{key}.{name}".removeprefix(".")
            if name in fields:
                for where, fault in _list_wrong_choices(item, fields[name], place):
                    yield (
                        where,
                        f"for {shown(value['name'])}, {fault}" if "name" in value else fault,
                    )
            else:
                yield place, f"is not a key{closest(name, fields)}; allowed: {', '.join(fields)}"
    elif isinstance(kind, VarTupleType) and isinstance(value, list):
        for index, item in enumerate(value):
            yield from _list_wrong_choices(item, kind.item_type, f"{key}[{index}]")
    elif isinstance(kind, (EnumType, LiteralType)):
        choices = [str(item) for item in (kind.cls if isinstance(kind, EnumType) else kind.values)]
        if value not in choices:
            allowed = ", ".join(map(repr, choices))
            yield key, f"{shown(value)} is not allowed; write one of {allowed}"
    elif isinstance(kind, IntType) and isinstance(value, str):
        yield key, f"{shown(value)} is not allowed; write a whole number without quotes"
    elif isinstance(kind, BoolType) and isinstance(value, str):
        yield key, f"{shown(value)} is not allowed; write true or false without quotes"
    elif isinstance(value, date):
        yield key, f'{value} is not text; write it in quotes, as in "2023-01-01 00:00"'


def _list_faults(profile: FormatProfile) -> Iterator[tuple[str, str]]:
    """Yield the key and message of each error in a format profile that type checks do not catch."""
    time, zone = profile.time, profile.time.zone
    try:
        parse_zone(zone or "UTC")
    except ValueError:
        hint = closest(zone, _list_zones()) or "; write a name such as 'Europe/Vienna'"
        yield "time.zone", f"{shown(zone)} is not a time zone{hint}"
    counters_max = 0 if time.kind == "across" else 1
    if len(time.columns) not in (range(counters_max + 1) if time.first else range(1, 7)):
        message = "must name a column with timestamps, or the columns of the date and the time"
        yield (
            "time.columns",
            f"{message}; with time.first, at most a counter of the rows' intervals",
        )
    first = time.first.replace("*", "2023-01-01")
    if first and not (_ISO_TIME.match(first) and looks_like_a_time(first)):
        yield (
            "time.first",
            f"{shown(time.first)} is not allowed; write a time as '2023-01-01 00:00'",
        )
    if time.pattern and time.first:
        yield "time.pattern", "is not used with time.first, which counts the rows; remove one"
    elif time.pattern:
        try:
            compile_pattern(time.pattern, is_end=time.label == "end")
        except ValueError as error:
            yield "time.pattern", str(error)
    for key, number, low, high in (
        ("time.minutes", time.minutes, 1, MINUTES_PER_DAY),
        ("time.seconds", time.seconds, 1, SECONDS_PER_HOUR),
        ("header_row", profile.header_row, 0, HEAD_ROWS),
        ("first_row", profile.first_row, max(profile.header_row or 0, 0) + 1, HEAD_ROWS),
    ):
        if number is not None and not low <= number <= high:
            yield key, f"{number} is out of range; allowed: {low} to {high}"
    if time.minutes and time.seconds:
        yield "time.seconds", "repeats time.minutes; remove one of them"
    if (time.first or time.irregular) and not time.interval_s:
        yield "time.minutes", "is missing; write the length of an interval, such as 15"
    is_by_day = time.fixed_day or time.kind in {"numbered", "down"}
    if (time.first and is_by_day) or (time.irregular and (is_by_day or time.kind == "across")):
        yield "time", "first and irregular need a row for each time; remove kind and fixed_day"
    for index, rule in enumerate(profile.columns):
        if rule.meter == "?" and rule.role is not Role.UNUSED:
            message = 'is still open; name the home, or write "" for the file or "*" for the column'
            yield f"columns[{index}].meter", message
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
        InputError: the chosen profile does not exist or does not fit the table, or the table is a
            known sender's and has no energy.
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
    for profile in () if assigned else load_bundled_profiles().values():
        if _lacks_energy(profile, table):
            message = Message(
                "looks like a file of {sender}, but has no column with energy; download it again "
                "with {columns}, or leave the file out",
                sender=profile.sender,
                columns=" / ".join(map(shown, dict.fromkeys(_list_used_patterns(profile)))),
            )
            raise InputError([Problem(table.name, message)])
    return None


def select_rules(profile: FormatProfile, table: Table) -> FormatProfile:
    """Return a profile without its rules for other files."""
    names = (table.path.name, table.name)
    rules = tuple(rule for rule in profile.columns if not rule.file or _occurs(rule.file, names))
    return msgspec.structs.replace(profile, columns=rules)


def skips_file(profile: FormatProfile, table: Table) -> bool:
    """Test whether a profile's rules for this very file leave all of its columns unused."""
    rules = select_rules(profile, table).columns
    firsts = (next((r for r in rules if matches(r.name, name)), None) for name in table.header)
    return any(rule.file for rule in rules) and all(
        rule is None or (rule.role is Role.UNUSED and not rule.where) for rule in firsts
    )


def _lacks_energy(profile: FormatProfile, table: Table) -> bool:
    """Test whether a table is a sender's, and has nothing that detection could rightly read."""
    used = _list_used_patterns(profile)
    others = [rule.name for rule in profile.columns if rule.reason in _NO_ENERGY]
    signature = profile.recognise
    # A sender that is known by its energy columns must be known by the others here.
    marks = others if set(used) & set(signature.columns) and others else signature.columns
    if (
        any(_occurs(pattern, table.header) for pattern in used)
        or not all(_occurs(pattern, table.header) for pattern in (*marks, *profile.time.columns))
        or not all(_occurs(pattern, table.preamble) for pattern in signature.above)
    ):
        return False
    others += [*profile.time.columns, profile.time.duration, profile.meter.column]
    for index, name in enumerate(table.header):
        cells = (row[index].strip().rstrip("kKwWhH ") for row in table.sample if index < len(row))
        # The sender may have renamed the column, or another sender may share the signature.
        may_be_energy = units_in(name) or any(map(_NUMBER.fullmatch, cells))
        if may_be_energy and not any(matches(pattern, name) for pattern in others if pattern):
            return False
    return True


def _list_used_patterns(profile: FormatProfile) -> list[str]:
    return [rule.name for rule in profile.columns if rule.role is not Role.UNUSED]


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
    used = _list_used_patterns(profile)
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
    for rule in select_rules(profile, table).columns:
        # A repeated value column, named "kWh (2)", needs its own rule: it may be a second table.
        quality = rule.quality or profile.quality.column
        explained |= {rule.name, *rule.where, quality, f"{quality} (*)"}
    for index, name in enumerate(table.header):
        # Wide files have a rule per column, so the exact name is looked up first.
        if name in explained or any(matches(pattern, name) for pattern in explained):
            continue
        if any(_NUMBER.fullmatch(row[index].strip()) for row in table.sample if index < len(row)):
            yield describe_unexplained_column(name)
