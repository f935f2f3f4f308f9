"""Visitors see only sums over at least five members, and cannot subtract their way to fewer."""

from datetime import date, datetime

import numpy as np
import pytest
from tests.support.community_folder import new_office, take
from tests.unit.apps.web.history.conftest import ZONE

from gridpact.apps.web.data.forecast import forecast
from gridpact.community.views.energy.day_table import DayTable, list_slots
from gridpact.community.views.energy.public_sums import sum_public_rows

POINTS = [f"AT{number:031}" for number in range(10)]
DAY = date(2026, 6, 1)


def consumer(import_wh=10, bought_wh=4):
    return (import_wh, 0, bought_wh, 0, 0, 3 * bought_wh, 0, 3)


def producer(export_wh=4, sold_wh=4):
    return (0, export_wh, 0, sold_wh, 7, 0, 2 * sold_wh, 0)


@pytest.mark.parametrize(
    ("consumers", "producers", "expected_wh"),
    [
        ([consumer()] * 5, [producer()] * 5, (50, 20, 20)),
        # Only one plant is running, and the shared energy would be its output.
        ([consumer()] * 5, [producer(20, 20), *[producer(0, 0)] * 4], (50, 0, 0)),
        ([*[consumer(10, 5)] * 4, consumer(0, 0)], [producer()] * 5, (0, 20, 0)),
        # Consumption minus shared energy would be one household's purchase from the grid.
        ([*[consumer(4, 4)] * 4, consumer(90, 4)], [producer()] * 5, (106, 20, 0)),
        ([consumer()] * 5, [*[producer()] * 4, producer(90, 4)], (50, 106, 0)),
        # With fixed shares, all shared energy can go to one household.
        ([*[consumer(10, 0)] * 4, consumer(30, 20)], [producer()] * 5, (70, 20, 0)),
    ],
)
def test_a_slot_hides_each_sum_over_few_members(consumers, producers, expected_wh):
    members = {str(n): np.array([own, own]).T for n, own in enumerate([*consumers, *producers])}
    table = DayTable([(0, 1), (1, 2)], members, revised={1})
    first, revised = list_slots(table.times, sum_public_rows(table))
    import_wh, export_wh, wh = expected_wh
    assert first[2:] == (import_wh, export_wh, wh, wh, 0, 3 * wh, 2 * wh, *[0] * 5)
    assert not any(revised[2:])


def found(parent, owners="ABCDEFGHIJ"):
    rows = [
        f"{owner};{point};{'Verbrauch' if index < 5 else 'Erzeugung'}"
        for index, (owner, point) in enumerate(zip(owners, POINTS, strict=True))
    ]
    return new_office(parent, "\n".join(["Name;Zählpunkt;Richtung", *rows]))


def import_days(office, days, first_kwh=2):
    """Five consumers take 2 kWh an hour. Five plants give 1 kWh at noon, and one all day."""
    rows = [
        f"{day} {hour:02}:00;{first_kwh};2;2;2;2;1" + f";{int(hour == 12)}" * 4
        for day in days
        for hour in range(24)
    ]
    path = office.folder.parent / "day.csv"
    path.write_text("\n".join([";".join(["Zeit", *(f"{p} kWh" for p in POINTS)]), *rows]))
    assert take(office, path)


def test_only_a_demo_shows_hidden_slots_and_corrected_days(tmp_path, open_folder):
    office = found(tmp_path)
    import_days(office, [DAY])
    history, demo = (open_folder(office.folder, is_demo=flag).history for flag in (False, True))
    assert [slot.bought_wh for slot in history.read_public_slots(DAY) if slot.export_wh] == [5000]
    assert sum(slot.bought_wh for slot in demo.read_public_slots(DAY)) == 28_000
    import_days(office, [DAY], first_kwh=3)
    assert history.read_public_slots(DAY) == []
    assert demo.read_public_slots(DAY)[0].import_wh == 11_000


@pytest.mark.parametrize(("owners", "first_kwh"), [("ABCDEFGHIJ", 0), ("ABCDEFGHII", 2)])
def test_idle_members_and_second_meters_do_not_count(tmp_path, open_folder, owners, first_kwh):
    office = found(tmp_path, owners)
    import_days(office, [DAY], first_kwh)
    slots = open_folder(office.folder).history.read_public_slots(DAY)
    assert slots
    assert not any(slot.bought_wh or slot.paid_nano for slot in slots)


def test_the_public_forecast_knows_nothing_of_the_single_plant(tmp_path, open_folder):
    office = found(tmp_path)
    import_days(office, [DAY.replace(day=number) for number in (1, 2, 3)])
    folder, now = open_folder(office.folder), datetime(2026, 6, 4, tzinfo=ZONE)
    public, own = (forecast(folder, now, member).hours for member in ("", "m1"))
    assert [(public[n].surplus_wh, public[n].share_permille) for n in (11, 12)] == [
        (-10_000, 0),
        (-5000, 500),
    ]
    assert [own[n].share_permille for n in (11, 12)] == [100, 500]
    # Only the producer itself learns how much of its export the neighbours take.
    producer = forecast(folder, now, "m6").hours
    assert [hours[11].export_micro_per_kwh for hours in (public, producer)] == [80_000, 100_000]
    for hour, other in zip(producer, public, strict=True):
        assert hour._replace(export_micro_per_kwh=other.export_micro_per_kwh) == other
