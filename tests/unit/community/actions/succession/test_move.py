"""Moves of small communities on the embedded engine."""

import os
import shutil
from datetime import date, datetime

import pytest
from tests.support import trading_community
from tests.support.community_folder import ADA, BEN, FIRST, SUN, day_file, new_office, take
from tests.support.searches import cases
from tests.support.trading_community import day, run
from tests.unit.apps.cli.small_run import call
from tests.unit.community.trading.test_validators import apply

from gridpact.apps.sites.folder import open_site
from gridpact.community.actions.backups.archives import check_backup
from gridpact.community.actions.backups.folders import back_up
from gridpact.community.actions.billing.issuance.close import close, end_days
from gridpact.community.actions.members.erasure import forget
from gridpact.community.actions.succession import move as steps
from gridpact.community.actions.succession.parts import divide_entries
from gridpact.community.backups.origin import record_origin
from gridpact.community.backups.restore import require_confirmed_restore
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, LEDGER, MOVE, OFFICE, Office, is_moving
from gridpact.community.views.members.export import export_member
from gridpact.core.errors import InputError
from gridpact.core.model import Bill, Verdict
from gridpact.core.registry import MARKETS
from gridpact.ledger.days.types import DayEnergy
from gridpact.ledger.kernel import Account
from gridpact.ledger.rules.transactions import Barrier, Kind
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.signer.keyfile import unlock
from gridpact.node.verification.audit import audit_ledger

DAYS = [date(2025, 6, 29), date(2025, 6, 30), date(2025, 7, 1)]
TABLE = (
    "Name;Zählpunkt;Richtung;von;bis\n"
    f"Ada Moser;{ADA};Verbrauch;29.06.2025;\nSun GmbH;{SUN};Erzeugung;29.06.2025;\n"
    f"Ben Kern;{BEN};Verbrauch;29.06.2025;30.06.2025\n"
)
AUCTION = ("--market", "auction")
KINDS_OF_MARKET = ("auction", "bilateral", "blocks", "microgrid", "requests")
"""The other markets use the order book, as the auction does."""


@pytest.fixture(scope="module")
def sharing(tmp_path_factory):
    """A community that has invoiced June and settled the first day of July."""
    office = new_office(tmp_path_factory.mktemp("sharing"), TABLE)
    take(office, *(day_file(office.folder.parent, day, ben=True) for day in DAYS))
    close(office, "2025-06", unlock(office.folder / KEY), date(2025, 7, 2))
    return office.folder


@pytest.fixture
def folder(sharing, tmp_path):
    return shutil.copytree(sharing, tmp_path / "c")


def read_files(folder):
    paths = (path for path in folder.rglob("*") if path.is_file() and path.stat().st_size)
    return {path: path.read_bytes() for path in paths if not path.name.endswith("-shm")}


def read_balances(folder):
    entries = Office.open(folder).entries
    return {key: entry.value for key, entry in entries.items() if isinstance(entry.value, Account)}


def require_rejected(folder, text, *options):
    before = read_files(folder)
    outcome = call("community", "move", folder, *options)
    assert (outcome.code, text in outcome.err) == (2, True), outcome.err
    assert read_files(folder) == before


@pytest.mark.parametrize(
    ("text", "options"),
    [
        ("nothing would change", ()),
        ("is not one of", ("--market", "auktion")),
        ("2025-07-01 is already settled", (*AUCTION, "--start", "2025-07-01")),
        ("has passed", (*AUCTION, "--start", "2025-07-05")),
        ("nobody could trade", (*AUCTION, "--term", "retail=9")),
        ("add --rehearsal", (*AUCTION, "--copy", "elsewhere")),
        ("has no market", ("--stop-trading",)),
    ],
)
def test_bad_input_changes_nothing(folder, text, options):
    require_rejected(folder, text, *options)


def test_a_dry_run_changes_nothing(folder):
    before = read_files(folder)
    assert "carries over 3 members, 3 documents" in run(
        "community", "move", folder, *AUCTION, "--dry-run"
    )
    assert read_files(folder) == before


def test_the_old_ledger_is_frozen_and_a_backup_needs_it(folder, tmp_path):
    balances = read_balances(folder)
    run("community", "move", folder, *AUCTION)
    assert read_balances(folder) == balances
    require_rejected(folder, "nothing would change", *AUCTION)
    (frozen,) = folder.glob("predecessors/*")
    barrier = TransactionRequest(
        Author(OFFICE, unlock(folder / KEY).sign), Kind.BARRIER, Barrier(0), None
    )
    assert send(frozen, [barrier]) == [Verdict.CHAIN_FROZEN]
    backup, _ = back_up(folder, tmp_path / "backups", datetime.now().astimezone())
    assert check_backup(folder, backup, lambda *_: None)
    shutil.rmtree(backup / "predecessors")
    with pytest.raises(InputError, match="holds no ledger"):
        check_backup(folder, backup, lambda *_: None)
    assert "was not checked" in run("ledger", "audit", backup)


