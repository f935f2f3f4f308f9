"""Checks and notices survive a snapshot and an audit, and respect an erasure and a move."""

from tests.released.kinds import store_world
from tests.support.ledger_harness import DAY, MARKET, OPERATOR
from tests.support.oversight_cases import FILE, NODE, VAT, WitnessBench

from gridpact.core.model import Verdict
from gridpact.ledger.accounts.erasures import NameErasure
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.days.types import EndDay
from gridpact.ledger.kernel.envelope import SALT_BYTES
from gridpact.ledger.kernel.snapshots import entry_of
from gridpact.ledger.oversight.types import notices_key
from gridpact.ledger.policy.oversight import DeclareVat
from gridpact.ledger.rules.transactions import CloseAccount, Kind
from gridpact.ledger.succession.types import NOTHING, Freeze
from gridpact.node import audit_ledger
from gridpact.node.privacy.erasure import remove_closed
from gridpact.node.privacy.export import export_participant


def bill_with_hydro():
    """Return a billed day with confirmations, a release, and notices about a late member."""
    bench = WitnessBench()
    bench.accept(bench.write(OPERATOR, Kind.DECLARE_VAT, DeclareVat(VAT)))
    bench.import_file(FILE)
    bench.admit("hydro")
    bench.accept(bench.confirm(*FILE), bench.release("hydro"))
    bench.finish_day()
    assert bench.bill_day() == Verdict.ACCEPTED
    return bench


def close_hydro():
    bench = bill_with_hydro()
    assert bench.apply(Kind.END_DAY, EndDay(MARKET, DAY, 0)) == Verdict.ACCEPTED
    assert bench.apply(Kind.CLOSE_ACCOUNT, CloseAccount("hydro", 0)) == Verdict.ACCEPTED
    bench.accept(bench.write(OPERATOR, Kind.REQUEST_ERASURE, NameErasure("hydro")))
    return bench


def test_every_entry_can_be_read_back_from_a_snapshot():
    for key, entry in bill_with_hydro().application.state.entries.items():
        assert entry_of(LEAVES, key, entry.salt, entry.encoded).value == entry.value


def test_a_member_s_export_has_its_own_check_and_no_other_member_s(tmp_path):
    bench = store_world(bill_with_hydro, tmp_path / "ledger")
    own, other = (bench.entry(f"check/{name}/{MARKET}/{DAY}").value.seen.hex() for name in FILE)
    bench.store.close()
    document = str(export_participant(tmp_path / "ledger", "ann"))
    assert own in document
    assert other not in document


def test_an_erased_member_leaves_its_notice_without_its_name_and_the_audit_passes(tmp_path):
    folder = tmp_path / "ledger"
    bench = store_world(close_hydro, folder)
    entries = bench.application.state.entries
    salts = {row.sealed[:SALT_BYTES] for row in bench.store.all_transactions() if row.sealed}
    bench.store.close()
    assert audit_ledger(folder).violations == []
    notices = entries[notices_key(MARKET)]
    assert [notice.member for notice in notices.value.notices] == ["", ""]
    assert notices.salt not in salts
    assert not [key for key, entry in entries.items() if entry.salt and "hydro" in key]
    # Its registration, its membership and its release.
    assert remove_closed(folder, "hydro").payloads == 3
    assert audit_ledger(folder).violations == []


def test_a_frozen_ledger_keeps_no_notices():
    bench = WitnessBench(witnesses=(), names=[NODE], members=())
    bench.accept(bench.write(OPERATOR, Kind.DECLARE_VAT, DeclareVat(VAT)))
    assert bench.list_notices()
    bench.check = lambda: None  # A frozen ledger has handed its accounts over.
    bench.accept(bench.write(OPERATOR, Kind.FREEZE, Freeze(1, NOTHING)))
    assert bench.entry(notices_key(MARKET)) is None
