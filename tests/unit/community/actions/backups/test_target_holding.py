"""Files wait for a community's target, and ordinary work raises no alarm there."""

import shutil
from datetime import date

import pytest
from tests.support.community_folder import ADA, BEN, SUN, day_file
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
from tests.support.sepa_office import ADA_IBAN, BEN_IBAN, SUN_IBAN, edit_members
from tests.support.trading_community import run

from gridpact import Community
from gridpact.community.actions.backups.office_copy import ChooseTarget, ReleaseFiles
from gridpact.community.actions.backups.office_key import replace_key
from gridpact.community.actions.billing.documents import CancelDocument, ClosePeriod, SendDocuments
from gridpact.community.actions.payments import reminder_letters
from gridpact.community.actions.payments.bank import RecordCashPayment, WriteOff
from gridpact.community.actions.payments.bank_files import CreateBankFiles, WithdrawBankFile
from gridpact.community.actions.payments.reminders import Remind, SendReminders
from gridpact.community.actions.readings.meter_files import ImportReadings
from gridpact.community.actions.succession.rehearsal import make_copy
from gridpact.community.backups.targets.folder import FolderStorage
from gridpact.community.backups.targets.store import TargetStore
from gridpact.community.backups.targets.types import Target, TargetError
from gridpact.community.office import KEY, Office
from gridpact.community.views.backups.office_copy import UNCONFIRMED, require_copied
from gridpact.core.errors import StoreError
from gridpact.core.text.translation import Message
from gridpact.node.signer.keyfile import unlock

ALARMS = {"copy_behind", "files_damaged", UNCONFIRMED}


@pytest.fixture
def site(tmp_path):
    return CopiedOffice(tmp_path)


@pytest.fixture
def billed(tmp_path):
    return CopiedOffice(tmp_path, build_with_june)


def make_overdue(site):
    """End both mandates, and let the invoices' deadline pass."""
    edit_members(Office.open(site.folder), ("M-1;10.01.2026", ";"), ("M-3;11.01.2026", ";"))
    site.pass_days(31)


def list_suffixes(folder):
    return sorted(path.suffix for path in folder.glob("payments/*"))


def test_invoices_and_sepa_files_wait_until_the_target_is_back(site):
    folder = site.folder
    with site.unplug():
        assert {"copy_behind", UNCONFIRMED} <= site.apply(ClosePeriod("2026-06"))
        assert list_held(folder) == JUNE
        assert list_stop_codes(require_copied, folder, folder.glob("*/*/*.pdf")) == {UNCONFIRMED}
        assert list_stop_codes(site.apply, CreateBankFiles()) == {UNCONFIRMED}
        assert list_suffixes(folder) == [".held", ".held"]
    assert ALARMS.isdisjoint(site.apply(CreateBankFiles()))
    assert (list_held(folder), list_suffixes(folder)) == ([], [".xml", ".xml"])
    copied = site.read_generations()[-1]
    for path in folder.glob("payments/*"):
        assert copied[f"payments/{path.name}.held"] == path.read_bytes()


def test_reminders_wait_and_earlier_invoices_stay_free(billed):
    make_overdue(billed)
    with billed.unplug():
        assert list_stop_codes(billed.apply, Remind()) == {UNCONFIRMED}
        assert list_held(billed.folder) == ["reminder-0001.pdf", "reminder-0002.pdf"]
        assert list_stop_codes(billed.apply, SendReminders()) == {UNCONFIRMED}
    assert (billed.copy(), list_held(billed.folder)) == (set(), [])


def test_a_release_frees_only_the_present_files(site):
    with site.unplug():
        site.apply(ClosePeriod("2026-06"))
        list_stop_codes(site.apply, CreateBankFiles())
        assert "double_debit_risk" in site.apply(ReleaseFiles(), accept=["double_debit_risk"])
        assert (list_held(site.folder), list_suffixes(site.folder)) == ([], [".xml", ".xml"])
        assert UNCONFIRMED not in site.apply(SendDocuments("2026-06"))
        site.apply(CancelDocument("2026-0001"))
        assert list_held(site.folder) == ["2026-0004.pdf"]


def test_an_export_waits_for_the_copy_or_a_release(billed):
    export = Community(billed.folder).export_bookings
    with billed.unplug():
        assert export("bmd", 2026).content  # The target has these records.
        billed.apply(RecordCashPayment("2026-0001", 10, billed.today))
        assert list_stop_codes(export, "bmd", 2026) == {UNCONFIRMED}
        billed.apply(ReleaseFiles())
        assert export("bmd", 2026).content
        billed.apply(RecordCashPayment("2026-0001", 10, billed.today), accept=["cash_repeated"])
        assert list_stop_codes(export, "bmd", 2026) == {UNCONFIRMED}
    assert export("bmd", 2026).content
    assert read_state(billed.folder) == "current"


