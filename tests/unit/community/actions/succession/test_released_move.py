"""The released sharing community moves to an auction in the middle of October."""

import json
import shutil
from datetime import date

import pytest
from tests.released.community import OWN_PLANT, read_open_items, run, write_statement
from tests.released.recordings import PASSPHRASE, copy_private, unpack_recording
from tests.support.moved_october import RELEASED, check_october, read_expected
from tests.unit.apps.cli.small_run import call

from gridpact.community.billing.issue_log import read_bills, read_closed_bills
from gridpact.community.office import Office
from gridpact.community.views.proofs.verification import verify_document

FIRST_DAY = date(2024, 10, 31)
MOVE = ("--market", "auction", "--start", FIRST_DAY, "--slot-minutes", 60, "--term", "wait=1h")


@pytest.fixture(scope="module")
def moved(tmp_path_factory):
    """A folder with the moved community `sonnfeld`, and the original as `real`."""
    parent = copy_private(unpack_recording(RELEASED), tmp_path_factory.mktemp("move") / "community")
    (parent / "sonnfeld").rename(parent / "real")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("GRIDPACT_PASSPHRASE", PASSPHRASE)
        run(
            parent,
            "community",
            "move",
            "real",
            *MOVE,
            "--rehearsal",
            "stepped",
            "--copy",
            "sonnfeld",
        )
    return parent


@pytest.fixture
def parent(moved, tmp_path, monkeypatch):
    monkeypatch.setenv("GRIDPACT_PASSPHRASE", PASSPHRASE)
    return shutil.copytree(moved, tmp_path / "community")


def test_the_next_month_bills_each_day_once_with_the_next_numbers(parent):
    run(parent, "community", "advance", "sonnfeld", "2024-11-01T02:00")
    run(parent, "community", "import", "sonnfeld", "corrected.csv", "october.csv", *OWN_PLANT)
    run(parent, "community", "close", "sonnfeld", "2024-10")
    check_october(parent / "sonnfeld", FIRST_DAY)
    report = json.loads(
        run(parent, "ledger", "audit", "sonnfeld", "--root", read_expected("check_code"), "--json")
    )
    assert report["predecessors"][0]["expected_height"]
    office = Office.open(parent / "sonnfeld")
    with office.ledger() as store:
        for bill in (
            bill for period in read_closed_bills(office) for bill in read_bills(office, period)
        ):
            for document in bill.documents:
                verify_document(store, bill, document)


def test_open_invoices_are_reminded_paid_and_never_booked_twice(parent):
    assert "8.65 for 2024-0002" in run(parent, "community", "remind", "sonnfeld", "--dry-run")
    run(parent, "community", "bank", "import", "sonnfeld", "first-statement.csv")
    assert set(read_expected("open_items")) <= set(read_open_items(parent))
    write_statement(parent / "statement.csv", "21.10.2024;2024-0001;8,93")
    run(parent, "community", "bank", "import", "sonnfeld", "statement.csv")
    assert set(read_expected("open_items")) - set(read_open_items(parent)) == {"2024-0001", "8.93"}


def test_the_genesis_file_names_no_member_and_the_original_stays_real(moved):
    text = (moved / "sonnfeld/ledger/genesis.json").read_text()
    assert [party["party"] for party in json.loads(text)["parties"]] == ["office", "operator"]
    assert '"m1' not in text
    assert json.loads(run(moved, "ledger", "audit", "real", "--json"))[
        "record_hash"
    ] == read_expected("record_hash")


def test_a_real_community_gets_no_rehearsal_clock(parent):
    outcome = call("community", "move", "real", *MOVE, "--rehearsal", "60", cwd=parent)
    assert (outcome.code, "add --copy" in outcome.err) == (2, True)
    assert not Office.open(parent / "real").settings.is_trading
