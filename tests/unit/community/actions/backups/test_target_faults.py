"""The copy makes progress on a server that is busy, locks files or rejects the login."""

import shutil
import ssl
import subprocess
import sys
import time
from dataclasses import replace
from itertools import count, pairwise
from random import Random
from types import SimpleNamespace

import pytest
from tests.support.clock import freeze_clock
from tests.support.copied_office import CopiedOffice, build_with_june, read_state, read_street
from tests.support.faulty_webdav import DROP, run_faulty_server
from tests.support.imap_server import make_certificate

from gridpact.community.actions.backups import target_copier
from gridpact.community.actions.backups.office_copy import ChooseTarget
from gridpact.community.actions.backups.target_copier import update_target, update_with_retries
from gridpact.community.actions.billing.documents import CancelDocument
from gridpact.community.backups.targets import types, webdav
from gridpact.community.backups.targets.journal import JOURNAL, RESUME_DAYS
from gridpact.community.backups.targets.local_state import FOLDER, read_pause, read_undeleted
from gridpact.community.backups.targets.store import CONNECTIONS, probe_target
from gridpact.community.folder_lock import is_locked
from gridpact.community.views.backups.office_copy import check_deletions
from gridpact.core.codec import decode
from gridpact.core.tls import create_tls_context
from gridpact.node.office_copy.store import CHUNK_BYTES, GENERATION_DAYS, Part

PIECES = 40
SCAN = Random(0).randbytes(PIECES * CHUNK_BYTES)


@pytest.fixture
def server(tmp_path, monkeypatch):
    monkeypatch.setattr(types, "SHORT_PAUSES_S", [0] * len(types.SHORT_PAUSES_S))
    with run_faulty_server(tmp_path / "server") as running:
        yield running


@pytest.fixture
def site(tmp_path, server):
    site = CopiedOffice(tmp_path, build_with_june)
    site.disk, site.target = server.disk, server.target
    site.apply(ChooseTarget(site.target))
    server.log.clear()
    return site


def limit_uploads(server, allowed, status=503):
    """Store only half of each upload after the allowed ones."""
    uploads = count()
    server.fault = lambda method, _: (
        method == "PUT" and next(uploads) >= allowed and (status, "during")
    )


def reject_deletions(method, _):
    return method == "DELETE" and (423, "before")


def count_uploads(server):
    return sum(method == "PUT" and status == 200 for method, _, status in server.log)


def interrupt_copy(site, server, status=503):
    """Return the parts that an unfinished copy of a large file has left."""
    before = site.list_parts()
    (site.folder / "scan.bin").write_bytes(SCAN)
    limit_uploads(server, 10, status)
    assert site.copy() == {"copy_behind"}
    return site.list_parts() - before


def check_scan(site):
    restored, codes = site.restore()
    assert ((restored / "scan.bin").read_bytes() == SCAN, codes) == (True, set())


@pytest.mark.parametrize("seed", range(2))
def test_a_month_reaches_a_server_that_fails_one_request_in_ten(site, server, seed):
    rng = Random(seed)
    site.apply(ChooseTarget(None))
    shutil.rmtree(server.disk)
    statuses, moments = (423, 429, 500, 502, 503, 504, DROP), ("before", "during", "after")
    server.fault = lambda *_: rng.random() < 0.1 and (rng.choice(statuses), rng.choice(moments))
    (site.folder / "scan.bin").write_bytes(SCAN)
    for action in (ChooseTarget(site.target), CancelDocument("2026-0001")):
        assert "copy_behind" not in site.apply(action)
    check_scan(site)
    for path in site.folder.glob("documents/*/*"):
        restored = site.parent / "restored" / path.relative_to(site.folder)
        assert restored.read_bytes() == path.read_bytes()
    assert server.trash == []


def test_every_method_may_be_repeated_after_it_took_effect(site, server):
    seen = set()
    site.apply(ChooseTarget(None))
    shutil.rmtree(server.disk)
    server.fault = lambda *request: request not in seen and (seen.add(request) or (502, "after"))
    assert "copy_behind" not in site.apply(ChooseTarget(site.target))
    assert (site.restore()[1], len({method for method, _ in seen})) == (set(), 5)


def test_a_copy_resumes_after_growing_pauses_without_a_lock(site, server, monkeypatch):
    def pause(seconds):
        assert not is_locked(site.folder)
        assert not is_locked(site.folder / FOLDER)
        pauses.append(seconds)
        limit_uploads(server, 12, 429)

    pauses, server.retry_after = [], "3"
    monkeypatch.setattr(target_copier, "time", SimpleNamespace(time=time.time, sleep=pause))
    interrupt_copy(site, server)
    update_with_retries(site.folder)
    assert (read_state(site.folder), pauses) == ("current", [3, 4, 8])
    assert count_uploads(server) <= PIECES + 5
    nonces = [decode(Part, path.read_bytes()).stream[:24] for path in site.list_parts()]
    assert len(nonces) == len(set(nonces))
    server.fault = None
    check_scan(site)


def test_a_killed_copy_resumes(site, server):
    def kill(method, _):
        if method == "PUT" and count_uploads(server) >= 30:
            process.kill()
            return DROP, "during"
        return None

    (site.folder / "scan.bin").write_bytes(SCAN)
    server.fault = kill
    command = [sys.executable, "-m", "gridpact", "community", "copy", site.folder]
    with subprocess.Popen(command) as process:
        assert process.wait() != 0
    assert count_uploads(server) == 30
    server.fault = None
    assert site.copy() == set()
    assert count_uploads(server) <= PIECES + 5 + 2 * CONNECTIONS
    check_scan(site)


