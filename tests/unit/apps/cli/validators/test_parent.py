"""Communities anchor on a parent chain, by commands and through its web app."""

import json
import shutil
import socket
import time
from contextlib import closing
from types import SimpleNamespace

import httpx
import pytest
from tests.support import trading_community
from tests.support.clock import clock_at
from tests.support.community_folder import ADA, TABLE, join, month, new_office
from tests.support.node_runs import wait_until
from tests.support.served_site import serving
from tests.support.trading_community import run
from tests.support.waiting import HANG_S
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.member.member_client import browse

from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.duties import add_duties
from gridpact.community.actions.backups.records import is_record
from gridpact.community.actions.governance import anchoring
from gridpact.community.actions.settings.settings_file import (
    SettingsText,
    check_settings,
    read_settings_text,
)
from gridpact.community.actions.succession.rehearsal import make_copy
from gridpact.community.backups.origin import ORIGIN
from gridpact.community.office import Office
from gridpact.community.settings import read_settings
from gridpact.community.views.governance.anchoring import (
    ANCHOR_KEY,
    ANCHORING,
    CONTACT,
    check_anchors,
    read_contact,
)
from gridpact.core.codec import encode
from gridpact.core.errors import InputError
from gridpact.core.files import OWNER_ONLY, write_atomically
from gridpact.node import LedgerStore, restore_ledger
from gridpact.node.rpc.server import is_listening, rpc_socket_path
from gridpact.node.signer.keyfile import PASSPHRASE
from gridpact.node.storage.snapshot import snapshot_ledger

pytestmark = pytest.mark.usefixtures("quick_keys")
PERIOD, INVOICE = "2026-11", "documents/2026-11/2026-0001.pdf"
DATED = "--date", "2026-12-03"  # The invoice's number has the year of this date.


@pytest.fixture(scope="module")
def parent(tmp_path_factory):
    """A parent chain on one computer, which its web app runs."""
    folder = tmp_path_factory.mktemp("parent") / "region"
    run("ledger", "parent", "init", folder)
    with serving(add_duties(open_site(folder))) as server:
        wait_until(lambda: is_listening(rpc_socket_path(folder)))
        yield SimpleNamespace(folder=folder, address=server.address)


def set_parent(folder, address):
    path = folder / "community.toml"
    lines = [line for line in path.read_text().splitlines() if not line.startswith("parent =")]
    path.write_text("\n".join([f"parent = {json.dumps(address)}", *lines, ""]))


def admit(parent, folder, *options):
    """Let the parent adopt a community's request, and return the proposal's text."""
    run("ledger", "parent", "request", folder, "-o", folder.parent / "request", *options)
    return run(
        "validator",
        "proposal",
        "new",
        parent.folder,
        "--admit-community",
        folder.parent / "request",
    )


@pytest.fixture
def folder(parent, tmp_path, monkeypatch):
    """An admitted sharing community without a node, whose November is ready for `close`."""
    monkeypatch.setattr(anchoring, "COMMAND_WAIT_S", HANG_S)
    office = new_office(tmp_path)
    month(office)
    set_parent(office.folder, parent.address)
    admit(parent, office.folder, "--name", f"c-{office.genesis_hash.hex()[:8]}")
    run("ledger", "anchor", office.folder)
    return office.folder


def add_member(folder, name="Eve"):
    """Make a block that no command anchors, on which the next invoices rest."""
    join(Office.open(folder), TABLE + f"{name};{ADA[:-1]}9;Verbrauch;01.12.2026\n")


def verify(folder, source):
    return json.loads(call("verify", folder / INVOICE, "--parent", source, "--json").out)


def audit(folder, source):
    return json.loads(call("ledger", "audit", folder, "--anchored", source, "--json").out)


def list_warnings(folder):
    findings = json.loads(call("validator", "doctor", folder, "--json").out)["findings"]
    own = [item for item in findings if item["area"] == "parent chain"]
    assert own[0]["check"] == "anchor_lag"
    return {item["check"]: item["level"] for item in own if item["level"] != "ok"}


def list_anchored(parent, folder):
    chain = Office.open(folder).genesis_hash.hex()
    rows = json.loads(run("ledger", "parent", "list", parent.folder, "--json"))["ledgers"]
    return next(row for row in rows if row["chain"] == chain)


def test_a_community_learns_the_parents_engine_and_validators(parent, folder):
    history = read_contact(folder, parent.address).history
    assert (history.engine, history.validators) == ("embedded", ("operator",))


