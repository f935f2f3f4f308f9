"""The generations on a target, and restoring from them or from a backup."""

import io
import shutil
from datetime import UTC, date, datetime

import pytest
from tests.support.community_folder import BEN, new_office
from tests.support.copied_office import (
    JUNE,
    CopiedOffice,
    build_with_june,
    list_held,
    list_stop_codes,
    read_state,
    read_street,
)
from tests.support.erasure_cases import find_files

from gridpact.community.actions.backups.archives import stream_archive
from gridpact.community.actions.backups.folders import back_up
from gridpact.community.actions.backups.office_copy import ChooseTarget, ReplaceCopy
from gridpact.community.actions.backups.office_key import new_code, replace_key
from gridpact.community.actions.backups.restoration import extract_target, stage_backup, stage_copy
from gridpact.community.actions.backups.target_copier import COPY_KEY
from gridpact.community.actions.billing.documents import CancelDocument, ClosePeriod
from gridpact.community.actions.members.edits import EditMember, EraseMember
from gridpact.community.actions.payments.bank import WriteOff
from gridpact.community.actions.payments.bank_files import CreateBankFiles
from gridpact.community.actions.settings.edits import ConfirmRestore
from gridpact.community.backups.restore import MARK, read_restore
from gridpact.community.backups.targets.local_state import FOLDER, read_choice
from gridpact.community.backups.targets.types import Target
from gridpact.community.members.directory import read_people
from gridpact.community.members.fields import format_member
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import KEY, Office
from gridpact.node.signer.keyfile import public_key, unlock


@pytest.fixture
def site(tmp_path):
    return CopiedOffice(tmp_path, build_with_june)


def list_streets(site, folder=None):
    """Return the number of Ada's house in each generation, the oldest first; 0 without one."""
    return [
        next((n for n in range(1, 9) if b"Feldweg %d" % n in files["office.sqlite"]), 0)
        for files in site.read_generations(folder)
    ]


def move_on_two_days(site):
    site.move_member("Feldweg 1")
    site.pass_days(1)
    site.move_member("Feldweg 2")


def list_hidden(parent):
    return sorted(path.name for path in parent.glob(".*"))


def test_each_day_keeps_a_generation_for_30_days_and_the_newest_stays(site):
    move_on_two_days(site)
    site.move_member("Feldweg 3")
    assert list_streets(site) == [0, 1, 3]
    for days, streets in ((28, [0, 1, 3]), (1, [1, 3]), (1, [3]), (400, [3])):
        site.pass_days(days)
        assert (site.copy(), list_streets(site)) == (set(), streets)
    assert read_street(site.restore()[0]) == "Feldweg 3"


def test_no_generation_has_erased_data_after_30_days(site):
    site.pass_days(31)
    site.apply(ClosePeriod("2026-07"))
    site.apply(WriteOff(["2026-0003", "2026-0006"]))
    site.move_member("Kernweg 9", index=2)
    entries = Office.open(site.folder).entries
    traces = [b"Kernweg 9", read_people(site.folder)[2].sealed_key.encode(), BEN.lower().encode()]
    traces += [entries[key].encoded for key in ("secret/m3", "energy/m3/community/2026-07-01")]

    def list_remaining():
        files = [content for files in site.read_generations() for content in files.values()]
        return [trace for trace in traces if any(trace in content for content in files)]

    site.pass_days(500)
    assert {"copy_behind", "files_damaged"}.isdisjoint(
        site.apply(EraseMember("Ben Kern"), accept=["erasure_final", "erasure_ends_days"])
    )
    assert find_files(site.folder, traces) == []
    site.pass_days(29)
    assert (site.copy(), list_remaining()) == (set(), traces)
    parts = site.list_parts()
    site.pass_days(1)
    assert (site.copy(), list_remaining(), len(site.list_heads())) == (set(), [], 1)
    assert site.list_parts() < parts


def test_a_restore_finishes_by_itself_and_fences_the_former_folder(site):
    site.apply(CreateBankFiles())
    restored, codes = site.restore()
    assert (codes, read_restore(restored).number, read_state(restored)) == (set(), 0, "current")
    for path in (*site.folder.glob("payments/*"), *site.folder.glob("documents/*/*.pdf")):
        assert (restored / path.relative_to(site.folder)).read_bytes() == path.read_bytes()
    site.apply(CreateBankFiles(), restored)
    assert len(list(restored.glob("payments/*"))) == 2
    heads = site.list_heads()
    site.apply(CancelDocument("2026-0001"))
    assert (read_state(site.folder), site.list_heads()) == ("diverged", heads)
    assert "2026-0004.pdf" in list_held(site.folder)
    assert list_stop_codes(site.apply, CreateBankFiles()) == {"copy_diverged"}


