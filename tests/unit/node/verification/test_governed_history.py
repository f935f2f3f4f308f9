"""Audits of ledgers whose rules, validators and keys have changed."""

from msgspec.structs import replace
from tests.support.governance import admission, adopt, adopt_policy, changes, take_seat
from tests.support.governance_cases import FEES, KEY
from tests.support.ledger_harness import AUDITOR, OPERATOR, decided_by, engine_of
from tests.support.lifecycle_cases import apply, pass_barrier
from tests.unit.node.written_ledger import SEED, WrittenBench

from gridpact.core.model import Role, Verdict
from gridpact.ledger.governance.types import KeyChange, RoleChange
from gridpact.ledger.policy.office import Deputy
from gridpact.ledger.rules.transactions import Kind, RaiseRules
from gridpact.node import SimulatedKeys, audit_ledger
from gridpact.node.privacy.erasure import remove_closed
from gridpact.node.storage.snapshot import restore_ledger, snapshot_ledger


def test_a_chain_that_was_raised_and_governed_passes_in_every_form(tmp_path):
    ledger, copy = tmp_path / "ledger", tmp_path / "copy"
    bench = WrittenBench(ledger, replace(decided_by("abcd", SimulatedKeys(SEED)), app_version=5))
    bench.application.engine = engine = engine_of(bench.genesis, "pbft")
    bench.join("ann", "bob")
    apply(bench, bench.write(OPERATOR, Kind.RAISE_RULES, RaiseRules(6, 0)))
    bench.accept(bench.rotate(OPERATOR, "thief"))
    bench.store.close()
    restore_ledger(snapshot_ledger(ledger)[0], copy, where="snapshot")
    for folder in (ledger, copy):
        bench = WrittenBench.going_on(folder)
        bench.application.engine = engine
        for what in (
            changes(keys=[KeyChange(OPERATOR, bench.keys.pair("new")[0])]),
            changes(admit=[admission(bench, "e")], roles=[RoleChange(AUDITOR, Role.ISSUER, 1)]),
            changes(remove=["d"]),
        ):
            adopt(bench, what)
        adopt(bench, changes(rules=7))
        adopt_policy(bench, fees=FEES, limit_nano=5, deputy=Deputy("b", KEY))
        bench.use_key(OPERATOR, "new")
        bench.accept(take_seat(bench, "e"))
        pass_barrier(bench)
        assert apply(bench, bench.close_account("ann")) == Verdict.ACCEPTED
        bench.store.close()
        assert audit_ledger(folder).violations == []
        remove_closed(folder, "ann")
        assert audit_ledger(folder).violations == []