def test_closing_anchors_the_invoices_and_shows_the_parent_only_hashes(parent, folder, tmp_path):
    add_member(folder)
    run("community", "close", folder, PERIOD, *DATED)
    for source in (parent.address, parent.folder):
        assert verify(folder, source)["anchor"]["community"].startswith("c-")
        report = audit(folder, source)
        assert (report["ok"], report["anchored_height"]) == (True, report["height"])
    assert not list_warnings(folder)
    proof = tmp_path / "bill.proof"
    root = run(
        "ledger", "prove", folder, "--bill", "m1", "--anchored", parent.folder, "-o", proof
    ).split()[-1]
    run("verify", proof, "--root", root)

    with closing(LedgerStore.open(folder / "ledger", writable=False)) as store:
        private = ("energy/", "member-day/", "bill/")
        values = [encode(item.value) for key, item in store.entries() if key.startswith(private)]
        payloads = [row.sealed[32:] for row in store.all_transactions() if row.sealed]
        tip = store.tip()[1]
    needles = {ADA.lower().encode(), ADA.encode(), b"Moser", b"2026-11-", b"2026-0001"}
    needles |= {data for data in (*values, *payloads) if len(data) >= 16}
    own, seen = (
        b"".join(path.read_bytes() for path in root.rglob("*") if path.is_file())
        for root in (folder, parent.folder)
    )
    assert sum(needle in own for needle in needles) > 10
    assert tip in seen
    assert not [needle for needle in needles if needle in seen]

    run(
        "validator",
        "proposal",
        "new",
        parent.folder,
        "--expel",
        list_anchored(parent, folder)["community"],
    )
    assert json.loads(call("ledger", "anchor", folder, "--json").out)["state"] == "not_admitted"
    assert list_anchored(parent, folder)["community"] in httpx.get(parent.address).text
    assert verify(folder, parent.address)["ok"]


def test_verify_rejects_an_invoice_of_another_community(parent, folder):
    run("community", "close", folder, PERIOD, *DATED)
    command = "verify", folder / INVOICE, "--parent", parent.address
    assert parent.address in run(*command)
    name = list_anchored(parent, folder)["community"]
    run(*command, "--community", name)
    with browse(folder) as client:
        assert f"{parent.address} --community {name}<" in client.get("/me/invoices/2026-0001").text
    assert call(*command, "--community", "talheim").code == 1
    assert call("verify", folder / INVOICE, "--root", "0" * 64, "--community", "x").code == 2


def test_a_folder_that_never_asked_the_parent_does_not_deny_its_anchors(folder):
    run("community", "close", folder, PERIOD, *DATED)
    shutil.rmtree(folder / ANCHORING)  # as after a takeover
    assert set(list_warnings(folder)) == {"anchor_lag", "anchors_not_admitted"}
    assert "no anchor" not in run("community", "status", folder)
    with browse(folder) as client:
        assert "does not hold" not in client.get("/me/invoices/2026-0001").text


def test_an_audit_reports_anchors_that_precede_a_snapshot(parent, folder, tmp_path):
    add_member(folder)
    restore_ledger(snapshot_ledger(folder / "ledger")[0], tmp_path / "restored", where="copy")
    report = audit(tmp_path / "restored", parent.address)
    assert (report["ok"], report["anchored_height"], len(report["anchor_notes"])) == (True, 0, 1)


def test_saving_the_settings_cannot_change_the_parent(parent, folder):
    office, (text, version) = Office.open(folder), read_settings_text(folder)
    check_settings(office, SettingsText(text + "# A comment\n", version))
    for address in ("https://anchors.example.org", ""):
        with pytest.raises(InputError):
            check_settings(office, SettingsText(text.replace(parent.address, address), version))


def test_an_invoice_from_an_outage_verifies_later(parent, folder, monkeypatch):
    add_member(folder)
    with socket.create_server(("127.0.0.1", 0)) as silent:  # accepts, and never answers
        address, contact = f"http://127.0.0.1:{silent.getsockname()[1]}", folder / CONTACT
        set_parent(folder, address)
        contact.write_text(contact.read_text().replace(parent.address, address))
        monkeypatch.setattr(anchoring, "COMMAND_WAIT_S", 0.05)
        closed = call("community", "close", folder, PERIOD, *DATED)
    assert (closed.code, "not anchored" in closed.err) == (0, True)
    assert {"parent_unreachable", "documents_unanchored"} <= set(list_warnings(folder))
    assert "! 2 documents" in run("community", "status", folder)
    assert call("ledger", "anchor", folder).code == 1
    assert not verify(folder, parent.address)["ok"]

    set_parent(folder, parent.address)
    monkeypatch.setattr(anchoring, "POLL_S", 0.02)
    with serving(add_duties(open_site(folder))):  # a locked server
        settings = read_settings(folder / "community.toml")
        wait_until(lambda: [item.level for item in check_anchors(folder, settings)] == ["note"])
    assert verify(folder, parent.address)["ok"]


def test_a_copied_folder_anchors_only_after_its_original_has_stopped(parent, folder, tmp_path):
    copy = shutil.copytree(folder, tmp_path / "other" / "c")
    anchored = list_anchored(parent, folder)
    add_member(copy)
    assert call("ledger", "anchor", copy).code == 1
    assert list_anchored(parent, folder) == anchored
    shutil.rmtree((folder / ANCHOR_KEY).parent)
    run("ledger", "anchor", copy)
    assert list_anchored(parent, copy)["height"] > anchored["height"]


