"""Visitors see only sums over at least five members, and cannot subtract their way to fewer."""

import numpy as np
import pytest
from tests.support.community_folder import join as register
from tests.support.community_folder import take, with_sender
from tests.support.site_client import connect

from gridpact.apps.sites.folder import open_site
from gridpact.community.actions.founding import Founding, create_community
from gridpact.community.office import Office
from gridpact.community.settings import example
from gridpact.community.views.energy.day_table import BOUGHT, EXPORT, IMPORT, DayTable
from gridpact.community.views.energy.public_sums import sum_public_rows

POINTS = [f"AT{number:031}" for number in range(10)]


def consumer(taken_wh=10, shared_wh=4):
    return np.array([[taken_wh, 10], [0, 0], [shared_wh, 4], *[[0, 0]] * 5])


def producer(given_wh=4, shared_wh=4):
    return np.array([[0, 0], [given_wh, 4], [0, 0], [shared_wh, 4], *[[0, 0]] * 4])


@pytest.mark.parametrize(
    ("consumers", "producers", "taken_shared_given_wh"),
    [
        ([consumer()] * 5, [producer()] * 5, (50, 20, 20)),
        # Only one plant is running, and the shared energy would be its output.
        ([consumer()] * 5, [producer(20, 20), *[producer(0, 0)] * 4], (50, 0, 0)),
        ([*[consumer(10, 5)] * 4, consumer(0, 0)], [producer()] * 5, (0, 0, 20)),
        # Consumption minus shared energy would be one household's purchase from the grid.
        ([*[consumer(4, 4)] * 4, consumer(90, 4)], [producer()] * 5, (106, 0, 20)),
        ([consumer()] * 5, [*[producer()] * 4, producer(90, 4)], (50, 0, 106)),
        # With fixed shares, all shared energy can go to one household.
        ([*[consumer(10, 0)] * 4, consumer(30, 20)], [producer()] * 5, (70, 0, 20)),
    ],
)
def test_an_interval_hides_each_sum_over_few_members(consumers, producers, taken_shared_given_wh):
    sums = sum_public_rows(DayTable([(0, 1), (1, 2)], dict(enumerate([*consumers, *producers]))))
    first, second = map(tuple, sums[[IMPORT, BOUGHT, EXPORT]].T.tolist())
    assert (first, second) == (taken_shared_given_wh, (50, 20, 20))


def open_community(folder, owners):
    create_community(
        folder / "c", with_sender(example("S", "Europe/Vienna", "en")), Founding(), None
    )
    office = Office.open(folder / "c")
    rows = [
        f"{owner};{point};{'Verbrauch' if index < 5 else 'Erzeugung'}"
        for index, (owner, point) in enumerate(zip(owners, POINTS, strict=True))
    ]
    register(office, "\n".join(["Name;Zählpunkt;Richtung", *rows]))
    return office


def import_day(office, day, first_kwh=2):
    """Five consumers take 2 kWh an hour. Five plants give 1 kWh at noon, and one all day."""
    rows = [
        f"{day} {hour:02}:00;{first_kwh};2;2;2;2;1" + f";{int(hour == 12)}" * 4
        for hour in range(24)
    ]
    path = office.folder.parent / "day.csv"
    path.write_text("\n".join([";".join(["Zeit", *(f"{p} kWh" for p in POINTS)]), *rows]))
    assert take(office, path)


def read_home(office):
    site = open_site(office.folder)
    with connect(site) as client:
        text = client.get("/").text
    site.accounts.close()
    return text.replace("\N{NO-BREAK SPACE}", " ")


def test_totals_omit_hidden_intervals_and_corrected_days(tmp_path):
    office = open_community(tmp_path, "ABCDEFGHIJ")
    import_day(office, "2026-06-01")
    import_day(office, "2026-06-02")
    text = read_home(office)
    assert "10 members shared 10 kWh, which is 2%" in text  # in truth 56 kWh
    assert 'class="chart"' in text
    import_day(office, "2026-06-02", first_kwh=3)
    text = read_home(office)
    assert "10 members shared 5 kWh" in text
    assert "2 June" not in text


@pytest.mark.parametrize(("owners", "first_kwh"), [("ABCDEFGHIJ", 0), ("ABCDEFGHII", 2)])
def test_idle_members_and_second_meters_do_not_count(tmp_path, owners, first_kwh):
    office = open_community(tmp_path, owners)
    import_day(office, "2026-06-01", first_kwh)
    text = read_home(office)
    assert "at least five members" in text
    assert "kWh" not in text
    assert 'class="chart"' not in text


def test_the_api_returns_no_ledger_sums(visitor):
    keys = ["day/community/2026-12-01", "documents/community", "system/market"]
    response = visitor.post("/api/ledger/values", json={"keys": keys})
    assert response.json() == {"values": [None] * 3}


@pytest.mark.parametrize(
    "path", ["/api/ledger/values", "/api/ledger/transactions", "/sign-in/passkey"]
)
@pytest.mark.parametrize("opening", [b"[", b'{"keys":'])
def test_deeply_nested_json_is_a_bad_request(visitor, path, opening):
    assert visitor.post(path, content=opening * 100_000).status_code == 400