def test_a_copy_from_before_the_move_issues_nothing(folder, tmp_path):
    record_origin(folder)  # as any action does
    older = Office.open(shutil.copytree(folder, tmp_path / "older"))
    require_confirmed_restore(older)
    run("community", "move", folder, *AUCTION)
    require_confirmed_restore(Office.open(folder))
    with pytest.raises(InputError):
        require_confirmed_restore(older)


def test_an_audit_finds_balances_that_differ_from_the_old_ledger(folder, monkeypatch):
    def swap_balances(store, entries, keys, parts):
        entries["account/m1"], entries["account/m2"] = entries["account/m2"], entries["account/m1"]
        return divide_entries(store, entries, keys, parts)

    monkeypatch.setattr("gridpact.community.actions.succession.plan.divide_entries", swap_balances)
    monkeypatch.setattr(steps, "invariant", lambda *_: None)
    run("community", "move", folder, *AUCTION)
    (violation,) = audit_ledger(folder / LEDGER).violations
    assert "differ from its final state" in violation


@pytest.mark.parametrize("is_archived", [False, True])
def test_earlier_days_stay_in_the_history_and_erasure_reaches_both_ledgers(
    folder, tmp_path, is_archived
):
    def read_history():
        history = open_site(folder, None).folder.history
        try:
            return history.list_days("m1", *DAYS[::2]), history.read_slots("m1", DAYS[0])
        finally:
            history.close()

    key, office = unlock(folder / KEY), Office.open(folder)
    readings = office.entries[f"energy/m3/community/{DAYS[0]}"]
    assert isinstance(readings.value, DayEnergy)
    traces = readings.encoded, office.entries["secret/m3"].encoded, BEN.lower().encode()
    before = read_history()
    if is_archived:
        close(office, "2025-06", key, date(2025, 12, 1))
        assert "archive/2025-06" in office.entries
    traces += (office.entries["bill/m3/2025-06"].encoded,)
    run("community", "move", folder, *AUCTION)
    office = Office.open(folder)
    end_days(office, key, date(2025, 12, 1))
    assert read_history() == before
    assert export_member(office, read_people(folder)[2])["earlier_ledgers"][0]["transactions"]
    (tmp_path / "bank.csv").write_text("Buchungsdatum;Text;Betrag\n10.07.2025;2025-0003;1,92\n")
    run("community", "bank", "import", folder, tmp_path / "bank.csv")
    forget(Office.open(folder), "Ben Kern", key)
    ledgers = read_files(folder / LEDGER) | read_files(folder / "predecessors")
    assert not [path for path, data in ledgers.items() if any(trace in data for trace in traces)]
    assert audit_ledger(folder / LEDGER).violations == []
    if is_archived:  # a second move carries the erased rows, and leaves a ledger with a base
        run("community", "move", folder, "--market", "uniform")
        report = audit_ledger(folder / LEDGER)
        assert (report.violations, len(report.predecessors)) == ([], 2)
        assert read_history()[0] == before[0]


@cases("every", [13], [1])
def test_a_move_that_is_killed_anywhere_works_or_is_completed(folder, tmp_path, monkeypatch, every):
    """Each copy is the folder as a kill just before one of its changes would leave it."""
    balances, copies, calls = read_balances(folder), [], []

    def copy_before(function):
        def wrapper(*arguments, **options):
            calls.append(function)
            if len(calls) % every == 0:
                copies.append(shutil.copytree(folder, tmp_path / f"killed-{len(calls)}"))
            return function(*arguments, **options)

        return wrapper

    with monkeypatch.context() as patch:
        for name in ("rename", "replace", "unlink", "rmdir"):
            patch.setattr(os, name, copy_before(getattr(os, name)))
        patch.setattr(steps, "send", copy_before(send))
        patch.setattr(Office, "_write", copy_before(Office._write))
        patch.setattr("gridpact.community.actions.succession.parts._PARTS_AT_ONCE", 4)
        run("community", "move", folder, *AUCTION)
    assert any(map(is_moving, copies))
    for copy in copies:
        if is_moving(copy):
            assert "Finish it with" in call("community", "status", copy).err
        if is_moving(copy) or not Office.open(copy).settings.is_trading:
            run("community", "move", copy, *AUCTION)
            assert not (copy / MOVE).exists()
        assert read_balances(copy) == balances
        assert "party/m1-meter1" in Office.open(copy).entries
        assert audit_ledger(copy / LEDGER).violations == []


