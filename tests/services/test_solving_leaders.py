"""SDBFT validators solve the microgrid clearing in their own processes."""

from contextlib import closing
from datetime import date

from tests.support.node_runs import read_phase, read_value
from tests.support.running_community import Processes
from tests.support.state_reads import record_reads
from tests.support.trading_community import admit, init
from tests.unit.markets.microgrid.test_trading import cut

from gridpact.community.office import LEDGER, MARKET
from gridpact.community.trading.validators import locate_local_validators
from gridpact.core.codec import decode
from gridpact.core.model import Agreement, Phase, Verdict
from gridpact.ledger.kernel.envelope import Envelope
from gridpact.ledger.rules.keys import position_key
from gridpact.ledger.rules.transactions import Kind
from gridpact.markets.microgrid.io.days import microgrid_scenario
from gridpact.node import audit_ledger
from gridpact.node.rpc import RemoteEngine
from gridpact.operations.tariffs import compute_day_bounds_s
from gridpact.operations.view import read_ledger
from gridpact.simulation.runner import run, run_scenario

DAY = date(2026, 6, 30)


def test_a_run_has_the_bills_of_the_embedded_engine(tmp_path):
    scenario = cut(microgrid_scenario(None), 10, 12)
    embedded = run_scenario(scenario, tmp_path / "embedded")
    led = run_scenario(scenario, tmp_path / "ledger", engine="sdbft")
    assert len({slot.solver for slot in led.own.slots} - {"", "operator"}) == 2
    assert [list(bill.lines) for bill in led.bills] == [list(b.lines) for b in embedded.bills]
    assert audit_ledger(tmp_path / "ledger").ok


def test_direct_reads_see_the_clearings_of_the_validators(tmp_path, monkeypatch):
    scenario = cut(microgrid_scenario(None), 10, 12)
    reads = record_reads(monkeypatch)
    direct = run_scenario(scenario, tmp_path / "direct/ledger", engine="sdbft")
    turns = sum(1 + len(slot.passed_over) for slot in direct.own.slots)
    assert reads.count("consensus") == 1 + turns < len(reads)
    # The root includes who sent each clearing, so an engine without leaders is no reference.
    monkeypatch.setattr(run, "DirectReadEngine", RemoteEngine)
    reference = run_scenario(scenario, tmp_path / "consensus/ledger", engine="sdbft")
    assert direct.ledger.market_state_root == reference.ledger.market_state_root


def test_a_community_clears_after_a_silent_and_a_wrong_leader(tmp_path):
    # A market minute lasts a second: 50 s for starting and bidding, then 7.5 s for each turn.
    options = ["--start", DAY, "--rehearsal", 60, "--local-validators", 4, "--engine", "sdbft"]
    for term in ("opening=6000s", "gate=3000s", "clearing=1800s"):
        options += ["--term", term]
    office = init(tmp_path, "microgrid", *options)
    nodes, start_s = locate_local_validators(office), compute_day_bounds_s(DAY, "Europe/Vienna")[0]
    with closing(Processes(tmp_path)) as processes:
        processes.start("operator", "node", office)
        processes.start("validator-2", "node", nodes / "validator-2")
        for name, fault in (("validator-3", "silent"), ("validator-4", "wrong")):
            mutant = "tests.services.faulty_solver"
            processes.start(name, fault, "node", nodes / name, module=mutant)
        admit(office)
        processes.wait_until(lambda: read_phase(office, start_s) >= Phase.CLEARED)
    with read_ledger(office / LEDGER) as view:
        rows = [(decode(Envelope, r.envelope), r.verdict) for r in view.store.all_transactions()]
    sent = [(item.sender, verdict) for item, verdict in rows if item.kind == Kind.CLEARING]
    assert sent[0] == ("validator-4", Verdict.CLEARING_FIRST_TRANSFERS_WRONG)
    assert next(sender for sender, verdict in sent if verdict == Verdict.ACCEPTED) == "operator"
    assert "validator-3" not in dict(sent)
    assert read_value(office, position_key("agreements", "m1", MARKET, start_s), Agreement)
