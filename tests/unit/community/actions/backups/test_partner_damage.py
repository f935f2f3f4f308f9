"""Damage on the office's disk: the partners' copy keeps it out, and a takeover gets around it."""

import io
import random
import sqlite3
from contextlib import closing
from pathlib import Path
from unittest.mock import patch

import pytest
from msgspec.structs import replace
from tests.support.trading_community import run
from tests.unit.apps.cli.small_run import call
from tests.unit.community.actions.backups import test_partner_copy
from tests.unit.community.actions.backups.test_partner_copy import PERIOD, extract, read_records

from gridpact.apps.cli.office.backups import takeover as commands
from gridpact.community.actions.backups import takeover
from gridpact.community.actions.backups.copier import secure_records, update_copy
from gridpact.community.actions.backups.office_key import decrypt_with_recovery_code, replace_key
from gridpact.community.actions.backups.records import OFFICE_ONLY, RECOVERY, stamp_records
from gridpact.community.backups.targets.local_state import read_target_status
from gridpact.community.database.migrations import FORMAT
from gridpact.community.database.versions import DATABASE
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, SETTINGS, Office
from gridpact.community.trading.agents import may_sign_for
from gridpact.community.views.backups.office_copy import open_store, read_partner_status
from gridpact.core.errors import StoreError
from gridpact.core.files import walk_files
from gridpact.node.office_copy.encryption import CopyWriter, seal_box
from gridpact.node.office_copy.heads import SignedHead, encode_for_signing
from gridpact.node.office_copy.store import PARTS
from gridpact.node.signer.keyfile import PASSPHRASE, unlock, unlock_with
from gridpact.operations.doctor.disk import check_office_files

pytestmark = pytest.mark.usefixtures("quick_keys")
founded, partners = test_partner_copy.founded, test_partner_copy.partners
FIRST, SECOND = (f"documents/{PERIOD}/2026-000{number}.pdf" for number in (1, 2))
NOISE = random.Random(1).randbytes(4096)
DAMAGE = {
    "noise": (FIRST, lambda data: NOISE[: len(data)]),
    "quotation mark": (SETTINGS, lambda data: data.replace(b'\nname = "', b"\nname = ", 1)),
    "corrupt": (DATABASE, lambda data: data[:8192] + NOISE + data[12288:]),
    "emptied": (DATABASE, lambda _: b""),
}


def damage(folder, kind):
    name, change = DAMAGE[kind]
    (folder / name).write_bytes(change((folder / name).read_bytes()))
    return name


def copy_checked(partners):
    assert update_copy(partners.office, unlock_with(partners.office / KEY))
    partners.exchange()


def copy_unchecked(partners, **changes):
    """Make a copy as release 0.3 does, whatever the files contain."""
    folder = partners.office
    store, key = open_store(folder), unlock_with(folder / KEY)
    last, writer, names = store.read_head(), CopyWriter(store, key, None), stamp_records(folder)
    for name in names:
        content = io.BytesIO((folder / name).read_bytes())
        writer.add_file(name, "", content, is_office_only=name in OFFICE_ONLY)
    root = writer.write_index(names)
    head = replace(
        last.head,
        serial=last.head.serial + 1,
        ancestors=[last.position.id, *last.head.ancestors],
        root=root.id,
        readers=[(reader, seal_box(root.key, reader)) for reader, _ in last.head.readers],
        **changes,
    )
    store.commit(SignedHead(head, key.sign(encode_for_signing(head))))
    partners.exchange()


def add_row(folder, text):
    run("community", "row", "add", folder, "Ben Kern", text, "--amount", 30)


def lose_office(partners):
    partners.offline = {"operator"}
    partners.adopt("--hand-over")


def take_over(folder, *options):
    """Run the command, and return its output and the codes of the takeover's findings."""
    with patch.object(takeover, "secure_takeover", wraps=takeover.secure_takeover) as secure:
        output = run("community", "takeover", folder, *options)
    assert read_partner_status(folder).state == "current"
    return output, {finding.code for finding in secure.call_args.args[1].findings}


def read_files(folder):
    """Return all files but the locks, which stay empty."""
    return {path: path.read_bytes() for path in walk_files(folder) if path.name != ".lock"}


