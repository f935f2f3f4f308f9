"""Members set their seller preferences, and the operator assigns neighbourhood areas."""

import pytest
from tests.support.ledger_harness import OPERATOR, UNIT, Bench, Signed

from gridpact.core.model import Phase, Verdict
from gridpact.core.model.preferences import Preference
from gridpact.ledger.rules.preferences import StatePreference
from gridpact.ledger.rules.transactions import Kind

ELM, OAK = Preference("elm", 0, 0), Preference("oak", 0, 0)


def wish(bench: Bench, sender: str, of: str, preference: Preference) -> Signed:
    return bench.write(sender, Kind.PREFERENCE, StatePreference(of, 0), preference)


@pytest.fixture
def bench() -> Bench:
    """Two sellers and two buyers, one of each in each street."""
    bench = Bench()
    bench.join("ann", "bob", "cem", "dia", deposit_nano=UNIT)
    streets = {"ann": ELM, "bob": OAK, "cem": OAK, "dia": ELM}
    bench.accept(*(wish(bench, OPERATOR, name, street) for name, street in streets.items()))
    return bench


def partners(bench: Bench) -> set[tuple[str, str]]:
    """Return the pairs when all quotes are equal; by rank alone they are ann-cem and bob-dia."""
    bench.open()
    bench.accept(*(bench.offer(name, 100_000, 500) for name in ("ann", "bob")))
    bench.accept(*(bench.bid(name, 200_000, 500) for name in ("cem", "dia")))
    bench.walk(Phase.CLEARED)
    return {
        (name, contract.counterparty)
        for name in ("ann", "bob")
        for contract in bench.contracts(name)
    }


def test_without_preferences_orders_are_paired_by_rank(bench: Bench) -> None:
    assert partners(bench) == {("ann", "cem"), ("bob", "dia")}


def test_local_preference_pairs_neighbours(bench: Bench) -> None:
    bench.open(first_s=10**6 * 900)  # a barrier: areas are in force
    bench.accept(wish(bench, "dia", "dia", Preference("elm", 1, 0)))
    assert partners(bench) == {("ann", "dia"), ("bob", "cem")}


def test_only_the_operator_can_change_an_area(bench: Bench) -> None:
    bench.open()
    bench.refuse(wish(bench, "ann", "bob", ELM), Verdict.PREFERENCE_FOREIGN)
    bench.accept(wish(bench, "ann", "ann", Preference("oak", 1, 0)))
    bench.move(Phase.CLOSED)
    assert Verdict.AREA_FOREIGN in bench.events.values()
    assert bench.value("preference/ann", Preference) == ELM


def test_preference_can_be_withdrawn(bench: Bench) -> None:
    bench.open()
    bench.accept(wish(bench, OPERATOR, "ann", Preference("", 0, 0)))
    bench.move(Phase.CLOSED)
    assert bench.entry("preference/ann") is None
