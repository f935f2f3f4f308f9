"""A trading community that shares its energy by key until its market's first day."""

import shutil
from datetime import date

import pytest
from tests.support.community_folder import bill
from tests.support.trading_community import TABLE, admit, day, day_file, init, run
from tests.unit.apps.cli.small_run import call

from gridpact.community.actions.settings.settings_file import read_settings_text, save_settings
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.office import KEY, MARKET, SETTINGS, Office, Task
from gridpact.community.readings.staleness import simulate
from gridpact.core.errors import InputError
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.days.types import SettleDay
from gridpact.ledger.rules.exclusive_billing import are_slots_taken
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.signer.keyfile import unlock

SETTING = "sharing_from = 2026-10-30\n"
MIDDLE_MICRO = 175_000


@pytest.fixture(scope="module")
def prepared(tmp_path_factory):
    """A market that has opened its first day, with readings from 29 to 31 October."""
    folder = init(tmp_path_factory.mktemp("shared"), "auction", "--term", "wait=1h")
    (folder / SETTINGS).write_text(SETTING + (folder / SETTINGS).read_text("utf-8"), "utf-8")
    admit(folder, TABLE)
    run("community", "advance", folder, day(1))
    run("community", "import", folder, *(day_file(folder.parent, day(n)) for n in (-2, -1, 0)))
    return folder


@pytest.fixture
def folder(prepared, tmp_path):
    return shutil.copytree(prepared, tmp_path / "c")


def test_days_from_the_setting_on_are_invoiced_at_the_middle_of_the_band(folder):
    run("community", "close", folder, "2026-10")
    office = Office.open(folder)
    assert office.open_days() == [date(2026, 10, 30), date(2026, 10, 31)]
    assert bill(office, "m1", "2026-10").total_nano == -16_000 * MIDDLE_MICRO
    assert bill(office, "m2", "2026-10").total_nano == 32_000 * MIDDLE_MICRO
    assert len(issued_documents(office)) == 3
    run("ledger", "audit", folder)


def test_a_later_file_corrects_a_shared_day(folder):
    run("community", "import", folder, day_file(folder.parent, day(0), sun=1.0))
    assert bill(Office.open(folder), "m2", "2026-10").total_nano == 24_000 * MIDDLE_MICRO


def test_the_ledger_does_not_share_a_trading_day_by_key(folder):
    office = Office.open(folder)
    body = SettleDay(MARKET, day(5).isoformat(), "2026-11", 1, 1, 0, 0)
    with pytest.raises(InputError, match="unknown market"):
        office.write([Task(Kind.SETTLE_DAY, body, None, "day")], unlock(folder / KEY))
    assert day(5) not in office.open_days()


def test_the_setting_cannot_leave_out_a_shared_day(folder):
    (folder / SETTINGS).write_text((folder / SETTINGS).read_text("utf-8").replace(SETTING, ""))
    done = call("community", "close", folder, "2026-10")
    assert (done.code, "sharing_from = 2026-10-30" in done.err) == (2, True)


def test_an_earlier_first_day_settles_the_stored_readings(folder):
    stored = read_settings_text(folder)
    new = stored._replace(text=stored.text.replace("2026-10-30", "2026-10-29"))
    assert save_settings(Office.open(folder), new, unlock(folder / KEY), lambda *_: None) == 1
    assert bill(Office.open(folder), "m1", "2026-10").total_nano == -24_000 * MIDDLE_MICRO


def test_readings_of_the_first_trading_day_are_left_to_the_market(folder):
    run("community", "advance", folder, day(2))
    run("community", "import", folder, day_file(folder.parent, day(1)))
    assert not Office.open(folder).is_shared(day(1))


def test_no_slot_can_open_on_a_shared_day(folder):
    office = Office.open(folder)
    rules, draft = rules_of(office.genesis), simulate(office, ())[0].draft(0)
    is_taken = [are_slots_taken(rules, draft, MARKET, range(0), str(day(n))) for n in (0, 5)]
    assert is_taken == [True, False]