def test_another_target_frees_no_file_before_it_has_a_copy(billed, tmp_path, monkeypatch):
    def fail(*_):
        raise TargetError(Message("The copy destination is full. Free some space there."))

    with billed.unplug():
        billed.apply(CancelDocument("2026-0001"))
    with monkeypatch.context() as patch:
        patch.setattr(TargetStore, "write_head", fail)
        assert "copy_behind" in billed.apply(ChooseTarget(Target(str(tmp_path / "small"))))
        assert list_held(billed.folder) == ["2026-0004.pdf"]
    assert (billed.copy(), list_held(billed.folder)) == (set(), [])


def test_a_disk_that_is_unplugged_during_a_check_leaves_its_mount_point_empty(site, monkeypatch):
    list_names = FolderStorage.list_names

    def unplug_before_parts(storage, folder):
        if "/parts/" in folder:
            shutil.rmtree(site.disk)
            site.disk.mkdir()
            monkeypatch.setattr(FolderStorage, "list_names", list_names)
        return list_names(storage, folder)

    monkeypatch.setattr(FolderStorage, "list_names", unplug_before_parts)
    site.pass_days(1)
    assert (site.copy(), list(site.disk.iterdir())) == ({"copy_behind"}, [])


def test_ordinary_work_raises_no_alarm_and_the_target_shows_nothing(billed, tmp_path):
    folder = billed.folder

    def apply(action, accept=()):
        assert ALARMS.isdisjoint(billed.apply(action, accept=accept)), action
        assert (billed.copy(), read_state(folder), list_held(folder)) == (set(), "current", [])

    apply(CreateBankFiles())
    collection, payout = sorted(folder.glob("payments/*"))
    payout.rename(tmp_path / "uploaded.xml")
    apply(WithdrawBankFile(collection.name), accept=["file_maybe_sent"])
    collection.unlink()
    apply(ImportReadings([day_file(tmp_path, date(2026, 7, 1), sun=1.5, ben=True)]))
    apply(CancelDocument("2026-0001"))
    apply(ClosePeriod("2026-06"))
    make_overdue(billed)
    apply(Remind())
    assert any(folder.glob("reminders/*"))
    apply(RecordCashPayment("2026-0003", 10, billed.today))
    apply(WriteOff(["2026-0003"]))
    apply(ClosePeriod("2026-07"))
    apply(CreateBankFiles())
    secrets = ["Ada Moser", "Ben Kern", "Sun GmbH", "Sonnfeld", ADA_IBAN, BEN_IBAN, SUN_IBAN]
    secrets += [ADA, BEN, SUN]
    assert all(find_files(folder, [text.encode()]) for text in secrets), "the search is blind"
    secrets += [*map(str.lower, secrets), "2026-0001", "office.sqlite"]
    assert find_files(billed.disk, [text.encode() for text in secrets]) == []
    names = "\n".join(str(path.relative_to(billed.disk)) for path in billed.disk.rglob("*"))
    assert [text for text in secrets if text in names] == []


def test_a_move_raises_no_alarm_and_is_restored(billed):
    run("community", "move", billed.folder, "--market", "auction", "--start", "2099-01-01")
    assert (billed.copy(), read_state(billed.folder)) == (set(), "current")
    restored, codes = billed.restore()
    assert codes == set()
    assert Office.open(restored).genesis == Office.open(billed.folder).genesis
    (genesis,) = restored.glob("predecessors/*/genesis.json")
    genesis.unlink()  # No generation could be restored without it.
    assert billed.copy(restored) == {"files_damaged"}
    assert genesis.relative_to(restored).as_posix() in billed.read_generations(restored)[-1]


def test_a_key_change_raises_no_alarm(billed):
    replace_key(Office.open(billed.folder), unlock(billed.folder / KEY), b"a long new sentence")
    assert (billed.copy(), read_state(billed.folder)) == (set(), "current")
    assert list_held(billed.folder) == []


def test_a_rehearsal_leaves_the_real_copy_alone(site, tmp_path):
    make_copy(site.folder, tmp_path / "rehearsal")
    site.move_member("Probegasse 1", tmp_path / "rehearsal")
    assert ALARMS.isdisjoint(site.move_member("Feldweg 1"))
    assert read_street(site.restore()[0]) == "Feldweg 1"


def test_a_letter_that_an_interrupted_command_left_is_no_damage(billed, monkeypatch):
    write = reminder_letters.write_atomically

    def write_and_fail(*arguments):
        write(*arguments)
        raise StoreError("the disk is full")

    make_overdue(billed)
    with monkeypatch.context() as patch, pytest.raises(StoreError):  # noqa: PT012
        patch.setattr(reminder_letters, "write_atomically", write_and_fail)
        billed.apply(Remind())
    assert billed.copy() == set()
    billed.pass_days(1)
    assert ALARMS.isdisjoint(billed.apply(Remind()))
    (letter := billed.folder / "reminders/reminder-0001.pdf").write_bytes(letter.read_bytes()[:99])
    assert billed.copy() == {"files_damaged"}
