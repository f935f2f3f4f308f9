"""A generated scenario file for meter files. It uses energy sharing, so every day is billed."""

import json
import os
from dataclasses import dataclass
from datetime import date, timedelta
from pathlib import Path
from typing import TYPE_CHECKING

from gridpact.core.model import SUN
from gridpact.energy.metering.detection.vocabulary import id_of
from gridpact.simulation.scenario.loader import VERSION

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.energy.metering.types import MeterSeries

TARIFF = ("retail = 0.32", "feed_in = 0.08", "network_fee = 0.05")
"""Placeholder prices in EUR per kWh, because meter files contain none."""
HISTORY_DAYS = 7
"""Days of history that an auction's forecasts need before the first day."""
QUARTER_HOUR_S = 900


@dataclass(frozen=True, slots=True)
class Participant:
    """A [[participant]] table of the scenario."""

    id: str
    name: str
    series: Mapping[str, MeterSeries]
    """Meter series by the participant key that selects it: `load`, `pv`, `import` or `export`."""
    is_solar: bool
    """Whether the export occurs only by day."""
    first_day: date | None
    """First day of the member's readings, if they begin after the scenario's first day."""
    last_day: date | None
    """Last day of the member's readings, if they end before the scenario's last day."""

    def to_toml(self) -> list[str]:
        """Return the TOML lines of this [[participant]] table."""
        lines = [f"\n[[participant]]\nid = {_quote(self.id)}"]
        if self.name.replace(" ", "-") != self.id == id_of(self.name):
            lines.append(f"label = {_quote(self.name)}")
        lines += [f"{key} = {_quote(f'{s.meter}/{s.role}')}" for key, s in self.series.items()]
        export = self.series.get("export")
        if export and export.energy_wh.any() and "pv" not in self.series:
            lines.append(
                f'technology = "{SUN}"  # it feeds in only by day; correct this if it is wrong'
                if self.is_solar
                else '# technology = "wind-onshore"  # certificates need the type of the plant'
            )
        days = {"from": self.first_day, "to": self.last_day}
        return lines + [f"{key} = {day}" for key, day in days.items() if day]


@dataclass(frozen=True, slots=True)
class Draft:
    """The content of a scenario file that is being generated."""

    files: Sequence[Path]
    participants: Sequence[Participant]
    settings: Mapping[str, str | int | list[str]]
    """The keys of [profiles] other than `file`."""
    time_zone: str
    days: Sequence[date]
    slot_length_s: int

    def to_toml(self, folder: Path | None) -> str:
        """Return the file's text, with paths relative to a folder, or absolute ones."""
        lines = [
            f"version = {VERSION}",
            f"name = {_quote(id_of(folder.resolve().name) if folder else 'trial')}",
            'currency = "EUR"',
            f"time_zone = {_quote(self.time_zone)}",
            f"first_day = {self.days[0]}",
            f"days = {len(self.days)}",
        ]
        if self.slot_length_s != QUARTER_HOUR_S:
            lines.append(f"slot_length_s = {self.slot_length_s}")
        lines += [
            '\n[market]\nmechanism = "sharing"  # the export is shared among all who import',
            *self._explain_auction(),
            "\n[tariff]  # in EUR per kWh, not in cents; enter your own",
            *TARIFF,
            f"\n[profiles]\nfile = {_quote(self._list_paths(folder))}",
            *(f"{key} = {_quote(value)}" for key, value in self.settings.items()),
            *(line for participant in self.participants for line in participant.to_toml()),
        ]
        return "\n".join([*lines, ""])

    def _explain_auction(self) -> list[str]:
        """Return comments that explain how to switch to an auction."""
        days = len(self.days)
        if days < 2:
            return []
        history = HISTORY_DAYS if days > HISTORY_DAYS else 1
        first = self.days[0] + timedelta(days=history)
        change = f"first_day = {first} and days = {days - history} above"
        if history != HISTORY_DAYS:
            change += f", and season_days = {history} in a table [agents]"
        return [
            '# mechanism = "auction" trades on forecasts, which need days before the first one:',
            f"# then write {change}",
        ]

    def _list_paths(self, folder: Path | None) -> str | list[str]:
        """Return the value of `file`: one path, an equivalent glob pattern, or a list."""
        paths = [path.resolve() for path in self.files]
        texts = [
            Path(os.path.relpath(path, folder.resolve()) if folder else path).as_posix()
            for path in paths
        ]
        if len(texts) == 1:
            return texts[0]
        if set(paths) == set(paths[0].parent.glob(f"*{paths[0].suffix}")):
            return (Path(texts[0]).parent / f"*{paths[0].suffix}").as_posix()
        return texts


def _quote(value: str | int | list[str]) -> str:
    return json.dumps(value, ensure_ascii=False)
