"""The operator can upgrade the rules, and a replica never runs rules that it does not support."""

from dataclasses import replace

import pytest
from tests.support.ledger_harness import (
    LENGTH_S,
    MARKET,
    OPERATOR,
    PRICES,
    SLOT,
    TARIFF,
    Bench,
    Signed,
)

from gridpact.core.errors import StoreError
from gridpact.core.model import Verdict
from gridpact.ledger.app import decoder, executor
from gridpact.ledger.app.transaction_types import KINDS
from gridpact.ledger.governance import support
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.ledger.rules.keys import RULES, RulesInForce
from gridpact.ledger.rules.transactions import Kind, RaiseRules, SetDayTariff

NEXT = RULES_VERSION + 1


def raise_version(bench: Bench, version: int) -> Signed:
    return bench.write(OPERATOR, Kind.RAISE_RULES, RaiseRules(version, 0))


@pytest.fixture
def newer(monkeypatch: pytest.MonkeyPatch) -> None:
    """Simulate a later release whose next rules version introduces day tariffs."""
    kinds = {**KINDS, Kind.DAY_TARIFF: replace(KINDS[Kind.DAY_TARIFF], since=NEXT)}
    monkeypatch.setattr(executor, "RULES_VERSION", NEXT)
    monkeypatch.setattr(support, "RULES_VERSION", NEXT)
    monkeypatch.setattr(executor, "KINDS", kinds)
    monkeypatch.setattr(decoder, "KINDS", kinds)


@pytest.mark.usefixtures("newer")
def test_type_exists_from_the_barrier_that_activates_its_rules() -> None:
    bench = Bench()

    def submit_tariff() -> Signed:
        body = SetDayTariff(MARKET, SLOT, 1, LENGTH_S, TARIFF, 0)
        return bench.sign(PRICES, Kind.DAY_TARIFF, body, nonce=bench.party(PRICES).nonce + 1)

    bench.accept(raise_version(bench, NEXT))
    assert bench.application.readable(submit_tariff()[0]) == Verdict.UNKNOWN_KIND
    bench.open(first_s=SLOT + 1_000 * LENGTH_S)
    assert bench.value(RULES, RulesInForce).version == NEXT
    assert bench.told(submit_tariff()) == [Verdict.ACCEPTED]


@pytest.mark.usefixtures("newer")
def test_versions_are_raised_one_by_one() -> None:
    bench = Bench()
    bench.refuse(raise_version(bench, RULES_VERSION), Verdict.RULES_VERSION_WRONG)


def test_unsupported_rules_get_no_vote_and_stop_the_replica_if_committed() -> None:
    bench = Bench()
    signed = raise_version(bench, NEXT)
    (candidate,) = bench.candidates([signed])
    assert isinstance(candidate, executor.Candidate)
    assert bench.application.check_tx(candidate) == Verdict.UNKNOWN_VERSION
    root = bench.application.state_map.root
    with pytest.raises(StoreError, match=f"rules version {NEXT} is of a newer gridpact"):
        bench.decide(signed)
    assert bench.application.state_map.root == root
    assert bench.application.height == 0


@pytest.mark.parametrize(
    ("sender", "signer", "verdict"),
    [
        ("nobody", "nobody", Verdict.UNKNOWN_SENDER),
        (OPERATOR, PRICES, Verdict.BAD_SIGNATURE),
        (PRICES, PRICES, Verdict.ROLE_MISSING),
    ],
)
def test_rejected_upgrade_does_not_stop_the_replica(
    sender: str, signer: str, verdict: Verdict
) -> None:
    bench = Bench()
    body = RaiseRules(NEXT, 0)
    signed = bench.sign(sender, Kind.RAISE_RULES, body, nonce=1, key_of=signer)
    voted_for = bench.application.process_proposal(
        bench.proposal([signed]), bench.candidates([signed])
    )
    assert voted_for == (verdict == Verdict.ROLE_MISSING)
    assert bench.decide(signed).receipts[0].verdict == verdict


def test_barrier_stops_before_activating_unsupported_rules(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """A later release accepted the upgrade, and an older one then took over."""
    bench = Bench()
    with monkeypatch.context() as later:
        later.setattr(executor, "RULES_VERSION", NEXT)
        later.setattr(support, "RULES_VERSION", NEXT)
        bench.accept(raise_version(bench, NEXT))
    with pytest.raises(StoreError, match=f"rules version {NEXT} is of a newer gridpact"):
        bench.open()
    assert RULES not in bench.application.state.entries