def test_a_rewrite_is_found_until_the_parent_accepts_it_as_a_restore(
    parent, folder, tmp_path, monkeypatch
):
    run("community", "backup", folder, tmp_path / "backups")
    [backup] = (tmp_path / "backups").iterdir()
    assert not (backup / ANCHOR_KEY).exists()
    assert not is_record(ANCHOR_KEY)
    rewritten = shutil.copytree(folder, tmp_path / "other" / "c")
    (rewritten / ORIGIN).unlink()  # as a dishonest office would
    kept_height = list_anchored(parent, folder)["height"]
    add_member(folder)
    run("community", "close", folder, PERIOD, *DATED)
    assert not audit(rewritten, parent.address)["ok"]  # It lacks the anchored blocks.
    with monkeypatch.context() as patch:  # A validator would fetch them from its partners.
        patch.setattr(
            "gridpact.community.views.governance.anchoring.runs_by_itself", lambda _: True
        )
        assert (
            json.loads(call("ledger", "anchor", rewritten, "--json").out)["state"] == "catching_up"
        )
        assert call("ledger", "parent", "request", rewritten, "-o", tmp_path / "request").code == 2
        run(
            "ledger",
            "parent",
            "request",
            rewritten,
            "-o",
            tmp_path / "request",
            "--discard-anchors",
        )

    add_member(rewritten, "Zoe")
    run("community", "close", rewritten, PERIOD, *DATED)
    assert json.loads(run("ledger", "audit", rewritten, "--json"))["ok"]
    [violation] = audit(rewritten, parent.address)["violations"]
    assert f"after block {kept_height} " in violation
    assert not verify(rewritten, parent.address)["ok"]
    assert list_warnings(rewritten)["anchors_diverged"] == "error"
    assert call("ledger", "parent", "request", rewritten, "-o", tmp_path / "request").code == 2

    (rewritten / ANCHOR_KEY).unlink()  # as in a backup
    assert f"after block {kept_height} " in admit(parent, rewritten, "--discard-anchors")
    run("ledger", "anchor", rewritten)
    report = audit(rewritten, parent.address)
    assert (report["ok"], len(report["anchor_notes"])) == (True, 1)
    assert verify(rewritten, parent.address)["ok"]
    assert "discarded" in verify(folder, parent.address)["reason"]
    assert call("ledger", "anchor", folder).code == 1
    repeated = call(
        "validator",
        "proposal",
        "new",
        parent.folder,
        "--admit-community",
        tmp_path / "other/request",
    )
    assert repeated.code == 2


def test_a_market_after_a_move_is_anchored_once_a_day(parent, folder, monkeypatch):
    run("community", "close", folder, PERIOD, *DATED)
    monkeypatch.setenv(PASSPHRASE, "secret")
    write_atomically(folder.parent / "new.pass", b"secret", OWNER_ONLY)
    run("community", "key", folder, "--new-passphrase-file", folder.parent / "new.pass")
    assert not list_warnings(folder)
    make_copy(folder, folder.parent / "trial")
    assert not (folder.parent / "trial" / ANCHOR_KEY).exists()
    run("community", "move", folder, "--market", "auction", "--slot-minutes", 60)
    assert call("ledger", "anchor", folder).code == 1
    assert "anchors_not_admitted" in list_warnings(folder)
    assert len(audit(folder, parent.address)["anchor_notes"]) == 1
    admit(parent, folder)
    run("ledger", "anchor", folder)
    assert verify(folder, parent.address)["ok"]
    assert audit(folder, parent.address)["anchor_notes"] == []

    table = folder.parent / "members.csv"
    table.write_text(TABLE + f"Eve;{ADA[:-1]}9;Verbrauch;\n", "utf-8")
    run("community", "members", folder, table)
    for seconds, anchors in ((3600, 1), (anchoring.INTERVAL_S, 2)):
        with clock_at(time.time() + seconds):
            anchoring.anchor_if_due(folder)
        assert list_anchored(parent, folder)["anchors"] == anchors


def test_bad_input_changes_nothing(parent, tmp_path):
    folder, request = trading_community.init(tmp_path), tmp_path / "request"
    assert call("ledger", "anchor", folder).code == 2
    assert "parent" not in run("community", "status", folder).replace(str(tmp_path), "")
    for address in ("http://example.org", "https://a.example/path", "https://u@a.example", "x"):
        set_parent(folder, address)
        with pytest.raises(InputError):
            read_settings(folder / "community.toml")
    set_parent(folder, parent.address)
    assert (
        call("ledger", "parent", "request", folder, "--name", "Not A Name", "-o", request).code == 2
    )
    assert not (folder / "anchoring").exists()
    run("ledger", "parent", "request", folder, "--name", "talheim", "-o", request)
    for arguments in (
        ("validator", "proposal", "new", folder, "--admit-community", request),
        (
            "validator",
            "proposal",
            "new",
            parent.folder,
            "--admit-community",
            folder / "community.toml",
        ),
        (
            "validator",
            "proposal",
            "new",
            parent.folder,
            "--admit-community",
            request,
            "--expel",
            "talheim",
        ),
        ("validator", "proposal", "new", parent.folder, "--expel", "No Name"),
        ("ledger", "audit", folder, "--anchored", parent.address),
        ("ledger", "parent", "init", folder),
        ("ledger", "parent", "list", folder),
    ):
        assert call(*arguments).code == 2, arguments
