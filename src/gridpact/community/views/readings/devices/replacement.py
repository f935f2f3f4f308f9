"""Differences between imported readings and the devices' readings that a market bills instead."""

from collections import defaultdict
from datetime import date
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from gridpact.community.database.answers import read_left_items
from gridpact.community.findings import Finding, Level
from gridpact.community.office import MARKET, command_line
from gridpact.community.question_types import Question
from gridpact.community.readings.settlement import awaits_files
from gridpact.community.views.readings.devices.comparison import exceeds_tolerance
from gridpact.core.model import Quality, SlotReadings
from gridpact.core.text.translation import DayRange, Energy, Message, join_messages, verbatim
from gridpact.energy.tables.calendar import day_bounds
from gridpact.ledger.days.day_files import read_day_file, sum_points
from gridpact.ledger.days.derived_readings import BILLED
from gridpact.ledger.days.overrides import is_device_overridden
from gridpact.ledger.days.trading import TradedDay, day_prices_key, traded_key
from gridpact.ledger.rules.keys import position_key
from gridpact.ledger.rules.timetable import list_plans
from gridpact.ledger.settlement.readings import registers_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.community.views.readings.devices.readings import Measured

QUESTION, REPLACE, DIFFERS = "device-readings", "replace", "device_readings_differ"
"""The start of the questions' ids, the answer that bills the file, and the finding's code."""


class ReplaceableDay(NamedTuple):
    """A member's day, with its sums over the slots that both the devices and the file measured."""

    day: date
    version: int
    """The version of the imported readings."""
    device_wh: tuple[int, int]
    """Import and export, as in `file_wh`."""
    file_wh: tuple[int, int]

    @property
    def differs(self) -> bool:
        """Whether the difference is larger than that of two accurate meters."""
        return any(map(exceeds_tolerance, self.file_wh, self.device_wh, strict=True))

    @property
    def label(self) -> str:
        """The word by which an answer covers this day, until another file changes it."""
        return f"{self.day}:{self.version}"


class DeviceDifference(NamedTuple):
    """The days of one member and billing period on which the file would change the bill."""

    question: str
    """The id of its question: `device-readings:PERIOD:MEMBER`."""
    person: Person
    days: list[ReplaceableDay]

    def describe(self) -> Message:
        """Return a sentence with the days and both figures."""
        days = self.days
        return Message(
            "{name}, {count} day ({days}): the device measured {device_import} of consumption and "
            "{device_export} of feed-in, and the file has {file_import} and {file_export}.",
            "{name}, {count} days ({days}): the device measured {device_import} of consumption and "
            "{device_export} of feed-in, and the file has {file_import} and {file_export}.",
            name=self.person.member.name,
            count=len(days),
            days=DayRange(days[0].day, days[-1].day),
            device_import=Energy(sum(day.device_wh[0] for day in days)),
            device_export=Energy(sum(day.device_wh[1] for day in days)),
            file_import=Energy(sum(day.file_wh[0] for day in days)),
            file_export=Energy(sum(day.file_wh[1] for day in days)),
        )


def find_differences(
    office: Office, people: Sequence[Person], days: Iterable[date] | None = None
) -> list[DeviceDifference]:
    """Compare some days, or all that have imported readings and can still be corrected."""
    days = office.entries.list_days("energy") if days is None else days
    if not (days := [day for day in days if not awaits_files(office, day)]):
        return []
    unfinished = {plan.day.day for plan in list_plans(office.view, office.market)}
    groups: defaultdict[tuple[str, int], list[ReplaceableDay]] = defaultdict(list)
    for day in days:
        is_final = day.isoformat() not in unfinished
        if is_final and day_prices_key(MARKET, day.isoformat()) not in office.entries:
            continue  # The market has not opened the day, or it has ended.
        for index, person in enumerate(people):
            if compared := _compare_day(office, person.id, day, is_final=is_final):
                groups[office.settings.period(day), index].append(compared)
    return [
        DeviceDifference(f"{QUESTION}:{period}:{people[index].id}", people[index], own_days)
        for (period, index), own_days in sorted(groups.items())
    ]


def _compare_day(
    office: Office, member: str, day: date, *, is_final: bool
) -> ReplaceableDay | None:
    """Return a member's sums of a day, or None if a replacement could change nothing."""
    place = MARKET, member, day.isoformat()
    file = read_day_file(office.view, *place)
    if file is None or file.missing or not file.points or is_device_overridden(office.view, *place):
        return None
    span = range(*day_bounds(day, 1, office.settings.zone)[0])
    starts = span[:: office.market.slot_length_s]
    # The grid operator's substitute values are final, so they replace a measurement too.
    readings = sum_points([replace(point, substitute=[]) for point in file.points], span, starts)
    of_file = {
        start_s: (reading.import_wh, reading.export_wh)
        for start_s, reading in zip(starts, readings, strict=True)
        if reading.quality == Quality.MEASURED
    }
    of_device = _read_billed(office, member, day, () if is_final else starts)
    # Until the day is final, a silent device can still send other values for the remaining slots.
    if all(of_device.get(s, wh if is_final else None) == wh for s, wh in of_file.items()):
        return None
    both = of_file.keys() & of_device.keys()
    device_wh, file_wh = (
        (sum(side[start_s][0] for start_s in both), sum(side[start_s][1] for start_s in both))
        for side in (of_device, of_file)
    )
    return ReplaceableDay(day, file.version, device_wh, file_wh)


def _read_billed(office: Office, member: str, day: date, open_starts: Iterable[int]) -> Measured:
    """Return the measurements of a member's devices that are billed on a day."""
    traded = office.value(traded_key(member, MARKET, day.isoformat()), TradedDay)
    measured = {
        slot.start_s: (slot.import_wh, slot.export_wh)
        for slot in (traded.slots if traded else ())
        if slot.by_device and not slot.estimated
    }
    # A late reading reaches the day's record only when its slot becomes final.
    for start_s in open_starts:
        stored = office.value(position_key(BILLED, member, MARKET, start_s), SlotReadings)
        if stored and all(
            item.sender == item.meter and item.quality == Quality.MEASURED
            for item in stored.readings
        ):
            export_wh, import_wh = registers_of(stored.readings)
            measured[start_s] = import_wh, export_wh
    return measured


def ask_about_differences(
    office: Office, differences: Iterable[DeviceDifference]
) -> Iterator[Question]:
    """Yield a question for each difference with a day beyond the tolerance that is undecided."""
    for item in differences:
        days = [day for day in item.days if day.differs]
        left = set(read_left_items(office.folder, item.question))
        if left.issuperset(day.label for day in days):
            continue
        text = join_messages(
            " ", item._replace(days=days).describe(), Message("The device's readings are billed.")
        )
        command = command_line("answer", office.folder, item.question, REPLACE)
        advice = verbatim(f"To bill the file instead, run `{command}`.")
        message = join_messages(" ", text, advice).in_browser(text)
        yield Question(
            item.question,
            Finding(DIFFERS, Level.CONFIRM, message),
            " ".join(day.label for day in days),
            item.person.id,
            first_day=days[0].day,
        )
