"""A sharing community around the change of the clocks on 25 October 2026, and its history."""

import shutil
from datetime import date, datetime, timedelta
from zoneinfo import ZoneInfo

import pytest
from tests.support.community_folder import ADA, BEN, SUN, new_office, take

from gridpact.apps.sites.folder import open_site
from gridpact.community.office import SETTINGS, Office

ZONE = ZoneInfo("Europe/Vienna")
DAYS = [date(2026, 10, 24) + timedelta(days=number) for number in range(10)]
LONG_DAY, ALWAYS = DAYS[1], (date.min, date.max)
TABLE = (
    "Name;Zählpunkt;Richtung;von;bis\n"
    f"Ada Moser;{ADA};Verbrauch;24.10.2026;02.11.2026\n"
    f"Sun GmbH;{SUN};Erzeugung;24.10.2026;02.11.2026\n"
    f"Ben Kern;{BEN};Verbrauch;24.10.2026;31.10.2026\n"
)
NOON_PRICE = (
    '[time_of_day.noon]\nhours = "11:00-13:00"\nshared = {2026-10-01 = 7.3}\ndelivered = 6.1\n'
)
SLOT_FIELDS = ("import_wh", "export_wh", "bought_wh", "sold_wh", "paid_nano", "earned_nano")


def import_days(office, days, sun_wh=2003):
    """Import uneven hourly readings. Sun feeds in from 8 to 16 o'clock, and most at noon."""
    rows = [f"Zeit;{ADA} Wh;{SUN} Wh;{BEN} Wh"]
    for day in days:
        start_s, end_s = (
            int(datetime(*(day + timedelta(days=n)).timetuple()[:3], tzinfo=ZONE).timestamp())
            for n in (0, 1)
        )
        for time in (datetime.fromtimestamp(at_s, ZONE) for at_s in range(start_s, end_s, 3600)):
            sun = sun_wh - 301 * abs(time.hour - 12) if 8 <= time.hour < 16 else 0
            rows.append(f"{time.isoformat()};{907 + time.hour + day.day};{sun};{611 + time.hour}")
    path = office.folder.parent / "readings.csv"
    path.write_text("\n".join(rows), "utf-8")
    assert take(office, path)


def edit_settings(folder, old, new):
    text = (folder / SETTINGS).read_text("utf-8")
    assert old in text
    (folder / SETTINGS).write_text(text.replace(old, new, 1), "utf-8")


def check_slots(history, days):
    """Require that every member's slots add up to its totals."""
    for day in days:
        for member, totals in history.sum_members(day, day).items():
            slots = history.read_slots(member, day)
            for field in SLOT_FIELDS:
                assert sum(getattr(slot, field) for slot in slots) == getattr(totals, field)


@pytest.fixture(scope="package")
def shared(tmp_path_factory):
    folder = new_office(tmp_path_factory.mktemp("history"), TABLE).folder
    edit_settings(folder, "[tariffs]", f"{NOON_PRICE}[tariffs]")
    edit_settings(folder, "# grid_co2_g_per_kwh =", "grid_co2_g_per_kwh = 200 #")
    import_days(Office.open(folder), DAYS)
    return folder


@pytest.fixture
def office(shared, tmp_path):
    return Office.open(shutil.copytree(shared, tmp_path / "c"))


@pytest.fixture
def open_folder():
    """Open folders as a server would, and close them after the test."""
    sites = []

    def open_(path, **options):
        sites.append(open_site(path, **options))
        return sites[-1].folder

    yield open_
    for site in sites:
        site.folder.history.close()
        site.accounts.close()
