"""Conversion between the column mapping form and a format profile."""

import dataclasses
from contextlib import suppress
from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.apps.web.office.readings.options import FORMAT_OPTIONS, list_options
from gridpact.community.readings.meter_files import PointFinder
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message
from gridpact.energy.metering.catalogue import matches, recognise
from gridpact.energy.metering.detection.grouping import list_name_patterns
from gridpact.energy.metering.detection.proposal import SENDER, propose
from gridpact.energy.metering.detection.units import contradicts_stated_unit
from gridpact.energy.metering.file_format import unit_in
from gridpact.energy.metering.profile import (
    ColumnRule,
    FormatProfile,
    MeterSource,
    Role,
    Signature,
    TimeFormat,
)
from gridpact.energy.metering.rows import load_rows
from gridpact.energy.metering.settings import apply_settings
from gridpact.energy.metering.types import AmbiguousFormatError
from gridpact.energy.tables.problems import ProblemLog

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.apps.web.framework.forms import Form
    from gridpact.community.member_types import Member
    from gridpact.energy.metering.types import ReadOptions
    from gridpact.energy.tables.table import Table

BY_ROW = "*"
"""Form value that says that the meter of a column is named in each row."""
ROW_METERS_MAX = 2000
DIRECTIONS = {
    "": Message("As in the member's data"),
    "import": Message("Consumption"),
    "export": Message("Feed-in"),
    "-export": Message("Feed-in, as negative numbers"),
    "net": Message("Both, feed-in is negative"),
    "-net": Message("Both, consumption is negative"),
    "load": Message("Household load behind the meter"),
    "generation": Message("Generation behind the meter"),
}
"""Labels by role; a minus sign negates the values."""


