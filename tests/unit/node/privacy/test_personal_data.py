"""Payloads that several members share are erased with any of them, and exported to none."""

from contextlib import closing

from msgspec.structs import replace
from tests.support.bargain_harness import bids_of
from tests.support.certificate_cases import CERTIFICATE_BODIES
from tests.support.ledger_harness import LENGTH_S, OPERATOR, SLOT, Bench
from tests.unit.node.replica.ledgers import execute_block, new_ledger

from gridpact.core.model import Certificate
from gridpact.ledger.rules.transactions import Barrier, Kind
from gridpact.node.privacy.personal_data import scan_payloads, transactions_about
from gridpact.node.storage.snapshot import restore_ledger, snapshot_ledger


def test_shared_payloads_are_erased_but_not_exported(tmp_path):
    bench, plan = Bench(), Certificate(b"plan", b"", b"", b"", b"", [], [], [], [])

    def write(kind, body=None, **payload):
        first, second = CERTIFICATE_BODIES[kind]
        return bench.write(OPERATOR, kind, replace(first, **body or {}), replace(second, **payload))

    joining = [bench.register("ann"), bench.write(OPERATOR, Kind.BARRIER, Barrier(1))]
    own = [
        write(Kind.REGISTER_DEVICE, {"owner": "ann", "device": "roof"}),
        bench.microgrid("ann", bids_of()["ann"]),
    ]
    shared = [
        write(Kind.REPORT_OFFICIAL, device="roof"),
        write(Kind.ISSUE_CERTIFICATES, devices=["mill", "roof"]),
        bench.clearing(plan),
    ]
    others = [
        write(Kind.REPORT_OFFICIAL, device="mill"),
        write(Kind.ISSUE_CERTIFICATES, devices=["mill"]),
        bench.clearing(plan, slot_s=SLOT + LENGTH_S),
    ]
    with closing(new_ledger(tmp_path / "ledger", bench)) as ledger:
        execute_block(ledger, joining)
        execute_block(ledger, [*own, *shared, *others])
        store, entries = ledger.store, ledger.application.state.entries
        erased = [store.sealed_payload(seq) for seq in scan_payloads(store, "ann") if seq]
        exported = [item.row.sealed for item in transactions_about(store, entries, "ann")]
    assert erased == [sealed for _, sealed in (joining[0], *own, *shared)]
    assert exported == erased[: -len(shared)]


def test_a_ledger_from_a_snapshot_erases_shared_payloads_of_earlier_devices(tmp_path):
    bench = Bench()
    (device, terms), (body, payload) = (
        CERTIFICATE_BODIES[kind] for kind in (Kind.REGISTER_DEVICE, Kind.ISSUE_CERTIFICATES)
    )
    with closing(new_ledger(tmp_path / "ledger", bench)) as ledger:
        execute_block(
            ledger, [bench.register("ann"), bench.write(OPERATOR, Kind.BARRIER, Barrier(1))]
        )
        device = replace(device, owner="ann", device="roof")
        execute_block(ledger, [bench.write(OPERATOR, Kind.REGISTER_DEVICE, device, terms)])
        restore_ledger(snapshot_ledger(ledger.store.folder)[0], tmp_path / "restored", where="peer")
        ledger.begin_with(tmp_path / "restored")
        issue = bench.write(
            OPERATOR, Kind.ISSUE_CERTIFICATES, body, replace(payload, devices=["roof"])
        )
        execute_block(ledger, [issue])
        store = ledger.store
        assert [store.sealed_payload(seq) for seq in scan_payloads(store, "ann") if seq] == [
            issue[1]
        ]
