"""The user's `--set` options for meter files, as a data policy and as changes to a profile."""

import re
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from gridpact.core.errors import InputError, Problem, closest, shown
from gridpact.core.model import DataPolicy, Repeats
from gridpact.core.text.translation import Message
from gridpact.core.units import QUANTITY_MAX
from gridpact.energy.metering.catalogue import matches
from gridpact.energy.metering.detection.vocabulary import UNIT_NAMES
from gridpact.energy.metering.profile import ColumnRule, Role
from gridpact.energy.tables.calendar import parse_zone

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from gridpact.core.model import ProfileSource
    from gridpact.energy.metering.profile import FormatProfile

DELIMITERS = {",": ",", ";": ";", "|": "|", "tab": "\t"}
REPEATS = {"refuse": Repeats.REFUSE, "first": Repeats.FIRST, "last": Repeats.LAST}
POLICY_KEYS = ("split", "gaps", "duplicates", "absurd", "highest_w")
"""Settings for faulty data. All others describe the format."""
_QUALITIES = ("measured", "substitute", "provisional", "missing")
_CHOICES = {
    "source": ("csv", "parquet"),
    "format": ("wide", "long", "uci", "ausgrid"),
    "dates": ("day_first", "month_first"),
    "unit": tuple(UNIT_NAMES),
    "values": ("interval", "total"),
    "label": ("start", "end"),
    "households": ("one", "several"),
    "fixed_day": ("true", "drop"),
    "stated_zone": ("use", "ignore", "local"),
    "delimiter": tuple(DELIMITERS),
    "decimal": (".", ","),
    "split": ("refuse", "even"),
    "gaps": ("refuse", "substitute", "leave"),
    "duplicates": tuple(REPEATS),
    "absurd": ("refuse", "substitute"),
    "columns.": tuple(role.value for role in Role),
    "quality.": _QUALITIES,
}
_COLUMN_KEYS = ("time", "meter", "value", "import", "export", "quality")
_KEYS = (*_CHOICES, "profile", "time_zone", "highest_w", *(f"{k}_column" for k in _COLUMN_KEYS))


def read_policy(settings: Mapping[str, str]) -> DataPolicy:
    """Check all settings, and return the policy for faulty data that they select.

    Raises:
        InputError: a key is unknown, or a value is not allowed.
    """
    problems = [
        Problem(f"--set {key}", fault)
        for key, value in settings.items()
        for fault in _check_setting(key, value)
    ]
    if problems:
        raise InputError(problems)
    gaps = settings.get("gaps", "leave")
    return DataPolicy(
        substitute_gaps=gaps != "refuse",
        leave_gaps=gaps == "leave",
        substitute_absurd=settings.get("absurd") == "substitute",
        highest_w=int(settings["highest_w"]) if "highest_w" in settings else None,
        repeats=REPEATS[settings.get("duplicates", "refuse")],
        split_evenly=settings.get("split") != "refuse",
    )


def _check_setting(key: str, value: str) -> Iterator[str | Message]:
    name = "".join(key.partition(".")[:2])
    if name not in _KEYS:
        yield f"is not a setting{closest(key, _KEYS) or '; allowed: ' + ', '.join(_KEYS)}"
    elif name in _CHOICES and value not in _CHOICES[name]:
        yield f"{shown(value)} is not allowed; write one of {', '.join(map(repr, _CHOICES[name]))}"
    elif key == "highest_w" and not (
        re.fullmatch("[0-9]{1,10}", value) and int(value) <= QUANTITY_MAX
    ):
        yield f"{shown(value)} is not allowed; write whole watts from 0 to {QUANTITY_MAX}"
    elif key == "time_zone":
        try:
            parse_zone(value)
        except ValueError as error:
            yield error.args[0]


def apply_settings(profile: FormatProfile, settings: Mapping[str, str]) -> FormatProfile:
    """Return a profile in which the user's settings take precedence."""
    time_keys = {"time_zone": "zone", "label": "label", "dates": "dates"}
    time: dict[str, Any] = {name: settings[k] for k, name in time_keys.items() if k in settings}
    if "fixed_day" in settings:
        time["fixed_day"] = "drop" if settings["fixed_day"] == "drop" else True
    if settings.get("stated_zone") in {"use", "local"}:
        time["ignores_utc"] = settings["stated_zone"] == "local"
    rules = list(profile.columns)
    codes = {name: getattr(profile.quality, name) for name in _QUALITIES}
    for key, value in settings.items():
        kind, _, pattern = key.partition(".")
        if kind == "columns":
            rules = _assign_role(rules, pattern, Role(value))
        elif kind == "quality":
            for name, patterns in codes.items():
                others = tuple(other for other in patterns if not matches(pattern, other))
                codes[name] = (pattern, *others) if name == value else others
    values: dict[str, Any] = {key: settings[key] for key in ("unit", "values") if key in settings}
    return replace(
        profile,
        time=replace(profile.time, **time),
        columns=tuple(r if r.role is Role.UNUSED else replace(r, **values) for r in rules),
        quality=replace(profile.quality, **codes),
        decimal=settings.get("decimal", profile.decimal),
    )


def _assign_role(rules: list[ColumnRule], pattern: str, role: Role) -> list[ColumnRule]:
    """Return the column rules with `role` set for those whose column name or row filter matches."""

    def is_named(rule: ColumnRule) -> bool:
        return any(matches(pattern, text) for text in (rule.name, *rule.where.values()))

    if any(map(is_named, rules)):
        return [replace(r, role=role, assumed=False) if is_named(r) else r for r in rules]
    # The new rule comes first, and inherits from the rule that would have applied.
    general = next((rule for rule in rules if matches(rule.name, pattern)), None)
    if general is None:
        return [ColumnRule(pattern, role), *rules]
    meter = general.name_meter(pattern)
    return [replace(general, name=pattern, role=role, meter=meter, assumed=False), *rules]


def list_settings(source: ProfileSource) -> dict[str, str]:
    """Return the settings that correspond to a scenario's [profiles] table, except `gaps`."""
    policy = source.policy
    settings = {
        "time_zone": source.time_zone,
        "unit": source.unit and source.unit.name.lower(),
        "label": source.label and source.label.name.lower(),
        "delimiter": "tab" if source.delimiter == "\t" else source.delimiter,
        "decimal": source.decimal,
        "dates": {None: None, False: "day_first", True: "month_first"}[source.month_first],
        "values": "total" if source.total else None,
        "split": "even" if policy.split_evenly else "refuse",
        "absurd": "substitute" if policy.substitute_absurd else None,
        "duplicates": policy.repeats.name.lower(),
        "highest_w": None if policy.highest_w is None else str(policy.highest_w),
    }
    return {key: value for key, value in settings.items() if value}