class ColumnMapper:
    """Prefills and parses the form that maps a meter file's columns to times and meters.

    Column N has the fields `meter-N` and `direction-N`. If a column names each row's meter, the
    Nth unknown name in it has the field `name-N`.

    Args:
        choices: the index of the user's answer to each of the detection's questions.
    """

    def __init__(
        self, table: Table, members: Sequence[Member], options: ReadOptions, choices: Sequence[str]
    ) -> None:
        self.table = table
        self.meters = {
            holding.point: (member.name, holding)
            for member in members
            for holding in member.holdings
        }
        self._finder = PointFinder(members)
        self._base = FormatProfile(SENDER, TimeFormat((table.header[0],)), ())
        """The detected profile. It supplies what the form does not ask, such as quality codes."""
        options = self._finder.add_to(options)
        with suppress(InputError):
            known = recognise(table, options)
            self._base = known[0] if known else _propose(table, options, choices)

    @property
    def has_simple_rows(self) -> bool:
        """Whether each row has one time and one kind of values, as the form assumes."""
        filters = {name for rule in self._base.columns for name in rule.where}
        return self._base.time.kind != "across" and filters <= {self._base.meter.column}

    def propose_values(self) -> dict[str, str]:
        """Return the form's initial values. Fields that detection could not decide stay empty."""
        base = self._base
        times = [*map(self._find_column, base.time.columns), ""]
        used = [rule for rule in base.columns if rule.role is not Role.UNUSED]
        units = {rule.unit or "" for rule in used}
        values = {
            "time": times[0],
            "clock": times[1],
            "meter_column": self._find_column(base.meter.column),
            "time_zone": base.time.zone,
            "unit": units.pop() if len(units) == 1 else "",
            "values": used[0].values if used else "interval",
            "label": base.time.label,
            "dates": base.time.dates or "",
            "decimal": base.decimal or "",
        }
        for index, name in enumerate(self.table.header):
            rule = self._find_rule(name)
            if name in times or (rule and rule.role is Role.UNUSED):
                continue
            point = self._identify(rule.name_meter(name) if rule else "") or self._identify(name)
            values[f"meter-{index}"] = BY_ROW if rule and values["meter_column"] else point
            if rule and not rule.assumed:
                values[f"direction-{index}"] = f"{'-' if rule.negate else ''}{rule.role}"
        return values

    def list_unknown_names(self, form: Form) -> list[str]:
        """Return the names in the chosen meter column that are no member's metering point."""
        column = form.values.get("meter_column", "")
        if column not in self.table.header:
            return []
        problems = ProblemLog(self.table.name, self.table.row_term)
        time = form.values.get("time", "")
        rows = load_rows(
            self.table, [column], time if time in self.table.header else column, problems
        )
        names = dict.fromkeys(filter(None, rows.text(column).texts))
        if len(names) > ROW_METERS_MAX:
            form.reject("meter_column", Message("This column has too many different values."))
            return []
        return sorted(name for name in names if not self._finder.identify_column(name))

    def read_profile(self, form: Form) -> FormatProfile:
        """Return the profile that a submitted form describes, and record the form's errors."""
        header = self.table.header
        optional = [form.read_choice(name, ["", *header]) for name in ("clock", "meter_column")]
        times = tuple(filter(None, (form.read_choice("time", header), optional[0])))
        meter_column = optional[1]
        if len({*times, meter_column}) <= len(times):
            form.reject("time", Message("Choose different columns for times and meters."))
        settings = {
            name: form.read_choice(name, list_options()[name][1])
            for name in ("time_zone", *FORMAT_OPTIONS)
            if form.values.get(name)
        }
        rules = tuple(self._read_rules(form, {*times, meter_column}))
        used = [rule for rule in rules if rule.role is not Role.UNUSED]
        if not used:
            form.problems.append(Message("Choose a meter for at least one column."))
        has_units = all(unit_in([rule.name]) or unit_in(self.table.preamble) for rule in used)
        if "unit" not in settings and not has_units:
            form.reject("unit", Message("The file does not state its unit. Choose one."))
        if not form.is_valid:
            return self._base
        is_detected = times == tuple(map(self._find_column, self._base.time.columns))
        time = self._base.time if is_detected else TimeFormat(times)
        profile = replace(
            self._base,
            sender=SENDER,
            time=replace(time, columns=times, zone="", dates=None),
            columns=rules,
            meter=MeterSource(meter_column),
            decimal=None,
        )
        profile = apply_settings(profile, settings)
        return replace(profile, recognise=self._build_signature(profile, used))

    def _read_rules(self, form: Form, reserved: set[str]) -> Iterator[ColumnRule]:
        by_name = [
            (name, self._read_point(form, f"name-{index}"))
            for index, name in enumerate(self.list_unknown_names(form))
        ]
        meter_column = form.values.get("meter_column", "")
        for index, name in enumerate(self.table.header):
            if name in reserved:
                continue
            field, direction = f"meter-{index}", f"direction-{index}"
            is_by_row = form.values.get(field) == BY_ROW
            point = "" if is_by_row else self._read_point(form, field)
            if not (point or is_by_row):
                yield ColumnRule(name, Role.UNUSED)
                continue
            if is_by_row != bool(meter_column):
                message = Message(
                    "Choose “As named in each row” if, and only if, a column names the meter."
                )
                form.reject(field, message)
            text = form.values.get(direction, "")
            if text not in DIRECTIONS:
                form.reject(direction, Message("Choose one of the options."))
                continue
            if point:
                self._check_direction(form, direction, point)
            detected = self._find_rule(name)
            rule = ColumnRule(
                name,
                Role(text.removeprefix("-") or "import"),
                meter=point,
                quality=detected.quality if detected else "",
                negate=text.startswith("-"),
                assumed=not text,
            )
            for row_name, row_point in by_name:
                role = rule.role if row_point else Role.UNUSED
                yield replace(rule, role=role, where={meter_column: row_name}, meter=row_point)
            yield rule

    def _read_point(self, form: Form, field: str) -> str:
        text = form.values.get(field, "").strip()
        point = text if text in self.meters else self._identify(text)
        if text and not point:
            form.reject(field, Message("No member has this metering point."))
        return point

    def _check_direction(self, form: Form, field: str, point: str) -> None:
        holding, direction = self.meters[point][1], form.values.get(field, "").removeprefix("-")
        if not direction and holding.takes and holding.gives:
            form.reject(field, Message("This meter has both directions. Choose one."))
        elif direction == "import" and not holding.takes:
            form.reject(field, Message("This meter is registered for feed-in only."))
        elif direction == "export" and not holding.gives:
            form.reject(field, Message("This meter is registered for consumption only."))

    def _build_signature(self, profile: FormatProfile, used: Sequence[ColumnRule]) -> Signature:
        # Each member's file may have the same header, so one member's columns hold for one name.
        owners = {self.meters[rule.meter][0] for rule in used if rule.meter}
        is_personal = len(owners) == 1 and not profile.meter.column
        files = list_name_patterns(self.table.path) if is_personal else ()
        # A profile without columns in its signature is not remembered, and the sender's next file
        # may state the right unit.
        if contradicts_stated_unit(self.table, profile):
            return Signature(files=files)
        columns = dict.fromkeys([*profile.time.columns, *(rule.name for rule in used)])
        return Signature(tuple(columns), self._base.recognise.above, files)

    def _identify(self, text: str) -> str:
        """Return the only metering point that a text names, or ""."""
        points = self._finder.identify_column(text) if text else ""
        return points if points in self.meters else ""

    def _find_column(self, pattern: str) -> str:
        return next((name for name in self.table.header if pattern and matches(pattern, name)), "")

    def _find_rule(self, name: str) -> ColumnRule | None:
        rules = (rule for rule in self._base.columns if not rule.where)
        return next((rule for rule in rules if matches(rule.name, name)), None)


def _propose(table: Table, options: ReadOptions, choices: Sequence[str]) -> FormatProfile:
    """Detect a meter file's format; only its time columns if `choices` leave it ambiguous."""
    try:
        return propose(table, options)
    except AmbiguousFormatError as error:
        answers = {str(index): item for index, item in enumerate(error.interpretations)}
    answer = answers.get(choices[0]) if choices else None
    settings = {**options.settings, **(answer or answers["0"]).settings}
    profile = _propose(table, dataclasses.replace(options, settings=settings), choices[1:])
    return profile if answer else FormatProfile(SENDER, TimeFormat(profile.time.columns), ())