def test_a_change_between_checking_and_installing_is_not_overwritten(site, tmp_path):
    restoration = stage_copy(tmp_path / "restored", site.target, site.code)
    site.move_member("Feldweg 1")
    assert [item.code for item in restoration.install(is_complete=True)] == ["copy_behind"]
    assert (read_state(tmp_path / "restored"), list_streets(site)[-1]) == ("diverged", 1)


@pytest.mark.parametrize("damaged", ["head", "parts"])
def test_a_restore_falls_back_to_the_last_good_generation_and_still_fences(site, damaged):
    site.move_member("Feldweg 1")
    site.pass_days(1)
    earlier = site.list_parts()
    for number in (2, 3, 4):
        site.move_member(f"Feldweg {number}")
    for path in site.list_parts() - earlier if damaged == "parts" else site.list_heads()[-1:]:
        path.write_bytes(path.read_bytes()[:-1])
    restored, codes = site.restore()
    assert (read_street(restored), codes) == (
        "Feldweg 1",
        {"generation_skipped", "repeat_decisions"},
    )
    assert (read_restore(restored).number, read_state(restored)) == (1, "current")
    site.move_member("Feldweg 5")
    assert read_state(site.folder) == "diverged"
    assert read_street(site.restore("again")[0]) == "Feldweg 1"


def test_restoring_an_earlier_day_keeps_the_newest_generation(site):
    move_on_two_days(site)
    restored, codes = site.restore(day=date(2026, 7, 3))
    assert (read_street(restored), codes) == ("Feldweg 1", {"repeat_decisions"})
    assert list_streets(site, restored) == [0, 1, 2, 1]
    site.pass_days(30)
    assert (site.copy(restored), list_streets(site, restored)) == (set(), [1])


def test_with_later_documents_nothing_is_issued_or_copied(site):
    heads = site.list_heads()
    restored, codes = site.restore(is_complete=False)
    assert "restore_unconfirmed" in codes
    assert list_stop_codes(site.apply, CreateBankFiles(), restored) == {"restore_unconfirmed"}
    site.move_member("Feldweg 1", restored)
    assert site.list_heads() == heads


def test_extracting_changes_nothing_on_the_target(site, tmp_path):
    before = site.list_heads(), site.list_parts()
    extract_target(site.target, site.code, tmp_path / "extracted")
    assert (tmp_path / "extracted" / MARK).exists()
    assert read_choice(tmp_path / "extracted") is None
    assert (site.list_heads(), site.list_parts()) == before


@pytest.mark.parametrize("names", [["."], ["office.sqlite", "office.revision", "ledger"]])
def test_an_older_folder_never_overwrites_the_copy_until_a_person_decides(site, tmp_path, names):
    older = shutil.copytree(site.folder, tmp_path / "older")
    site.move_member("Feldweg 1")
    heads = site.list_heads()
    for name in names:
        path = site.folder / name
        shutil.rmtree(path) if path.is_dir() else path.unlink()
        (older / name).rename(path)
    for number in (2, 3, 4):  # These take it past the revision of the copy.
        assert "copy_behind" in site.move_member(f"Feldweg {number}")
    assert (read_state(site.folder), site.list_heads()) == ("diverged", heads)
    site.apply(ReplaceCopy(), accept=["copy_discarded"])
    assert (read_state(site.folder), list_streets(site)[-1]) == ("current", 4)
    assert list_held(site.folder) == []


def test_a_new_office_key_shuts_out_the_former_code_and_the_copiers_former_key(site, tmp_path):
    former_code, former_key = site.code, public_key(site.folder / FOLDER / COPY_KEY)
    site.code = replace_key(Office.open(site.folder), unlock(site.folder / KEY), b"a new sentence")
    assert former_key not in site.list_heads()[-1].read_bytes()
    outdated = stage_copy(tmp_path / "outdated", site.target, former_code)
    outdated.discard()
    assert [item.code for item in outdated.findings] == ["generation_skipped"]
    assert not outdated.is_newest
    restored, codes = site.restore()
    assert (codes, public_key(restored / KEY)) == (set(), public_key(site.folder / KEY))


def test_two_communities_share_a_target(site, tmp_path):
    (tmp_path / "other").mkdir()
    other = new_office(tmp_path / "other").folder
    other_code = new_code(other / KEY, None)
    site.apply(ChooseTarget(site.target), other)
    site.move_member("Feldweg 1")
    site.move_member("Feldweg 2", other)
    site.pass_days(40)
    assert site.copy() == site.copy(other) == set()
    assert read_street(site.restore()[0]) == "Feldweg 1"
    site.code = other_code
    assert read_street(site.restore("second")[0]) == "Feldweg 2"


