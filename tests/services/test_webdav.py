"""A community copies its records to Debian's Apache, also when that is full, slow or gone."""

import shutil
from contextlib import closing, contextmanager
from datetime import date
from itertools import count
from threading import Lock

import pytest
from lxml import etree
from tests.support.community_folder import ADA, BEN, SUN
from tests.support.monthly_run import (
    AUGUST_3,
    JULY,
    JULY_3,
    JUNE,
    MEMBERS,
    NUMBERS,
    TREASURER,
    build_community,
    list_invoiced_addresses,
    list_numbers,
    open_session,
    serve_mail,
)
from tests.support.questions import perform
from tests.support.sepa_office import ADA_IBAN, BEN_IBAN, SUN_IBAN, book_entries, configure
from tests.support.waiting import extend_deadlines
from tests.support.webdav_server import PASSWORD, run_webdav_server

from gridpact.community.actions.backups.office_copy import ChooseTarget
from gridpact.community.actions.backups.office_key import new_code
from gridpact.community.actions.backups.restoration import stage_copy
from gridpact.community.actions.backups.target_copier import update_target
from gridpact.community.actions.monthly_run.approval import ApproveRun, ContinueRun
from gridpact.community.actions.requests import Request
from gridpact.community.backups.targets import types, webdav
from gridpact.community.backups.targets.local_state import read_choice, read_failure
from gridpact.community.backups.targets.webdav import WebDavStorage
from gridpact.community.office import KEY, Office
from gridpact.community.views.backups.office_copy import check_target, list_held_back, read_status
from gridpact.core.errors import InputError

ALL_NUMBERS = [f"2026-{number:04}" for number in range(1, 7)]
PERSONAL = (
    "Moser",
    "Sun GmbH",
    "Ben Kern",
    "Sonnfeld",
    ADA_IBAN,
    BEN_IBAN,
    SUN_IBAN,
    ADA,
    BEN,
    SUN,
)
SHORT_TIMEOUT_S = 0.05
"""It applies only while the server is paused, and so can never answer."""


class Treasurer:
    """Works in a community's folder, and reaches its members by a mail server."""

    def __init__(self, folder, code, mail):
        self.folder, self.code, self.mail = folder, code, mail

    def perform(self, action, day=JULY_3):
        return perform(action, open_session(self.folder, day), Request("web", "office"))

    def list_sepa_texts(self, path):
        roots = map(etree.parse, sorted(self.folder.glob("payments/*.xml")))
        query = ".//{*}" + path.replace("/", "/{*}")
        return [element.text for root in roots for element in root.iterfind(query)]

    def book_june(self):
        ids, amounts = self.list_sepa_texts("EndToEndId"), (96, 96, -160)
        entries = zip(amounts, ids, (ADA_IBAN, BEN_IBAN, SUN_IBAN), strict=True)
        book_entries(Office.open(self.folder), date(2026, 7, 20), entries, today=AUGUST_3)

    def lose_folder_and_restore(self, target):
        shutil.rmtree(self.folder)
        restoration = stage_copy(self.folder, target, self.code)
        assert restoration.is_newest
        assert restoration.findings + restoration.install(is_complete=True) == []

    def check_both_months(self):
        assert list_numbers(self.folder) == ALL_NUMBERS
        assert list_invoiced_addresses(self.mail) == sorted(2 * MEMBERS)
        assert sorted(self.list_sepa_texts("InstdAmt")) == [*4 * ["0.96"], *2 * ["1.60"]]
        for tag, number in (("MsgId", 4), ("PmtInfId", 4), ("EndToEndId", 6)):
            ids = self.list_sepa_texts(tag)
            assert len(ids) == len(set(ids)) == number
        assert (read_status(self.folder).state, list_held_back(self.folder)) == ("current", [])


@pytest.fixture(autouse=True)
def _patient_client():
    with extend_deadlines((types, "TIMEOUT_S")):
        yield


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    folder = build_community(tmp_path_factory.mktemp("webdav"))
    return folder, new_code(folder / KEY, None)


@pytest.fixture
def treasurer(original, tmp_path):
    folder = shutil.copytree(original[0], tmp_path / "c")
    with serve_mail() as mail:
        settings = {"server": '"127.0.0.1"', "port": mail.server_address[1]}
        configure(Office.open(folder), email=f'"{TREASURER}"', **settings)
        yield Treasurer(folder, original[1], mail)


@pytest.fixture
def server():
    with run_webdav_server() as running:
        yield running


def read_files(folder):
    """Return the documents, and the SEPA files that have their final names."""
    paths = [*folder.glob("documents/*/*.pdf"), *folder.glob("payments/*.xml")]
    return {path.relative_to(folder): path.read_bytes() for path in paths}


def list_codes(error):
    return [problem.code for problem in error.value.problems]


def search_personal_data(folder):
    paths = list(folder.rglob("*"))
    contents = [
        str(path).encode() + (path.read_bytes() if path.is_file() else b"") for path in paths
    ]
    return {text for text in PERSONAL if any(text.encode() in content for content in contents)}


def test_a_lost_folder_is_restored_and_bills_the_next_month(treasurer, server):
    target = server.make_target("dav/Kopien für Süd & Ost")
    treasurer.perform(ChooseTarget(target))
    assert treasurer.perform(ApproveRun(JUNE)).result.undone == []
    june = read_files(treasurer.folder)
    assert (len(june), list_invoiced_addresses(treasurer.mail)) == (5, MEMBERS)

    treasurer.lose_folder_and_restore(target)
    assert read_files(treasurer.folder) == june
    treasurer.book_june()
    assert treasurer.perform(ApproveRun(JULY), AUGUST_3).result.undone == []
    treasurer.check_both_months()

    assert list(server.disk.glob("dav/Kopien für Süd & Ost/gridpact-*/heads/*"))
    assert search_personal_data(treasurer.folder) == set(PERSONAL)
    assert search_personal_data(server.disk) == set()


