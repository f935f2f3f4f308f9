"""The text of a drafted format profile, with sample values and the choices as comments."""

import re
from collections import defaultdict
from typing import TYPE_CHECKING, Any

import msgspec
from msgspec.structs import replace

from gridpact.core.errors import InputError, shown
from gridpact.energy.metering.catalogue import matches
from gridpact.energy.metering.detection.draft import OPEN
from gridpact.energy.metering.detection.time_axis import sample_cells
from gridpact.energy.tables.problems import ProblemLog

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from gridpact.energy.metering.detection.draft import Draft
    from gridpact.energy.metering.profile import ColumnRule
    from gridpact.energy.tables.table import Table

ALIKE_MAX = 6
"""Number of columns with the same rule above which one pattern stands for all."""
ROWS_SHOWN = 8
KINDS_SHOWN = 40
"""Number of different texts up to which a column may name channels, so that all are listed."""
_MEASUREMENT = re.compile(r"'-?\d*[.,]\d+'|\d:\d\d(:\d\d)?'|^\[('0')?\]$")
"""A decimal or a time among a column's printed samples, or samples that are only zero."""
_KEYS = {
    "": {
        "header_row": ("1", 'the row with the names; 0 for none, which gives "column 1" and so on'),
        "first_row": ("3", "the first readings, if other rows follow the header"),
        "delimiter": ('";"', 'or ",", "|", "tab" or "space", if the rows above are split wrongly'),
        "decimal": ('"."', 'or ","'),
        "blanks": ('["-999"]', "marks of a missing value, besides ?, -, n/a, NaN and Null"),
    },
    "time": {
        "columns": ('["NAME"]', "timestamps; date and time; or year, month, day, hour, minute"),
        "kind": (
            '"across"',
            'a column per interval: "across", per day: "down"; or "numbered", or "timestamp"',
        ),
        "label": ('"start"', 'whether a time is the "start" or the "end" of its interval'),
        "zone": ('"UTC"', 'or "Europe/Vienna", or "+01:00" for a clock without summer time'),
        "fixed_day": (
            "true",
            'local time with 24 hours every day; "drop" if the skipped spring hour has values',
        ),
        "pattern": ('"%d.%m.%Y %H:%M"', "notation of the times in the columns, joined by spaces"),
        "dates": ('"day_first"', 'or "month_first"'),
        "first": (
            '"2023-01-01 00:00"',
            'in place of columns: "2023-01-01 00:00", or "* 00:00" for the date in a file name',
        ),
        "minutes": ("15", "length of an interval, as a number such as 15; or write seconds"),
        "omits_zeros": ("true", "true if absent rows and empty cells are zero, or else false"),
        "irregular": ("true", "for readings at uneven times, which are resampled to the minutes"),
    },
    "meter": {"column": ('"NAME"', "names each row's home; then give the rules above no meter")},
}
"""An example and a comment for each key that a draft offers, by its table."""
_FIRST = "# Name the columns with times, or give the time of the first row and the interval."
_PATTERN = """\
# pattern: %Y year, %y short year, %m month, %b its name, %d day, %j day of the year, %H hour,
#   %M minute, %S second, %I %p hour with a.m. or p.m., %z offset, and * for any text to ignore.
#   "%d.%m.%Y * %H:%M" reads 31.01.2023 Tue 14:00, and "%m/%d/%y %H:%M - *" the start of a range."""
_LEGEND = """
# role: "import" or "export" at the grid connection, or "net" for import minus export;
#       "load" or "generation" behind the meter; "unused" to skip the column
#       assumed = true marks a role that is a guess; remove it once you have checked the role
# unit: "wh" or "kwh" for energy, "w" or "kw" for mean power
# meter: the home's name; "" or none for the file's. Columns of one meter and role are added up
# Add values = "total" for a cumulative register, and negate = true for reversed signs.
# Add where = { "NAME" = "TEXT" } for a rule that holds only in rows with that text in a column.
# Add file = "*pv*" for a rule that holds only in such files; give one home's files one meter.
# The first matching rule applies. A * matches any text, which meter = "*" takes as the home.
columns = ["""