def test_a_rejected_restore_changes_nothing(site, tmp_path):
    def stage(folder, target=site.target, code=site.code, day=None):
        return list_stop_codes(stage_copy, folder, target, code, day)

    new, before = tmp_path / "new", (site.list_heads(), site.list_parts())
    assert stage(new, code="AAAA-BBBB-CCCC-DDDD-EEEE-FFFF") == {"copy_locked"}
    assert stage(new, target=Target(str(tmp_path / "elsewhere"))) == {"copy_missing"}
    assert stage(new, day=date(2026, 7, 2)) == {"copy_damaged"}
    assert (new.exists(), list_hidden(tmp_path)) == (False, [])
    restoration = stage_copy(new, site.target, site.code.lower().replace("-", " "))
    new.mkdir()
    (new / "letter.txt").write_text("mine")
    assert stage(new)
    assert list_stop_codes(lambda: restoration.install(is_complete=True))
    assert ([path.name for path in new.iterdir()], list_hidden(tmp_path)) == (["letter.txt"], [])
    assert (site.list_heads(), site.list_parts()) == before


@pytest.mark.parametrize("form", ["folder", "zip"])
def test_a_backup_is_restored_and_does_not_overwrite_a_newer_copy(site, tmp_path, form):
    backup, _ = back_up(site.folder, tmp_path / "backups", datetime(2026, 7, 3, 11, tzinfo=UTC))
    source = backup if form == "folder" else io.BytesIO(b"".join(stream_archive(backup)))
    site.move_member("Feldweg 1")
    restoration = stage_backup(restored := tmp_path / "restored", source)
    assert (restoration.members, restoration.last_numbers) == (3, ["2026-0003"])
    assert [item.code for item in restoration.install(is_complete=True)] == ["repeat_decisions"]
    assert sorted(path.name for path in restored.glob("documents/*/*.pdf")) == JUNE
    site.apply(CancelDocument("2026-0001"), restored)
    assert (backup / MARK).exists()
    site.apply(ChooseTarget(site.target), restored)
    assert (read_state(restored), list_streets(site)[-1]) == ("diverged", 1)


def test_a_damaged_backup_is_not_installed(site, tmp_path):
    backup, _ = back_up(site.folder, tmp_path / "backups", datetime(2026, 7, 3, 11, tzinfo=UTC))
    archive, new = b"".join(stream_archive(backup)), tmp_path / "new"
    assert list_stop_codes(stage_backup, new, io.BytesIO(archive[:-99]))
    assert list_stop_codes(stage_backup, new, site.disk) == {"copy_missing"}
    (backup / "office.sqlite").write_bytes(b"")
    assert list_stop_codes(stage_backup, new, backup) == {"copy_damaged"}
    assert (new.exists(), list_hidden(tmp_path)) == (False, [])


def test_a_version_with_a_replaced_key_continues_only_with_a_new_one(site):
    site.pass_days(1)
    replace_key(Office.open(site.folder), unlock(site.folder / KEY), b"a new sentence")
    heads = site.list_heads()
    restored, codes = site.restore(day=date(2026, 7, 3))
    assert "restore_unconfirmed" in codes
    for action in (ConfirmRestore(), CreateBankFiles()):
        assert list_stop_codes(site.apply, action, restored) == {"restore_unconfirmed"}
    assert site.list_heads() == heads
    site.code = replace_key(Office.open(restored), unlock(restored / KEY), b"a third sentence")
    site.apply(ConfirmRestore(), restored)
    assert (site.copy(restored), read_state(restored)) == (set(), "current")
    assert public_key(site.restore("again")[0] / KEY) == public_key(restored / KEY)


def test_the_row_of_an_erased_member_with_invoices_is_not_imported(site):
    site.pass_days(31)
    site.apply(ClosePeriod("2026-07"))
    site.apply(WriteOff(["2026-0003", "2026-0006"]))
    site.pass_days(500)
    person = read_people(site.folder)[2]
    fields = format_member(
        person.member, get_mode(Office.open(site.folder)).read_sites([person])["m3"]
    )
    site.apply(EraseMember("Ben Kern"), accept=["erasure_final"])
    fields["id"] = ""
    assert list_stop_codes(site.apply, EditMember(fields)) == {"member_erased"}
    site.apply(EditMember(fields | {"from-0": "2028-01-01", "to-0": ""}))  # The member returns.