@cases("market", KINDS_OF_MARKET, sorted(MARKETS.keys() - {"sharing", *KINDS_OF_MARKET}))
def test_a_market_is_left_once_its_slots_are_final(tmp_path, market):
    options = ("--term", "wait=1h", "--term", "retail=30", "--carbon", "200")
    folder = trading_community.found(tmp_path, market, *options).folder
    target = ("--market", "listing" if market == "auction" else "auction", "--start", day(3))
    run("community", "advance", folder, f"{FIRST}T06:00")
    require_rejected(folder, "--stop-trading", *target)
    run("community", "move", folder, "--stop-trading")
    run("community", "advance", folder, f"{day(2)}T23:00")
    files = [trading_community.day_file(tmp_path, day(number)) for number in (1, 2, 3)]
    run("community", "import", folder, *files[:2])
    require_rejected(folder, "slots of 60 minutes", *target, "--slot-minutes", "15")
    assert "retail=30" in run("community", "move", folder, *target)
    run("community", "advance", folder, f"{day(4)}T02:00")
    # The first day, which the old market traded, is corrected on the new ledger.
    run("community", "import", folder, trading_community.day_file(tmp_path, FIRST, sun=1), files[2])
    office = Office.open(folder)
    assert [office.is_shared(day(number)) for number in (1, 2, 3)] == [False, True, False]
    assert office.value("bill/m2/2026-11", Bill).sold_wh == 8_000 + 16_000 + 16_000
    assert audit_ledger(folder / LEDGER).violations == []


@pytest.mark.parametrize(
    ("quotes", "market", "expected"),
    [("limits", "uniform", False), ("scarcity", "uniform", True), ("scarcity", "requests", False)],
)
def test_a_move_keeps_the_default_quotes_if_the_market_has_them(tmp_path, quotes, market, expected):
    folder = trading_community.found(tmp_path, "auction", "--term", f"quotes={quotes}").folder
    run("community", "move", folder, "--market", market, "--start", day(3))
    assert Office.open(folder).terms.terms[-1].follows_scarcity == expected


def test_a_market_that_stays_keeps_its_orders_and_certificates(tmp_path):
    folder = trading_community.found(tmp_path, "auction", "--certificates", "granular").folder
    run("community", "advance", folder, f"{FIRST}T06:00")
    require_rejected(folder, "has green certificates", "--market", "uniform")
    before = Office.open(folder).entries
    assert any(key.startswith("orders/") for key in before)
    run("community", "move", folder, "--rehearsal", "stepped")
    after = Office.open(folder).entries
    changed = {key for key in before if before[key].encoded != after[key].encoded}
    assert changed <= {"party/office", "party/operator", "clock"}
    run("community", "advance", folder, f"{FIRST}T12:00")
    assert audit_ledger(folder / LEDGER).violations == []


def test_a_move_onto_validators_shows_them_and_fails_until_the_node_runs(folder, tmp_path):
    file, options = tmp_path / "werk.candidate", ("--name", "werk", "--port", 7102)
    printed = run("community", "candidate", tmp_path / "werk", *options, "-o", file)
    fingerprint = printed.splitlines()[1].rpartition(": ")[2]
    rehearsal = "--rehearsal", 60, "--copy", tmp_path / "trial"
    output = run("community", "move", folder, *AUCTION, "--validator", file, *rehearsal)
    assert f"werk at 127.0.0.1:7102, fingerprint {fingerprint}" in output
    assert "2 validators on pbft: 2 must run" in output
    assert f"{folder} is unchanged" in output
    assert "not frozen" not in output
    outcome = call("community", "move", folder, *AUCTION, "--validator", file, *rehearsal)
    assert (outcome.code, "its validator is not running" in outcome.err) == (2, True)


def test_an_unfinished_move_takes_other_validators_and_no_other_options(folder, tmp_path):
    balances = read_balances(folder)
    old, new = (apply(tmp_path / home, "werk", "--port", 7102) for home in ("old", "new"))
    require_rejected(folder, "only to an unfinished move", *AUCTION, "--replace-validators")
    run("community", "move", folder, *AUCTION, "--validator", old, "--voting", "scores")
    require_rejected(folder, "started without --validator werk", *AUCTION, "--validator", new)
    replacing = "--replace-validators", "--validator", new
    require_rejected(folder, "started without --slot-minutes 60", *replacing, "--slot-minutes", 60)
    (folder / "pbft.wal").write_bytes(b"of the first genesis")
    run("community", "move", folder, *replacing)
    assert not (folder / "pbft.wal").exists()
    for home in (folder, tmp_path / "new"):
        run("community", "join", home, "--genesis", folder / "genesis.json")
    (folder / "node.json").unlink()  # the embedded engine imports faster than two validators
    assert "the move is finished" in run("community", "move", folder, "--validator", new)
    assert '"scores"' in run("community", "election", folder, "--json")
    assert read_balances(folder) == balances
    assert not audit_ledger(folder / LEDGER).violations
