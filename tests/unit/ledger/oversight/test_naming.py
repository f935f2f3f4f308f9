"""A genesis file or a proposal names the witness, and only under rules 8."""

import pytest
from msgspec.structs import replace
from tests.support.governance import WEEK_S, adopt, changes, enact, propose, vote
from tests.support.ledger_harness import AUDITOR, OPERATOR, SLOT
from tests.support.oversight_cases import (
    BANK,
    END_S,
    FILE,
    NODE,
    OVERSIGHT_BODIES,
    TOWN,
    VAT,
    WITNESS,
    WitnessBench,
    build_genesis,
    propose_oversight,
)
from tests.support.timetables import TERMS

from gridpact.core.errors import InputError
from gridpact.core.model import Verdict
from gridpact.ledger.app.genesis_files import genesis_from_json, genesis_to_json
from gridpact.ledger.days.checks import Status
from gridpact.ledger.governance.handlers import RECENT_MAX
from gridpact.ledger.governance.types import NO_CHANGES, ProposalStatus, list_proposals
from gridpact.ledger.oversight.transactions import OVERSIGHT_LEAVES
from gridpact.ledger.policy.oversight import VatTable, list_oversight_proposals
from gridpact.ledger.rules.witness import get_witness

DEVICE_TERMS = replace(TERMS, first_day="2023-11-15", start_s=END_S)


def test_a_genesis_file_keeps_its_witness():
    genesis = build_genesis()
    assert genesis_from_json(genesis_to_json(genesis), "genesis.json") == genesis
    assert get_witness(WitnessBench(members=()).view) == WITNESS


@pytest.mark.parametrize(
    "options",
    [
        {"witnesses": [NODE]},
        {"witnesses": [WITNESS, TOWN]},
        {"names": [NODE, WITNESS]},
        {"terms": TERMS},
    ],
    ids=["the office's node", "two", "no third validator", "devices"],
)
def test_a_genesis_file_with_an_unfit_witness_is_rejected(options):
    with pytest.raises(InputError, match="witness"):
        genesis_from_json(genesis_to_json(build_genesis(**options)), "genesis.json")


def test_a_proposal_names_replaces_and_removes_the_witness():
    bench = WitnessBench(witnesses=())
    bench.import_file(FILE)
    bench.accept(propose_oversight(bench, witness=WITNESS), vote(bench, TOWN, 1))
    bench.refuse(enact(bench, NODE, 1, NO_CHANGES), Verdict.APPROVALS_MISSING)
    bench.accept(vote(bench, BANK, 1), enact(bench, NODE, 1, NO_CHANGES), bench.confirm("ann"))
    bench.adopt(witness=TOWN)
    bench.refuse(bench.confirm("sun"), Verdict.WITNESS_WRONG)
    bench.accept(bench.confirm("sun", sender=TOWN))
    assert {bench.read_check(name).status for name in FILE} == {Status.CONFIRMED}
    bench.adopt(removes_witness=1)
    assert get_witness(bench.view) == ""


def test_an_unfit_proposal_changes_nothing():
    bench = WitnessBench(members=())
    for values, verdict in (
        ({}, Verdict.PROPOSAL_WRONG),
        ({"witness": WITNESS}, Verdict.PROPOSAL_WRONG),
        ({"witness": TOWN, "removes_witness": 1}, Verdict.PROPOSAL_WRONG),
        ({"witness": NODE}, Verdict.WITNESS_WRONG),
        ({"witness": AUDITOR}, Verdict.WITNESS_WRONG),
        ({"sender": OPERATOR, "removes_witness": 1}, Verdict.NOT_A_VALIDATOR),
    ):
        bench.refuse(propose_oversight(bench, **values), verdict)
    for options in ({"names": [NODE, WITNESS]}, {"terms": TERMS}):
        bench = WitnessBench(witnesses=(), members=(), **options)
        bench.refuse(propose_oversight(bench, witness=WITNESS), Verdict.WITNESS_WRONG)


def test_a_witness_and_terms_that_bill_devices_exclude_each_other_in_either_order():
    bench, devices = WitnessBench(), changes(terms=[DEVICE_TERMS])
    bench.refuse(propose(bench, NODE, devices, 0, SLOT + WEEK_S), Verdict.WITNESS_WRONG)
    bench.adopt(removes_witness=1)
    number = bench.approve(propose_oversight(bench, witness=WITNESS))
    adopt(bench, devices, bench.now_s)
    bench.refuse(enact(bench, NODE, number, NO_CHANGES), Verdict.WITNESS_WRONG)


def test_an_enacted_vat_status_supersedes_only_other_statuses():
    bench = WitnessBench(members=())
    bench.accept(propose_oversight(bench, vat=VatTable(VAT.rates[:1])))
    bench.accept(propose_oversight(bench, witness=TOWN))
    bench.adopt(vat=VAT)
    outcomes = [item.outcome for item in list_proposals(bench.view)]
    assert outcomes == [ProposalStatus.SUPERSEDED, ProposalStatus.OPEN, ProposalStatus.ENACTED]


def test_oversight_parts_leave_the_state_with_their_proposals():
    bench = WitnessBench(members=())
    for _ in range(RECENT_MAX + 3):
        bench.now_s += WEEK_S
        bench.accept(propose_oversight(bench, NODE, bench.now_s, witness=TOWN))
    numbers = [item.number for item in list_oversight_proposals(bench.view)]
    assert numbers == [item.number for item in list_proposals(bench.view)]
    assert numbers[0] == 3


def test_rules_7_know_no_witness_until_a_proposal_raises_them():
    bench = WitnessBench(rules=7)
    for kind, written in OVERSIGHT_BODIES.items():
        raw, _ = bench.sign(WITNESS, kind, *written, nonce=1)
        assert bench.application.readable(raw) == Verdict.UNKNOWN_KIND
    bench.run_until(END_S)
    bench.report(FILE)
    bench.run_until(SLOT + 86_400)
    assert bench.bill_day() == Verdict.ACCEPTED
    namespaces = {key.partition("/")[0] for key in bench.application.state.entries}
    assert namespaces.isdisjoint(leaf.name for leaf in OVERSIGHT_LEAVES)
    adopt(bench, changes(rules=8), bench.now_s)
    assert get_witness(bench.view) == ""
    bench.adopt(witness=WITNESS)
    assert bench.bill_day() == Verdict.ACCEPTED
    bench.import_file(FILE)
    assert bench.bill_day() == Verdict.READINGS_UNCONFIRMED
