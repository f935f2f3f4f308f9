"""A loaded leader fills its blocks, and no validator repeats work for a transaction."""

import pytest
from tests.support.ledger_harness import Signed
from tests.unit.node.replica.engine_rig import OTHER, THIRD, Rig, Run
from tests.unit.node.replica.ledgers import block_of

from gridpact.consensus.state_machine import Overdue
from gridpact.core.codec import encode
from gridpact.node.engine import candidates
from gridpact.node.replica import proposals
from gridpact.node.replica.blocks import ForwardedTransactions


@pytest.fixture(autouse=True)
def small_bursts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(proposals, "BURST_MIN", 2)
    monkeypatch.setattr(proposals, "LINGER_POOL_MAX", 5)


def registrations(rig: Rig, count: int) -> list[Signed]:
    return [rig.bench.register(f"member-{number}") for number in range(count)]


def test_consecutive_bursts_share_a_block_that_follows_without_more_input(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.lead()
        signed = registrations(rig, 4)
        await rig.submit(*signed[:2])
        rig.say(OTHER, ForwardedTransactions(signed[2:]))
        assert rig.proposed() == []
        await rig.until(lambda: bool(rig.proposed()))
        assert rig.proposed() == [signed]

    run(work)


def test_leader_stops_waiting_when_its_mempool_is_large(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.lead()
        signed = registrations(rig, 5)
        rig.say(OTHER, ForwardedTransactions(signed[:2]))
        rig.say(OTHER, ForwardedTransactions(signed[2:]))
        assert rig.proposed() == [signed]

    run(work)


def test_repeated_offers_do_not_prolong_the_wait(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.lead()
        offer = ForwardedTransactions(registrations(rig, 2))
        rig.say(OTHER, offer)
        timer = rig.engine._proposals._linger
        rig.say(OTHER, offer)
        assert timer is not None
        assert not timer.cancelled()

    run(work)


def test_offer_of_a_committed_transaction_costs_no_signature_check(
    run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def work(rig: Rig) -> None:
        rig.distrust()
        rig.follow()
        signed = registrations(rig, 1)
        rig.decide(block_of(rig.ledger, *signed))
        monkeypatch.setattr(candidates, "verify_signature", lambda *_: pytest.fail("verified"))
        rig.say(THIRD, ForwardedTransactions(signed))
        assert not rig.engine._proposals.pool

    run(work)


def test_leader_broadcasts_after_the_second_idle_tick_of_its_proposal(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.distrust()
        rig.weights.clear()
        rig.lead()
        signed = registrations(rig, 1)
        await rig.submit(*signed)
        await rig.until(lambda: Overdue() in rig.fed)
        assert rig.engine._proposals._idle_ticks == 2
        assert rig.offers() == [(OTHER, signed), (THIRD, signed)]

    run(work)


def test_vote_for_a_block_does_not_vouch_for_other_payloads(run: Run) -> None:
    async def work(rig: Rig) -> None:
        ledger = rig.ledger
        ((envelope, sealed),) = registrations(rig, 1)
        assert ledger.validate(encode(block_of(ledger, (envelope, sealed))))
        assert ledger.execute(block_of(ledger, (envelope, sealed + b"x"))) is None
        assert ledger.application.height == 0

    run(work)


def test_offer_with_a_wrong_payload_does_not_displace_the_right_one(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.distrust()
        rig.weights.clear()
        rig.lead()
        ((envelope, sealed),) = registrations(rig, 1)
        rig.say(THIRD, ForwardedTransactions([(envelope, sealed + b"x")]))
        rig.say(OTHER, ForwardedTransactions([(envelope, sealed)]))
        assert rig.proposed() == [[(envelope, sealed)]]

    run(work)
