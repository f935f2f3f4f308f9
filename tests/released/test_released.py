"""Ledgers of released versions: this one opens, audits, proves from and continues each of them.

Nothing here is ever made to fit: a change that breaks one of these breaks a ledger that somebody
has. `README.md` says how the next version is recorded.
"""

import shutil
import sqlite3
from contextlib import closing
from pathlib import Path

import msgspec
import pytest
from tests.released.archives import read_index
from tests.released.feeding import Next, Stays, go_on
from tests.released.recordings import list_ledgers, list_recordings, split_recordings
from tests.support.searches import cases

from gridpact.core.model import Verdict
from gridpact.ledger.app.proof_values import open_claim
from gridpact.ledger.app.transaction_types import KINDS
from gridpact.ledger.kernel.envelope import Envelope
from gridpact.ledger.kernel.proofs import check_proof, read_proof
from gridpact.ledger.rules.transactions import Kind
from gridpact.node import LedgerStore, audit_ledger, export_participant, prove_state, restore_ledger
from gridpact.node.storage.snapshot import snapshot_ledger


@pytest.fixture(params=list_ledgers())
def recording(request: pytest.FixtureRequest) -> str:
    return request.param


@pytest.fixture
def ledger(released: Path, tmp_path: Path) -> Path:
    """A copy of the ledger as its user has it."""
    return shutil.copytree(released / "ledger", tmp_path / "ledger")


@pytest.fixture
def stays(released: Path) -> Stays:
    return msgspec.json.decode((released / "stays.json").read_bytes(), type=Stays)


@pytest.fixture
def following(released: Path) -> Next:
    return msgspec.json.decode((released / "next.json").read_bytes(), type=Next)


def assert_sound(ledger: Path, stays: Stays) -> None:
    """The replay comes to the recorded roots, over as many transactions of each verdict."""
    report = audit_ledger(ledger, expected_root=stays.record)
    assert report.ok, report.violations
    assert (report.market_state_root, report.transactions) == (
        stays.market_root,
        stays.transactions,
    )
    with sqlite3.connect(ledger / "ledger.sqlite") as database:
        query = "SELECT verdict, count(*) FROM transactions GROUP BY verdict"
        counted = {str(verdict): count for verdict, count in database.execute(query)}
    database.close()
    assert counted == stays.verdicts


# The first release has no ledgers of accepted transactions.
@pytest.mark.parametrize("recording", list_recordings("accepted"))
def test_every_transaction_type_is_recorded(released: Path, tmp_path: Path) -> None:
    archive = released.parent
    rules = read_index()[archive.name].rules
    # Rules 5 have no later rules to raise to.
    only_rejected = {Kind.RAISE_RULES} if rules == 5 else set()
    accepted, rejected = set(), set()
    for path in archive.rglob("ledger.sqlite"):
        with closing(sqlite3.connect(shutil.copy(path, tmp_path))) as database:
            for envelope, verdict in database.execute("SELECT envelope, verdict FROM transactions"):
                kind = msgspec.msgpack.decode(envelope, type=Envelope).kind
                (accepted if verdict == Verdict.ACCEPTED else rejected).add(kind)
    # This also fails if a later type does not name the version of the rules that introduces it.
    known = {kind for kind in Kind if KINDS[kind].since <= rules}
    assert accepted == known - only_rejected
    assert only_rejected <= rejected


def test_it_audits_and_is_the_same_after_a_writer(ledger: Path, stays: Stays) -> None:
    assert_sound(ledger, stays)
    LedgerStore.open(ledger).close()
    assert_sound(ledger, stays)


def test_its_proofs_hold_without_it(released: Path, stays: Stays) -> None:
    proofs = sorted(released.glob("*.proof"))
    for path in proofs:
        proved = check_proof(read_proof(path.read_bytes()), bytes.fromhex(stays.record))
        if proved.state is not None:
            assert path.stem == proved.state.key.replace("/", "_")
            assert (open_claim(proved.state).value is None) == (proved.state.value is None)
    assert len(proofs) > 1


@cases("recording", *split_recordings(list_ledgers()))
def test_it_is_read_where_nobody_may_write(released: Path, ledger: Path, stays: Stays) -> None:
    """Proofs, a member's export, a snapshot; from that a new folder begins."""
    root = bytes.fromhex(stays.record)
    for path in (*ledger.iterdir(), ledger):
        path.chmod(0o555)
    store = LedgerStore.open(ledger, writable=False)
    for path in released.glob("*_*.proof"):
        old = check_proof(read_proof(path.read_bytes()), root).state
        assert old is not None
        new = check_proof(prove_state(store, old.key), root).state
        assert new is not None
        assert (new.salt, new.value, new.documents) == (old.salt, old.value, old.documents)
    members = [key.partition("/")[2] for key, _ in store.entries() if key.startswith("account/")]
    store.close()
    for member in members:
        assert export_participant(ledger, member)["participant"] == member
    for member, years in stays.annual_totals.items():
        found = export_participant(ledger, member)["annual_totals"]
        for year, totals in years.items():
            assert found[year].items() >= totals.items()
    snapshot, _ = snapshot_ledger(ledger)
    assert restored(snapshot, ledger.with_name("restored"), stays) == stays.market_root
    ledger.chmod(0o755)


def restored(snapshot: bytes, folder: Path, stays: Stays) -> str:
    """Begin a folder with a snapshot; returns the market root that an audit finds."""
    restore_ledger(snapshot, folder, where="a snapshot", root=stays.record)
    report = audit_ledger(folder, expected_root=stays.record)
    assert report.ok, report.violations
    return report.market_state_root


def test_it_goes_on(ledger: Path, following: Next) -> None:
    assert_goes_on(ledger, following)


def test_it_goes_on_from_its_snapshot(
    released: Path, tmp_path: Path, stays: Stays, following: Next
) -> None:
    folder = tmp_path / "restored"
    snapshot = (released / "ledger.snapshot").read_bytes()
    assert restored(snapshot, folder, stays) == stays.market_root
    assert_goes_on(folder, following)


def assert_goes_on(ledger: Path, following: Next) -> None:
    """Assert that every verdict and the state root are the same as in the release."""
    found = go_on(ledger, following)
    for number, (now, then) in enumerate(zip(found.steps, following.steps, strict=True)):
        assert [told[2] for told in now] == [told[2] for told in then], f"step {number}"
    assert [told[2] for told in found.turned_away] == [told[2] for told in following.turned_away]
    assert (found.market_root, found.postings) == (following.market_root, following.postings)
    report = audit_ledger(ledger)
    assert report.ok, report.violations
    assert report.market_state_root == following.market_root