@pytest.mark.parametrize("loss", ["journal", "parts"])
def test_a_damaged_journal_or_a_lost_part_is_not_trusted(site, server, loss):
    parts, journal = interrupt_copy(site, server), site.folder / FOLDER / JOURNAL
    if loss == "journal":
        day, *lines = journal.read_text().split("\n")
        wrong_keys = [f"{line[:90]}00000000{line[98:]}" for line in lines]
        journal.write_text("\n".join([day, *wrong_keys])[:-9])
    else:
        for path in parts:
            path.unlink()
    server.fault = None
    assert site.copy() == set()
    check_scan(site)


@pytest.mark.parametrize("end", ["unchanged", "changed", "expired", "full"])
def test_the_abandoned_parts_of_erased_data_are_deleted_with_their_keys(site, server, end):
    parts = interrupt_copy(site, server, 507 if end == "full" else 503)
    (site.folder / "scan.bin").unlink()
    if end != "unchanged":
        (site.folder / "notes.txt").write_text("A change.")
    if end == "expired":
        site.pass_days(RESUME_DAYS)
    elif end != "full":
        server.fault = None
    site.copy()
    assert parts.isdisjoint(site.list_parts())
    assert all("\n" not in path.read_text() for path in (site.folder / FOLDER).glob(JOURNAL))


def test_failed_deletions_stop_no_copy_and_are_reported_after_30_days(site, server):
    server.fault = reject_deletions
    for street in ("Bachweg 1", "Waldweg 1", "Feldweg 1"):
        assert "copy_behind" not in site.move_member(street)
    for days, codes in ((GENERATION_DAYS - 1, []), (1, ["deletion_overdue"])):
        site.pass_days(days)
        assert site.copy() == set()
        assert [finding.code for finding in check_deletions(site.folder)] == codes
    paths = list(read_undeleted(site.folder))
    locked = paths[: CONNECTIONS + 1]
    server.fault = lambda method, path: path[1:] in locked and reject_deletions(method, path)
    for _ in range(3):
        update_target(site.folder, checks=True)
    assert [path for path in paths if (site.disk / path).exists()] == locked
    for path in locked:
        (site.disk / path).unlink()
    update_target(site.folder, checks=True)
    assert (check_deletions(site.folder), read_street(site.restore()[0])) == ([], "Feldweg 1")


def test_an_expired_generation_that_stays_is_reported_at_once(site, server):
    site.move_member("Feldweg 1")
    server.fault = reject_deletions
    site.pass_days(GENERATION_DAYS)
    assert (site.copy(), len(check_deletions(site.folder))) == (set(), 1)


def test_an_unanswered_head_that_cannot_be_deleted_is_no_other_office(site, server):
    def fail(method, path):
        is_head = method == "PUT" and "/heads/" in path
        return (504, "after") if is_head else reject_deletions(method, path)

    server.fault = fail
    for street in ("Bachweg 1", "Waldweg 1", "Feldweg 1"):
        assert "copy_behind" in site.move_member(street)
    server.fault = reject_deletions
    assert (site.copy(), read_street(site.restore()[0])) == (set(), "Feldweg 1")


def test_a_rotten_part_that_cannot_be_deleted_is_not_used_again(site, server):
    for path in site.list_parts():
        path.write_bytes(b"rotten")
    site.pass_days(1)
    server.fault = lambda method, _: method in {"PUT", "DELETE"} and (423, "before")
    assert site.copy() == {"copy_behind"}
    server.fault = reject_deletions
    assert (site.copy(), site.restore()[1]) == (set(), set())


def test_a_part_that_cannot_be_read_back_stops_no_copy(site, server):
    site.pass_days(1)
    server.fault = lambda method, _: method == "GET" and (429, "before")
    assert "copy_behind" not in site.move_member("Feldweg 1")


@pytest.mark.parametrize("remedy", ["new password", "copy now"])
def test_a_rejected_login_is_repeated_rarely_and_a_correction_at_once(site, server, remedy):
    server.password, start_s, minutes = "second", int(time.time()), []
    (site.folder / "notes.txt").write_text("A change.")
    for minute in range(150):
        freeze_clock(start_s + 60 * minute)
        update_target(site.folder)
        minutes += [minute] * (len(server.log) - len(minutes))
    assert [later - earlier for earlier, later in pairwise(minutes)] == [5, 5, 10, 20, 40, 60]
    if remedy == "new password":
        site.apply(ChooseTarget(server.target))
    else:
        server.password = site.target.password
        update_with_retries(site.folder)
    assert (read_state(site.folder), read_pause(site.folder)) == ("current", None)


def test_a_server_is_trusted_once_the_system_has_its_certificate(tmp_path, monkeypatch):
    (pem := tmp_path / "server.pem").write_bytes(make_certificate())
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(pem)
    for name in ("SSL_CERT_FILE", "SSL_CERT_DIR"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setattr(webdav, "_get_tls_context", create_tls_context)
    with run_faulty_server(tmp_path / "server", tls) as server:
        target = replace(server.target, address=server.target.address.replace("http", "https"))
        with pytest.raises(types.TargetError):
            probe_target(target)
        assert server.log == []
        monkeypatch.setattr(
            ssl.SSLContext, "set_default_verify_paths", lambda self: self.load_verify_locations(pem)
        )
        probe_target(target)
