"""The village's grid operator, whose files the office and the witness import separately."""

import csv
import math
from datetime import date, datetime, timedelta
from functools import partial
from typing import TYPE_CHECKING

from gridpact.community.actions.readings.imports.importer import import_of
from gridpact.community.actions.readings.imports.records import keep_findings
from gridpact.community.folder_lock import lock_folder
from gridpact.community.members.directory import read_people
from gridpact.community.office import INTERVAL_S, KEY, Office
from gridpact.community.trading.validators import locate_local_validators
from gridpact.community.witness.files import import_files
from gridpact.energy.tables.calendar import midnight_s
from gridpact.lab.demo_village.device_log import read_meter_wh
from gridpact.lab.demo_village.presets import read_preset
from gridpact.lab.demo_village.village import (
    TRADING_DAY,
    WITNESS,
    ZONE,
    match_households,
)
from gridpact.node.signer.keyfile import unlock
from gridpact.operations.duty import Job, Wake

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence
    from pathlib import Path

    from gridpact.operations.duty import Context, Request, Step

_FORM = {"unit": "wh"}


def write_file(
    folder: Path, days: Sequence[date], silent: Collection[tuple[str, date]] = ()
) -> Path:
    """Write the readings of consecutive days, with a column for each metering point.

    Args:
        folder: the office's folder, beside which the file is kept.
        silent: the metering points that have no values on a day.
    """
    start_s, end_s = midnight_s(days[0], ZONE), midnight_s(days[-1] + timedelta(days=1), ZONE)
    starts = [datetime.fromtimestamp(s, ZONE) for s in range(start_s, end_s, INTERVAL_S)]
    people = read_people(folder)
    # Guests can admit members. These measure nothing, but a missing point would stop the billing.
    holdings = (holding for person in people for holding in person.member.holdings)
    columns: dict[str, Sequence[int | str]] = {item.point: [0] * len(starts) for item in holdings}
    for _, household in match_households(people):
        import_wh, export_wh = read_meter_wh(folder, household, start_s, end_s)
        columns[household.import_point] = import_wh
        if household.export_point in columns:
            columns[household.export_point] = export_wh
    for point, day in silent:
        values = zip(starts, columns[point], strict=True)
        columns[point] = ["" if start.date() == day else wh for start, wh in values]
    path = locate_file(folder, days[0])
    path.parent.mkdir(exist_ok=True)
    with path.open("w", encoding="utf-8", newline="") as file:
        writer = csv.writer(file)
        writer.writerow(("start", *columns))
        writer.writerows(zip(map(datetime.isoformat, starts), *columns.values(), strict=True))
    return path


def write_station_file(folder: Path, day: date) -> Path:
    """Write the invented carbon intensity of the power that reaches the station on a day."""
    lines = ["start,incoming (g CO2/kWh)"]
    for start_s in range(
        midnight_s(day, ZONE), midnight_s(day + timedelta(days=1), ZONE), INTERVAL_S
    ):
        start = datetime.fromtimestamp(start_s, ZONE)
        hour = start.hour + start.minute / 60
        sun = max(0, math.sin(math.pi * (hour - 5.5) / 15)) ** 2
        evening_peak = math.exp(-(((hour - 20) / 2) ** 2))
        wind = math.sin(start_s / 21_000)  # A period of 37 hours makes the days differ.
        lines.append(f"{start.isoformat()},{450 - 240 * sun + 70 * evening_peak - 30 * wind:.0f}")
    path = locate_file(folder, day).with_name("station-sonnfeld.csv")
    path.write_text("\n".join(lines) + "\n", encoding="utf-8")
    return path


def locate_file(folder: Path, first_day: date) -> Path:
    """Return the path of the file that begins with a day."""
    return folder.with_name(f"{folder.name}-grid-operator") / f"readings-{first_day}.csv"


def import_at_office(folder: Path, *paths: Path) -> None:
    """Import files as `gridpact community import` does."""
    with lock_folder(folder):
        office = Office.open(folder)
        plan = import_of(office, paths, _FORM, estimates=False)
        office.write(plan.tasks, unlock(folder / KEY))
        keep_findings(office, plan)


def import_at_witness(folder: Path, path: Path) -> None:
    """Import a file in the witness's folder, if the village has one. Its node does the rest."""
    if (home := locate_local_validators(folder) / WITNESS).is_dir():
        import_files(home, [path], _FORM)


def deliver_days(folder: Path, days: Sequence[date]) -> None:
    """Send the file of some consecutive days to the witness and to the office."""
    path = write_file(folder, days)
    import_at_witness(folder, path)
    paths = [path]
    if read_preset(folder).has_station_file:
        # The operator publishes the coming day, so that the live map has its values.
        paths.append(write_station_file(folder, days[-1] + timedelta(days=1)))
    import_at_office(folder, *paths)


class DailyDelivery:
    """The duty that sends each day's file at the following midnight, while the demo runs."""

    def __init__(self, folder: Path) -> None:
        self._folder, self._next_day = folder, TRADING_DAY

    def __call__(self, context: Context) -> Iterator[Step]:
        """Yield the delivery of the next day once it is over."""
        today = datetime.fromtimestamp(context.now_s, ZONE).date()
        yield Wake(midnight_s(today + timedelta(days=1), ZONE))
        if (day := self._next_day) < today:
            yield Job(f"deliver the readings of {day}", partial(self._deliver, day))

    def _deliver(self, day: date) -> list[Request]:
        deliver_days(self._folder, [day])
        self._next_day = day + timedelta(days=1)
        return []
