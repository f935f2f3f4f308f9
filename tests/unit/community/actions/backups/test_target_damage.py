"""Damage in a community's folder never replaces its target's copy, and the target's is repaired."""

import shutil
import sqlite3
from contextlib import closing
from datetime import timedelta
from pathlib import Path

import pytest
from tests.support.copied_office import (
    CopiedOffice,
    build_with_code,
    build_with_june,
    list_held,
    list_stop_codes,
    read_state,
    read_street,
)
from tests.unit.community.payments.test_orders import SWISS_PROFILE

from gridpact.community.actions.backups import target_copier
from gridpact.community.actions.backups.office_copy import ReplaceCopy
from gridpact.community.actions.backups.office_key import replace_key
from gridpact.community.actions.backups.repair import repair_files
from gridpact.community.actions.backups.target_copier import COPY_KEY, update_target
from gridpact.community.actions.billing.documents import CancelDocument
from gridpact.community.actions.payments.bank_files import CreateBankFiles
from gridpact.community.backups.targets.local_state import FOLDER, read_target_status
from gridpact.community.office import KEY, SETTINGS, Office
from gridpact.community.settings import PROFILE_FILE
from gridpact.node.office_copy.store import GENERATION_DAYS, HEAD
from gridpact.node.signer.keyfile import unlock

INVOICE, DATABASE = "documents/2026-06/2026-0001.pdf", "office.sqlite"
LEDGER = "ledger/ledger.sqlite"


@pytest.fixture
def site(tmp_path):
    return CopiedOffice(tmp_path, build_with_june)


