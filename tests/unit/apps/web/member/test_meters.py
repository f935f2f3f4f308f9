"""The energy of each of a member's meters, and their names."""

import re
import shutil
from datetime import UTC, date, datetime

import pytest
from tests.support.community_folder import (
    ADA,
    BEN,
    KEY,
    SUN,
    TABLE,
    day_file,
    join,
    new_office,
    take,
    unlock,
)
from tests.support.questions import perform
from tests.unit.apps.web.member.member_client import browse, switch_member
from tests.unit.apps.web.office_client import words_of

from gridpact.community.actions.billing.issuance.close import close, end_days
from gridpact.community.actions.members.edits import EraseMember
from gridpact.community.actions.members.meter_names import NameMeters
from gridpact.community.actions.requests import Request
from gridpact.community.actions.types import Session
from gridpact.community.database.meter_names import read_meter_names
from gridpact.community.office import Office
from gridpact.community.views.energy_history.service import History
from gridpact.core.errors import InputError

ROWS = (f"1;Ada Moser;{ADA};Verbrauch", f"1;Ada Moser;{BEN};Verbrauch", f"2;Sun;{SUN};Erzeugung")
FIRST, SECOND = f"name-{ADA.lower()}", f"name-{BEN.lower()}"


@pytest.fixture(scope="module")
def two_meters(tmp_path_factory):
    """On each of two days, Ada's first meter draws 24 kWh and her second one 12 kWh."""
    parent = tmp_path_factory.mktemp("meters")
    rows = (f"{row};29.11.2026" for row in ROWS)
    office = new_office(parent, "\n".join(["Nr;Name;Zählpunkt;Richtung;von", *rows]))
    paths = [day_file(parent, date(2026, 11, number), ben=True) for number in (29, 30)]
    for path in paths:
        path.write_text(path.read_text("utf-8").replace(";1,000\n", ";0,500\n"), "utf-8")
    take(office, *paths)
    close(office, "2026-11", unlock(office.folder / KEY), date(2026, 12, 3))
    return office.folder


@pytest.fixture
def own(two_meters, tmp_path):
    return shutil.copytree(two_meters, tmp_path / "c")


@pytest.mark.parametrize("has_ended", [False, True])
def test_each_meter_has_its_own_energy(own, has_ended):
    if has_ended:
        office = Office.open(own)
        end_days(office, unlock(own / KEY), date(2027, 6, 1))
        assert not office.open_days()
    with browse(own) as client:
        text = words_of(client.get("/me/meters"))
        assert f"Consumption 1 {ADA} Used 48.0 kWh Consumption 2 {BEN} Used 24.0 kWh Name" in text
        assert SUN not in text
        assert "Used 12.0 kWh" in words_of(client.get("/me/meters?period=day&day=2026-11-29"))
        assert client.get("/me/meters?day=2026-10-01").status_code == 404


def test_a_sum_without_daily_readings_goes_to_a_meter_only_if_no_other_fits(own, monkeypatch):
    monkeypatch.setattr(History, "sum_meters", lambda *_: {})
    with browse(own) as client:
        text = words_of(client.get("/me/meters"))
        assert re.search(r"Used 0.0 kWh Not assigned to a meter .* Used 72.0 kWh", text)
        switch_member(client, "m2")
        assert f"{SUN} Fed in 32.0 kWh Name" in words_of(client.get("/me/meters"))


def test_a_member_names_only_its_own_meters(own):
    with browse(own) as client:
        fields = {FIRST: "", SECOND: "<b>Heat pump", f"name-{SUN.lower()}": "Roof"}
        text = words_of(client.post("/me/meters", data=fields))
        assert f"Consumption 1 {ADA} Used 48.0 kWh <b>Heat pump {BEN}" in text
        assert f"<b>Heat pump ({BEN})" in words_of(client.get("/me/invoices/2026-0001"))
        for first, second in (("Flat", "flat"), ("x" * 41, ""), ("a\nb", "")):
            assert client.post("/me/meters", data={FIRST: first, SECOND: second}).status_code == 422
        assert read_meter_names(own) == {"m1": {BEN.lower(): "<b>Heat pump"}}
        switch_member(client, "m2")
        assert f"Feed-in {SUN} Fed in 32.0 kWh" in words_of(client.get("/me/meters"))
        switch_member(client, "m1")
        client.post("/me/meters", data={FIRST: "", SECOND: ""})
    assert read_meter_names(own) == {}
    with pytest.raises(InputError) as error:
        NameMeters("m1", {SUN.lower(): "Roof"}).plan(Office.open(own), date(2026, 12, 3))
    assert [problem.where for problem in error.value.problems] == [SUN.lower()]


def test_names_are_exported_and_erased_with_their_member(tmp_path):
    office, now = new_office(tmp_path), datetime(2026, 12, 3, tzinfo=UTC)
    join(office, f"{TABLE}Ben Kern;{BEN};Verbrauch;01.01.2099\n")
    with browse(office.folder, "m3") as client:
        client.post("/me/meters", data={SECOND: "Sauna"})
        assert client.get("/me/export").json()["meter_names"] == {BEN.lower(): "Sauna"}
    session = Session(
        Office.open(office.folder), now.date(), now, lambda: unlock(office.folder / KEY)
    )
    perform(EraseMember("m3"), session, Request("web", "office"))
    assert b"Sauna" not in (office.folder / "office.sqlite").read_bytes()
