"""Header times and clock checks of the engines on a ledger with a timetable."""

import asyncio

import msgspec
import pytest
from msgspec.structs import replace
from tests.support.clock import freeze_clock
from tests.support.governance import propose
from tests.support.governance_cases import APPOINTMENT
from tests.support.ledger_harness import SLOT, VALIDATORS, Bench
from tests.support.timetables import LateMarket
from tests.support.waiting import run_on_idle_clock
from tests.unit.node.cometbft.dialogue import Dialogue
from tests.unit.node.replica.engine_rig import ME, OTHER, THIRD, Rig
from tests.unit.node.replica.ledgers import block_of, new_ledger

from gridpact.consensus.protocol import Leadership
from gridpact.consensus.state_machine import TransferLeadership
from gridpact.core.codec import encode
from gridpact.core.errors import InputError
from gridpact.core.model import Verdict
from gridpact.ledger.rules.genesis import Rehearsal
from gridpact.node import EmbeddedEngine, LedgerStore, audit_ledger
from gridpact.node.client.submitter import Submitter
from gridpact.node.cometbft import messages as abci
from gridpact.node.engine import clock
from gridpact.node.p2p.status import Status

HOUR_S = 3_600


@pytest.fixture(autouse=True)
def set_clock():
    """Stop the wall clock at `SLOT`, and return a function that sets it."""
    freeze_clock(SLOT)
    return freeze_clock


def test_embedded_engine_enforces_gates_and_survives_a_clock_correction(tmp_path, set_clock):
    market = LateMarket(SLOT)

    async def trade():
        engine = await EmbeddedEngine.create(tmp_path / "ledger", market.bench.genesis)
        try:
            await market.open(engine)
            await market.check_gates(engine)
            assert engine.describe_clock_problem() == ""
            with pytest.raises(InputError, match="speed 0"):
                engine.jump_to(SLOT + HOUR_S)
            set_clock(SLOT - HOUR_S)
            assert "3600 s ahead of this computer's clock" in engine.describe_clock_problem()
            bid = market.sign_bid(market.coming_s + 900)
            assert await Submitter(engine).transmit([bid]) == [Verdict.ACCEPTED]
            assert engine.application.time_s == SLOT
        finally:
            await engine.close()

    asyncio.run(trade())
    assert audit_ledger(tmp_path / "ledger").violations == []


def test_stepped_rehearsal_resumes_at_its_last_jump(tmp_path, set_clock):
    market = LateMarket(SLOT, rehearsal=Rehearsal(SLOT, 0, 0))
    set_clock(2 * SLOT)

    async def trade():
        engine = await EmbeddedEngine.create(tmp_path / "ledger", market.bench.genesis)
        try:
            await market.open(engine)
            await market.check_gates(engine)
            engine.jump_to(SLOT + HOUR_S)
            engine.jump_to(SLOT)
        finally:
            await engine.close()
        engine = await EmbeddedEngine.start(LedgerStore.open(tmp_path / "ledger"))
        try:
            assert (engine.read_time_s(), engine.describe_clock_problem()) == (SLOT + HOUR_S, "")
            bid = market.sign_bid(market.coming_s)
            assert await Submitter(engine).transmit([bid]) == [Verdict.GATE_CLOSED]
        finally:
            await engine.close()

    asyncio.run(trade())
    assert audit_ledger(tmp_path / "ledger").violations == []


@pytest.mark.parametrize(
    ("offset_s", "is_valid"), [(-16, False), (-15, True), (15, True), (16, False)]
)
def test_replica_votes_only_for_a_header_time_near_its_clock(tmp_path, offset_s, is_valid):
    market = LateMarket(SLOT)
    ledger = new_ledger(tmp_path / "ledger", market.bench, "pbft")
    block = block_of(ledger, *market.sign_opening()[0], time_s=SLOT + offset_s)
    assert bool(ledger.validate(encode(block))) is is_valid
    assert ledger.execute(block) is not None, "a committed block is executed whatever its time"
    ledger.close()