def truncate(path):
    path.write_bytes(path.read_bytes()[: path.stat().st_size // 2])


def empty(path):
    path.write_bytes(b"")


def drop_quotation_mark(path):
    path.write_text(path.read_text("utf-8").replace('"Sonnfeld"', '"Sonnfeld'), "utf-8")


def zero_last_page(path):
    path.write_bytes(path.read_bytes()[:-4096] + bytes(4096))


def break_foreign_key(path):
    with closing(sqlite3.connect(path, isolation_level=None)) as db:
        db.execute("INSERT INTO payment_references VALUES ('R', 'nobody')")


def repair(folder):
    repair_files(folder, lambda: pytest.fail("a target's copy needs no passphrase"))


@pytest.mark.parametrize(
    ("name", "damage"),
    [
        (SETTINGS, drop_quotation_mark),
        (SETTINGS, Path.unlink),
        (KEY, truncate),
        ("recovery-key.json", Path.unlink),
        ("ledger/genesis.json", truncate),
        ("requests.sqlite", empty),
        ("requests.sqlite", zero_last_page),
        ("documents/2026-06/issued.json", truncate),
        (INVOICE, truncate),
        (INVOICE, Path.unlink),
    ],
)
def test_a_damaged_file_keeps_its_earlier_version_and_is_repaired(site, name, damage):
    path, good = site.folder / name, site.read_generations()[-1][name]
    damage(path)
    (site.folder / "notes.txt").write_text("a later change")
    assert site.copy() == {"files_damaged"}
    assert read_target_status(site.folder).damaged == [name]
    repair(site.folder)
    assert path.read_bytes() == good
    assert (site.copy(), list_held(site.folder)) == (set(), [])
    assert site.read_generations()[-1]["notes.txt"] == b"a later change"


def test_a_deleted_tax_profile_keeps_its_earlier_version(tmp_path):
    site = CopiedOffice(tmp_path, build_with_code, SWISS_PROFILE)
    (site.folder / PROFILE_FILE).unlink()
    assert site.copy() == {"files_damaged"}
    assert site.restore()[1] == set()


def test_a_changed_sepa_file_is_held_back_until_a_person_accepts_it(site):
    site.apply(CreateBankFiles())
    path = min(site.folder.glob("payments/*"))
    good = path.read_bytes()
    path.write_bytes(edited := good.replace(b"0.96", b"9.60"))
    assert (site.copy(), list_held(site.folder)) == ({"files_damaged"}, [path.name])
    assert edited not in site.read_generations()[-1].values()
    assert "files_damaged" not in site.apply(ReplaceCopy(), accept=["copy_discarded"])
    assert list_held(site.folder) == []
    assert site.read_generations()[-1][f"payments/{path.name}"] == edited


def test_a_deleted_invoice_leaves_the_copy_once_a_person_accepts_that(site):
    (site.folder / INVOICE).unlink()
    assert (site.copy(), INVOICE in site.read_generations()[-1]) == ({"files_damaged"}, True)
    site.apply(ReplaceCopy(), accept=["copy_discarded"])
    assert (site.copy(), INVOICE in site.read_generations()[-1]) == (set(), False)


def test_a_new_office_key_lets_no_damage_through(site):
    good = (site.folder / INVOICE).read_bytes()
    truncate(site.folder / INVOICE)
    site.code = replace_key(Office.open(site.folder), unlock(site.folder / KEY), b"a new sentence")
    assert site.read_generations()[-1][INVOICE] == good
    repair(site.folder)
    assert (site.folder / INVOICE).read_bytes() == good


@pytest.mark.parametrize(
    ("name", "damage"),
    [
        (DATABASE, zero_last_page),
        (DATABASE, break_foreign_key),
        (DATABASE, empty),
        (DATABASE, Path.unlink),
        (LEDGER, truncate),
        (LEDGER, Path.unlink),
    ],
)
def test_a_damaged_database_or_ledger_stops_the_copy(site, name, damage):
    site.move_member("Feldweg 1")
    heads = site.list_heads()
    damage(site.folder / name)
    assert "copy_behind" in site.copy()
    if read_state(site.folder) != "diverged":
        assert list_stop_codes(repair, site.folder) == {"records_damaged"}
    assert site.list_heads() == heads
    restored, codes = site.restore()
    assert (read_street(restored), codes) == ("Feldweg 1", set())


def test_an_older_ledger_stops_the_copy(site, tmp_path):
    shutil.copytree(site.folder / "ledger", tmp_path / "older")
    site.apply(CancelDocument("2026-0001"))
    heads = site.list_heads()
    shutil.rmtree(site.folder / "ledger")
    (tmp_path / "older").rename(site.folder / "ledger")
    assert (site.copy(), site.list_heads()) == ({"copy_behind", "files_damaged"}, heads)


@pytest.mark.parametrize("name", [HEAD, COPY_KEY])
def test_damage_to_the_copiers_own_files_loses_no_generation(site, name):
    site.apply(CancelDocument("2026-0001"))
    empty(site.folder / FOLDER / name)
    assert site.move_member("Feldweg 1") & {"copy_behind", "files_damaged"} == set()
    restored, codes = site.restore()
    assert (read_street(restored), codes) == ("Feldweg 1", set())
    assert (restored / "documents/2026-06/2026-0004.pdf").is_file()


def test_a_lost_part_is_sent_again_by_the_next_check(site):
    expected = site.read_generations()[-1]
    for path in sorted(site.list_parts())[::2]:
        path.unlink()
    update_target(site.folder, checks=True)
    restored, codes = site.restore()
    assert ((restored / INVOICE).read_bytes(), codes) == (expected[INVOICE], set())


def test_a_crash_after_the_check_does_not_make_the_copier_forget_a_lost_part(site, monkeypatch):
    def crash(*_, **__):
        raise KeyboardInterrupt

    for path in site.list_parts():
        path.unlink()
    site.pass_days(1)
    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):  # noqa: PT012
        patch.setattr(target_copier, "write_snapshot", crash)
        site.copy()
    site.apply(CancelDocument("2026-0001"))
    assert site.restore()[1] == set()


def test_rotten_parts_are_sent_again_within_a_month(site):
    rotten = sorted(site.list_parts())[::4]
    for path in rotten:
        truncate(path)
    for _ in range(GENERATION_DAYS):
        site.today += timedelta(days=1)
        assert site.copy() == set()
    assert site.list_parts().isdisjoint(rotten)
    assert site.restore()[1] == set()