@pytest.mark.parametrize(
    ("kind", "remedy"),
    [
        ("noise", ["copy", "--repair"]),
        ("quotation mark", ["copy", "--repair"]),
        ("corrupt", ["takeover"]),
        ("emptied", ["takeover"]),
    ],
)
def test_damage_is_reported_and_never_reaches_the_partners(partners, tmp_path, kind, remedy):
    office = partners.office
    run("community", "close", office, PERIOD)
    good = read_records(office)
    name = damage(office, kind)
    codes = {finding.code for finding in secure_records(office, unlock(office / KEY))}
    partners.exchange()
    # A first line with "!" would mean that only the extraction has repaired the copy.
    printed = run("community", "copy", partners.third, "--extract", tmp_path / "out", "--recover")
    assert (read_records(tmp_path / "out"), printed.startswith("!")) == (good, False)
    if kind == "emptied":
        assert ("copy_behind" in codes, read_partner_status(office).state) == (True, "diverged")
    else:
        assert ("files_damaged" in codes, read_partner_status(office).damaged) == (True, [name])
        assert [name in finding.message for finding in check_office_files(office)] == [True]
    if kind == "corrupt":
        assert "takeover" in call("community", "copy", office, "--repair").err
    run("community", remedy[0], office, *remedy[1:])
    partners.exchange()
    assert [read_records(office)[name] for name in (FIRST, SETTINGS)] == [
        good[FIRST],
        good[SETTINGS],
    ]
    status = read_partner_status(office)
    assert (status.state, status.damaged, list(check_office_files(office))) == ("current", [], [])


def test_a_person_can_accept_a_changed_invoice_but_no_broken_settings(partners, tmp_path):
    office = partners.office
    run("community", "close", office, PERIOD)
    (office / FIRST).write_bytes(b"%PDF with a stamp")
    (office / SECOND).unlink()
    (office / RECOVERY).write_bytes(NOISE)
    copy_checked(partners)
    assert read_partner_status(office).damaged == [FIRST, SECOND]
    run("community", "copy", office, "--replace", "--accept", "copy_discarded")
    good = read_records(office)
    assert read_partner_status(office).damaged == []
    damage(office, "quotation mark")
    assert call("community", "copy", office, "--replace").code == 2
    partners.exchange()
    assert read_records(extract(partners.third, tmp_path / "out", "--recover")) == good


@pytest.mark.parametrize("kind", ["corrupt", "emptied"])
def test_a_takeover_falls_back_to_the_last_good_generation(partners, tmp_path, kind):
    office, deputy = partners.office, partners.deputy
    partners.name_deputy(deputy)
    for text in ("Wallbox", "Cable"):
        add_row(office, text)
        copy_checked(partners)
    good = read_records(office)
    damage(office, kind)
    for _ in range(2):
        partners.pass_days(1)
        copy_unchecked(partners)
    assert read_records(extract(deputy, tmp_path / "out")) == good
    lose_office(partners)
    output, codes = take_over(deputy)
    assert (codes, output.count(DATABASE)) == ({"generation_skipped", "copy_incomplete"}, 2)
    assert "Cable" in run("community", "row", "list", deputy)


def test_single_damaged_files_do_not_cost_their_generation(partners):
    office, deputy = partners.office, partners.deputy
    partners.name_deputy(deputy)
    copy_checked(partners)
    run("community", "close", office, PERIOD)
    good = read_records(office)
    (office / SECOND).write_bytes(NOISE)
    copy_unchecked(partners)
    partners.pass_days(1)  # The only generation with invoices has lost the second one.
    add_row(office, "Wallbox")
    for kind in ("noise", "quotation mark"):
        damage(office, kind)
    copy_unchecked(partners)
    lose_office(partners)
    assert take_over(deputy)[1] == {"files_damaged"}
    assert "Wallbox" in run("community", "row", "list", deputy)
    records = read_records(deputy)
    assert [records.get(name) for name in (FIRST, SECOND, SETTINGS)] == [
        good[FIRST],
        None,
        good[SETTINGS],
    ]
    run("community", "close", deputy, PERIOD)
    assert (deputy / SECOND).read_bytes() == good[SECOND]


def test_an_older_generation_may_need_an_earlier_code(partners, founded):
    office, new = partners.office, partners.third
    add_row(office, "Wallbox")
    copy_checked(partners)
    partners.pass_days(1)
    code = replace_key(Office.open(office), unlock(office / KEY), b"new")
    damage(office, "corrupt")
    with patch.dict("os.environ", {PASSPHRASE: "new"}):
        copy_unchecked(partners)
        partners.pass_days(1)
        copy_unchecked(partners, recovery_file=NOISE[:500])
    partners.offline = {"operator"}
    before = read_files(new)
    # An earlier code alone must not choose an earlier generation.
    with patch.object(commands, "_ask_code", side_effect=[founded[1]]):
        assert call("community", "takeover", new, "--recover").code == 2
    assert read_files(new) == before
    with patch.object(commands, "_ask_code", side_effect=[code, founded[1]]):
        assert "generation_skipped" in take_over(new, "--recover")[1]
    assert "Wallbox" in run("community", "row", "list", new)
    assert all(may_sign_for(Office.open(new), person) for person in read_people(new))