def test_proposer_cannot_stop_the_clock_with_a_ledgers_first_proposal(tmp_path):
    bench, late_s = Bench(), SLOT + 10**9
    ledger = new_ledger(tmp_path / "ledger", bench, "pbft")
    ledger.execute(
        block_of(ledger, bench.register("ann"), time_s=late_s)
    )  # nobody checks this time
    first = propose(bench, "val-1", APPOINTMENT, 0, late_s + 1)
    assert not ledger.validate(encode(block_of(ledger, first, time_s=late_s)))
    assert ledger.validate(encode(block_of(ledger, first, time_s=SLOT)))
    ledger.close()


def test_proposer_cannot_add_up_the_tolerance_over_blocks(tmp_path):
    market = LateMarket(SLOT)
    ledger = new_ledger(tmp_path / "ledger", market.bench, "pbft")
    first, second = market.sign_opening()
    ledger.execute(block_of(ledger, *first, time_s=SLOT + 15))
    assert ledger.validate(encode(block_of(ledger, *second, time_s=SLOT + 15)))
    assert not ledger.validate(encode(block_of(ledger, *second, time_s=SLOT + 16)))
    ledger.close()


@pytest.mark.parametrize(
    ("offsets_s", "proposes", "hands_over"),
    [
        ({}, False, False),
        ({OTHER: 0, THIRD: HOUR_S}, True, False),
        ({OTHER: -HOUR_S}, False, False),
        ({OTHER: -HOUR_S, THIRD: -HOUR_S}, False, True),
    ],
)
def test_raft_leader_needs_a_majority_for_its_clock(
    tmp_path, monkeypatch, offsets_s, proposes, hands_over
):
    monkeypatch.setattr(clock, "CLOCK_TOLERANCE_S", 600)  # the peers' clocks run during the test
    market = LateMarket(SLOT)

    async def lead():
        rig = Rig(new_ledger(tmp_path / "ledger", market.bench), market.bench)
        for peer, offset_s in offsets_s.items():
            status = Status((SLOT + offset_s) * 1000, 0, "1.0", 6)
            rig.engine.statuses.receive(peer, msgspec.json.encode(status))
        rig.engine.on_output(Leadership(1, ME, True, tuple((name, 1) for name in VALIDATORS)))
        await rig.submit(market.sign_opening()[0][0])
        await rig.engine.close()
        rig.ledger.close()
        return rig

    rig = run_on_idle_clock(lead())
    assert bool(rig.proposed()) is proposes
    assert any(isinstance(event, TransferLeadership) for event in rig.fed) is hands_over
    is_reported = "ahead of the others'" in rig.engine.describe_clock_problem()
    assert is_reported is (bool(offsets_s) and not proposes)


def test_cometbft_proposer_refreshes_an_old_header_time_with_an_empty_block(tmp_path):
    market = LateMarket(SLOT)
    dialogue = Dialogue(tmp_path, market.bench)
    dialogue.begin()
    transactions = market.sign_opening()[0]
    dialogue.bring(*transactions)
    envelopes = tuple(envelope for envelope, _ in transactions)
    for time_s, chosen in ((SLOT - HOUR_S, ()), (SLOT - 1, envelopes)):
        request = abci.RequestPrepareProposal(2**20, envelopes, 1, abci.Timestamp(time_s))
        assert (
            dialogue.ask(abci.PREPARE_PROPOSAL, request, abci.ResponsePrepareProposal).txs == chosen
        )
    dialogue.adapter.close()


def test_cometbft_validator_with_a_wrong_clock_votes_and_measures_it(tmp_path, monkeypatch):
    monkeypatch.setattr("gridpact.node.cometbft.adapter.FRESH_S", HOUR_S)
    dialogue = Dialogue(tmp_path, LateMarket(SLOT).bench)
    dialogue.begin()
    for offset_s in (0, HOUR_S):  # the first time may be old because of a pause
        request = replace(dialogue.request(), time=abci.Timestamp(SLOT - HOUR_S))
        assert dialogue.accepts(request)
        assert dialogue.adapter.clock_offset_s == offset_s
        dialogue.finalize(request)
        dialogue.commit()
    dialogue.adapter.close()