def dump_draft(draft: Draft) -> str:
    """Return the TOML text of a draft."""
    profile, table, others = draft
    tables = {name: owner for owner in reversed((table, *others)) for name in owner.header}
    content = msgspec.json.decode(msgspec.json.encode(replace(profile, columns=())))
    del content["columns"]
    content.pop("recognise", None)
    sections = {key: content.pop(key, {}) for key in ("time", "meter", "quality")}
    lines = [
        f'# Draft of the format of {shown(table.name)}. Replace each "?", and check the rest.',
        "# To use a key that is a comment, remove the # before it. The file begins with:",
        *(f"#   {number}: {_abridge(row, 8)}" for number, row in table.head[:ROWS_SHOWN]),
        "",
        *_dump_keys(content, _KEYS[""]),
        _LEGEND,
    ]
    for rule, names in _group_rules(profile.columns):
        fields = msgspec.json.decode(msgspec.json.encode(rule))
        own = (t for t in (table, *others) if rule.file and matches(rule.file, t.path.name))
        owners = dict.fromkeys(names, owner) if (owner := next(own, None)) else tables
        lines += [f"  # {_describe_column(owners, names)}", f"  {_dump_value(fields)},"]
    if not profile.columns:
        lines.append('  { name = "NAME", role = "?", unit = "?" },')
    # Detection makes no rule for a column of words, or for an empty one.
    named = {*profile.time.columns, *(rule.name for rule in profile.columns)}
    patterns = [name for name in named if "*" in name]
    rest = [n for n in tables if n not in named and not any(matches(p, n) for p in patterns)]
    lines += [f"  # {_describe_column(tables, [name])}" for name in rest[: 5 * ALIKE_MAX]]
    lines.append("]")
    for name, section in sections.items():
        if section or name in _KEYS:
            lines.append(f"\n[{name}]")
        offered = dict(_KEYS.get(name, {}))
        if name == "time":
            # Counting the rows would override their own times.
            del offered["first" if profile.time.columns else "pattern"]
            lines.append(_PATTERN if profile.time.columns else _FIRST)
            lines += [f"# {_describe_column(tables, [column])}" for column in profile.time.columns]
        lines += _dump_keys(section, offered)
    return "\n".join([*lines, ""])


def _dump_keys(values: Mapping[str, Any], offered: Mapping[str, tuple[str, str]]) -> Iterator[str]:
    for key in {**values, **offered}:
        example, comment = offered.get(key, ("", ""))
        line = f"{key} = {_dump_value(values[key])}" if key in values else f"# {key} = {example}"
        yield f"{line}  # {comment}" if comment else line


def _dump_value(value: object) -> str:
    if isinstance(value, dict):
        keys = (key if re.fullmatch("[a-z]+", key) else _dump_value(key) for key in value)
        pairs = zip(keys, map(_dump_value, value.values()), strict=True)
        return f"{{ {', '.join(map(' = '.join, pairs))} }}"
    if isinstance(value, list):
        return f"[{', '.join(map(_dump_value, value))}]"
    if not isinstance(value, str):
        return str(value).lower()
    text = value.replace("\\", "\\\\").replace('"', '\\"')
    return '"{}"'.format("".join(c if c.isprintable() else f"\\U{ord(c):08x}" for c in text))


def _abridge(texts: Sequence[str], count: int) -> str:
    more = f" and {len(texts) - count} more" if texts[count:] else ""
    return ", ".join(map(shown, texts[:count])) + more


def _describe_column(tables: Mapping[str, Table], names: Sequence[str]) -> str:
    """Name some columns, with distinct values of the first; a pattern names its matches."""
    if names[0] not in tables:
        names = [name for name in tables if matches(names[0], name)]
    if not names:
        return "not in this file"
    cells = sample_cells(tables[names[0]], names[0])
    samples = list(dict.fromkeys(cells))
    # A long table that is sorted by channel shows only the first one in its first rows.
    may_name_channels = 2 * len(samples) <= len(cells) and not _MEASUREMENT.search(str(samples))
    if (
        may_name_channels
        and 1 < len(kinds := _list_texts(tables[names[0]], names[0])) <= KINDS_SHOWN
    ):
        listed = "".join(f"\n  #   {_dump_value(kind[:300])}" for kind in kinds)
        return f"{_abridge(names, 3)} has these values:{listed}"
    return f"{_abridge(names, 3)}: {_abridge(samples[:4], 4) or 'empty at first'}"


def _list_texts(table: Table, column: str) -> list[str]:
    """Return the different texts of a whole column; none if the file cannot be read."""
    try:
        frame, _ = table.compact_rows([column], ProblemLog(table.name))
    except InputError:
        return []
    return [text for text in frame["0"].unique(maintain_order=True).head(2 * KINDS_SHOWN) if text]


def _group_rules(rules: Sequence[ColumnRule]) -> list[tuple[ColumnRule, list[str]]]:
    """Replace many rules that differ only in their meter by a pattern; add each rule's columns."""
    groups: dict[bytes, list[ColumnRule]] = defaultdict(list)
    for rule in rules:
        groups[msgspec.json.encode(_generalise(rule))].append(rule)
    patterns: list[tuple[ColumnRule, list[str]]] = []
    for group in sorted(groups.values(), key=lambda group: -len(_generalise(group[0]).name)):
        general = _generalise(group[0])
        # A column that an earlier pattern would capture keeps its own rule, which comes first.
        names = [r.name for r in group if not any(matches(p.name, r.name) for p, _ in patterns)]
        if len(names) > ALIKE_MAX and not any(rule.where for rule in rules):
            patterns.append((general, names))
    grouped = {name for _, names in patterns for name in names}
    return [*((rule, [rule.name]) for rule in rules if rule.name not in grouped), *patterns]


def _generalise(rule: ColumnRule) -> ColumnRule:
    if rule.meter in {"", OPEN}:
        return replace(rule, name=re.sub(r"\d+", "*", rule.name))
    # The meter of "home_1" is "home 1", which has the same id.
    pattern = re.sub("[ _]".join(map(re.escape, rule.meter.split(" "))), "*", rule.name, count=1)
    return replace(rule, name=pattern, meter="*")