@pytest.mark.parametrize("obstacle", ["missing part", "later release"])
def test_a_copy_that_may_still_be_good_is_skipped_only_on_request(partners, obstacle):
    office, deputy = partners.office, partners.deputy
    partners.name_deputy(deputy)
    copy_checked(partners)
    if obstacle == "later release":
        with closing(sqlite3.connect(office / DATABASE)) as db:
            db.execute(f"PRAGMA user_version = {FORMAT + 1}")
    copy_unchecked(partners)
    lose_office(partners)
    if obstacle == "missing part":
        store = open_store(deputy)
        (store.folder / PARTS / store.read_head().head.root.hex()).unlink()
    before = read_files(deputy)
    assert "--accept-older" in call("community", "takeover", deputy).err
    assert read_files(deputy) == before
    assert "generation_skipped" in take_over(deputy, "--accept-older")[1]


def test_without_a_good_generation_the_validator_stays_as_it_was(partners, tmp_path):
    office, deputy = partners.office, partners.deputy
    copy_checked(partners)  # The deputy's key does not open this generation.
    partners.name_deputy(deputy)
    copy_checked(partners)
    good = read_records(office)
    damage(office, "corrupt")
    copy_unchecked(partners)
    lose_office(partners)
    before = read_files(deputy)
    failure = call("community", "takeover", deputy)
    assert (failure.code, DATABASE in failure.err, "--recover" in failure.err) == (2, True, True)
    assert (read_files(deputy), (deputy / takeover.STAGING).exists()) == (before, False)
    saved = extract(deputy, tmp_path / "saved")
    assert (saved / DATABASE).read_bytes() == (office / DATABASE).read_bytes()
    take_over(deputy, "--recover")
    assert read_records(deputy)[SETTINGS] == good[SETTINGS]


@pytest.mark.parametrize("options", [[], ["--recover"]])
def test_a_takeover_that_fails_at_each_step_is_finished_by_a_repetition(partners, options):
    office, new = partners.office, partners.deputy
    partners.name_deputy(new)
    run("community", "close", office, PERIOD)
    partners.offline = {"operator"}
    if not options:
        partners.adopt("--hand-over")
    rename = Path.rename

    def rename_all_but_settings(path, target):
        if target == new / SETTINGS:
            raise OSError(28, "No space left on device")
        return rename(path, target)

    steps = "stop_runs", "write_atomically", "key_changes", "confirm_restore", "update_copy"
    failures = [patch.object(takeover, name, side_effect=StoreError("killed")) for name in steps]
    failures.insert(1, patch.object(Path, "rename", rename_all_but_settings))
    for failure in failures:
        with failure:
            outcome = call("community", "takeover", new, *options)
        assert outcome.code
        assert "killed" in outcome.err or "No space" in outcome.err, outcome.err
    code = take_over(new, *options)[0].partition("recovery code: ")[2].split()[0]
    assert decrypt_with_recovery_code(new, code).public == unlock_with(new / KEY).public
    assert all(may_sign_for(Office.open(new), person) for person in read_people(new))
    assert read_records(new)[FIRST] == read_records(office)[FIRST]


@pytest.mark.parametrize("is_complete", [True, False])
def test_a_takeover_in_place_continues_the_target(partners, tmp_path, is_complete):
    office = partners.office
    (target := tmp_path / "stick").mkdir()
    run("community", "copy", office, "--to", target)
    copy_checked(partners)
    if is_complete:
        run("community", "close", office, PERIOD)
    else:  # Only the target gets the invoices.
        with patch("gridpact.community.actions.backups.copier.update_copy", return_value=False):
            run("community", "close", office, PERIOD)
    (office / DATABASE).unlink()
    update_copy(office, unlock(office / KEY))
    before = read_files(target)
    take_over(office)
    status = read_target_status(office)
    if is_complete:
        assert (status.state, status.damaged) == ("current", [])
        assert status.head.head.recovery_file == (office / RECOVERY).read_bytes()
    else:
        assert (status.state, read_files(target)) == ("diverged", before)
