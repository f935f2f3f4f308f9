"""A generated scenario file for meter files. It uses energy sharing, so every day is billed."""

from __future__ import annotations

import json
import os
from dataclasses import dataclass
from datetime import date, timedelta
from pathlib import Path
from typing import TYPE_CHECKING

from gridpact.core.model import SUN
from gridpact.energy.metering.member_detection import id_of, is_sun
from gridpact.energy.tables.calendar import parse_zone

if TYPE_CHECKING:
    from collections.abc import Container, Mapping, Sequence

    from gridpact.energy.metering.file_detection import FoundFile
    from gridpact.energy.metering.member_detection import Found, Members

KEYS = ("load", "pv", "import", "export")
TARIFF = ("retail = 0.32", "feed_in = 0.08", "network_fee = 0.05")
"""Placeholder prices in EUR per kWh, because meter files contain none."""
HISTORY_DAYS = 7
"""Days of history that an auction's forecasts need before the first day."""


@dataclass(frozen=True, slots=True)
class Draft:
    """The content of a scenario file that is being generated."""

    files: Sequence[FoundFile]
    members: Members
    form: Mapping[str, str]
    """Keys of [profiles] that were detected or given by the user."""
    time_zone: str
    first: date
    days: int
    stays: Mapping[str, tuple[date | None, date | None]]
    """First and last day of members whose readings begin later or end earlier than others."""
    idle: Container[str] = ()
    """Members without any feed-in."""

    def toml(self, folder: Path | None) -> str:
        """Write the file, with paths relative to a folder, or absolute ones."""
        interval_s = max(file.interval_s for file in self.files)
        slot_s = max(900, interval_s)
        lines = [
            "version = 1",
            f"name = {_quote(id_of(folder.resolve().name) if folder else 'trial')}",
            'currency = "EUR"',
            f"time_zone = {_quote(self.time_zone)}",
            f"first_day = {self.first}",
            f"days = {self.days}",
            *([f"slot_length_s = {slot_s}"] if slot_s != 900 else []),
            '\n[market]\nmechanism = "sharing"  # what some feed in is shared by all who take',
            *self._auction(),
            "\n[tariff]  # per kWh, in EUR and not in cents; put in yours",
            *TARIFF,
            f"\n[profiles]\nfile = {self._paths(folder)}",
        ]
        form = {**self.form, **self._long()}
        if slot_s % interval_s:
            form["split"] = "even"
        lines += [f"{key} = {_quote(value)}" for key, value in form.items()]
        for home, keys in self.members.items():
            lines.append(f"\n[[participant]]\nid = {_quote(home)}")
            label = next(iter(keys.values()))[0].home
            if label and label.replace(" ", "-") != home == id_of(label):
                lines.append(f"label = {_quote(label)}")
            for key in sorted(keys, key=KEYS.index):
                names = [series.name for series in keys[key]]
                value = names[0] if len(names) == 1 else names
                lines.append(f"{key} = {json.dumps(value, ensure_ascii=False)}")
            if home not in self.idle:
                lines += self._technology(keys)
            days = zip(("from", "to"), self.stays.get(home, ()), strict=False)
            lines += [f"{key} = {day}" for key, day in days if day]
        return "\n".join([*lines, ""])

    def _technology(self, keys: Mapping[str, Sequence[Found]]) -> list[str]:
        """Return the `technology` line for a member of which only the export is known."""
        if "export" not in keys or "pv" in keys:
            return []
        zone = parse_zone(self.time_zone)
        if all(is_sun(series.curve, zone) for series in keys["export"]):
            return [f'technology = "{SUN}"  # as it feeds in by day alone; correct it if wrong']
        return ['# technology = "wind-onshore"  # certificates need to know what generates there']

    def _auction(self) -> list[str]:
        """Return comments that explain how to switch to an auction."""
        if self.days < 2:
            return []
        history = HISTORY_DAYS if self.days > HISTORY_DAYS else 1
        first = self.first + timedelta(days=history)
        change = f"first_day = {first} and days = {self.days - history} above"
        if history != HISTORY_DAYS:
            change += f", and season_days = {history} in a table [agents]"
        return [
            '# mechanism = "auction" trades on forecasts, which need days before the first one:',
            f"# then write {change}",
        ]

    def _long(self) -> dict[str, str]:
        """Return the keys that name the columns of a long-format file."""
        first = self.files[0]
        if not first.meter_column:
            return {}
        keys = ("value_column",) if len(first.values) == 1 else ("import_column", "export_column")
        columns = dict(zip(keys, first.values, strict=True))
        return {"format": "long", "meter_column": first.meter_column, **columns}

    def _paths(self, folder: Path | None) -> str:
        """Return the value of `file`: one path, an equivalent glob pattern, or a list."""
        paths = [file.table.path.resolve() for file in self.files]
        texts = [
            str(path)
            if folder is None
            else Path(os.path.relpath(path, folder.resolve())).as_posix()
            for path in paths
        ]
        if len(texts) == 1:
            return _quote(texts[0])
        if set(paths) == set(paths[0].parent.glob(f"*{paths[0].suffix}")):
            return _quote((Path(texts[0]).parent / f"*{paths[0].suffix}").as_posix())
        return json.dumps(texts, ensure_ascii=False)


def _quote(text: str) -> str:
    return json.dumps(text, ensure_ascii=False)