def test_an_address_copied_from_a_browser_names_the_same_folder(treasurer, server):
    treasurer.perform(ChooseTarget(server.make_target("dav/f%C3%BCr%20uns/")))
    treasurer.lose_folder_and_restore(server.make_target("dav/für uns"))
    assert [path.name for path in (server.disk / "dav").iterdir()] == ["für uns"]


@pytest.mark.parametrize(
    ("path", "password", "reason"),
    [
        ("dav/copies", "wrong", webdav._LOGIN),
        ("blog", PASSWORD, webdav._NO_WEBDAV),
        ("dav/no/parent", PASSWORD, webdav._MISSING),
        ("dav/notes.txt", PASSWORD, webdav._MISSING),
        ("moved/copies", PASSWORD, None),
    ],
    ids=["wrong-password", "no-webdav", "no-parent", "file", "redirect"],
)
def test_an_unusable_target_is_rejected(treasurer, server, tmp_path, path, password, reason):
    (server.disk / "dav" / "notes.txt").write_text("This is no folder.")
    target = server.make_target(path, password)
    with pytest.raises(InputError) as error:
        treasurer.perform(ChooseTarget(target))
    assert list_codes(error) == ["target_unusable"]
    assert reason in (None, error.value.problems[0].message_source)
    assert read_choice(treasurer.folder) is None
    assert [path.name for path in (server.disk / "dav").iterdir()] == ["notes.txt"]

    with pytest.raises(InputError) as error:
        stage_copy(tmp_path / "restored", target, treasurer.code)
    assert list_codes(error) == ["copy_missing" if reason is webdav._MISSING else "target_unusable"]
    assert not (tmp_path / "restored").exists()


@contextmanager
def fail_before_upload(folder, number, fail, *, is_silent):
    """Call `fail` just before the nth upload into a folder of the copy."""
    write, uploads, lock = WebDavStorage.write, count(1), Lock()

    def fail_and_write(storage, path, data):
        with lock:  # No other upload is under way, so each one is clearly before or after.
            if f"/{folder}/" in path and next(uploads) == number:
                fail()
                if is_silent:
                    patch.setattr(types, "TIMEOUT_S", SHORT_TIMEOUT_S)
            write(storage, path, data)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(WebDavStorage, "write", fail_and_write)
        yield


@pytest.mark.parametrize("fault", ["full", "slow", "gone"])
def test_files_wait_for_a_failed_server_and_leave_once_it_is_back(treasurer, fault):
    folder, is_silent = treasurer.folder, fault == "slow"

    def check_held_back(action):
        outcome = treasurer.perform(action, AUGUST_3)
        assert "copy_unconfirmed" in {finding.code for finding in outcome.findings}
        assert [finding.code for finding in check_target(folder)] == ["copy_behind"]
        assert reason in (None, read_failure(folder).reason)
        assert list_invoiced_addresses(treasurer.mail) == MEMBERS
        assert len(treasurer.list_sepa_texts("MsgId")) == 2
        assert sorted(path.suffix for path in list_held_back(folder)) == 3 * [".pdf"] + 2 * [".xml"]

    def list_restorable_numbers():
        restoration = stage_copy(folder.with_name("trial"), target, treasurer.code)
        with restoration.cleanup:
            assert restoration.findings == []
            assert june.items() <= read_files(restoration.staging).items()
            return list_numbers(restoration.staging)

    with run_webdav_server(has_own_disk=fault == "full") as server:
        fail, recover = {
            "full": (lambda: server.set_free_space(0), lambda: server.set_free_space(2**25)),
            "slow": (server.pause, server.resume),
            "gone": (server.kill, server.start),
        }[fault]
        reason = {"full": webdav._FULL, "slow": webdav._SLOW}.get(fault)
        treasurer.perform(ChooseTarget(target := server.make_target()))
        treasurer.perform(ApproveRun(JUNE))
        treasurer.book_june()
        june = read_files(folder)

        with fail_before_upload("parts", 4, fail, is_silent=is_silent):
            check_held_back(ApproveRun(JULY))
            check_held_back(ContinueRun(JULY))  # Now the server has failed before the copy begins.
        recover()
        assert list_restorable_numbers() == NUMBERS

        with fail_before_upload("heads", 1, fail, is_silent=is_silent):
            check_held_back(ContinueRun(JULY))
        recover()
        # A paused server has received the head, and stores it at some time after it resumes.
        assert list_restorable_numbers() in (NUMBERS, ALL_NUMBERS if is_silent else NUMBERS)

        assert treasurer.perform(ContinueRun(JULY), AUGUST_3).result.undone == []
        update_target(folder)
        treasurer.check_both_months()
        both = read_files(folder)
        treasurer.lose_folder_and_restore(target)
        assert read_files(folder) == both


def test_a_head_that_arrives_after_its_retry_is_not_taken_for_another_office(treasurer, server):
    folder, write, delayed = treasurer.folder, WebDavStorage.write, []
    treasurer.perform(ChooseTarget(target := server.make_target()))

    def delay_head(storage, path, data):
        if "/heads/" in path:
            delayed.append((path, data))
            raise types.TargetError(webdav._SLOW)
        write(storage, path, data)

    (folder / "notes.txt").write_text("A change.")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(WebDavStorage, "write", delay_head)
        update_target(folder)
    update_target(folder)
    with closing(WebDavStorage(target)) as storage:
        storage.write(*delayed[0])
    update_target(folder, checks=True)
    assert read_status(folder).state == "current"
