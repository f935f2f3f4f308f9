"""Voting weights: they change when a billing day is over, by the policy of the genesis file."""

from collections.abc import Mapping

import msgspec
import pytest
from tests.support.ledger_harness import (
    DAY,
    LENGTH_S,
    MARKET,
    SLOT,
    TARIFF,
    VALIDATORS,
    Bench,
    engine_of,
    genesis_with,
)

from gridpact.core.errors import InvariantError
from gridpact.core.model import Phase
from gridpact.ledger.kernel.blocks import validators_id
from gridpact.ledger.rules.keys import VOTING, VotingWeights
from gridpact.ledger.scores import voting
from gridpact.node import SimulatedKeys

EQUAL = [(name, 1) for name in VALIDATORS]
FIRST_TURN = [("val-1", 5), ("val-2", 4), ("val-3", 4)]
SECOND_TURN = [("val-1", 4), ("val-2", 5), ("val-3", 4)]


def bench_with(policy: str) -> Bench:
    keys = SimulatedKeys(7)
    return Bench(msgspec.structs.replace(genesis_with(keys), voting=policy), keys)


def bench_wanting(patch: pytest.MonkeyPatch, wanted: Mapping[str, int]) -> Bench:
    """Open a slot on a chain whose policy always returns these weights."""
    patch.setitem(voting.POLICIES, "test", lambda _rules, _draft, _held: wanted)
    bench = bench_with("test")
    bench.open()
    return bench


def weights(bench: Bench) -> list[tuple[str, int]]:
    return bench.application.engine_state.validators


def test_weights_stay_equal_unless_the_genesis_file_says_otherwise() -> None:
    bench = bench_with("fixed")
    bench.open()
    bench.walk(Phase.FINAL)
    assert weights(bench) == EQUAL
    assert bench.entry(VOTING) is None


@pytest.mark.parametrize("order", [(SLOT, SLOT + LENGTH_S), (SLOT + LENGTH_S, SLOT)])
def test_weights_change_when_the_last_slot_of_a_day_is_final_and_not_before(
    order: tuple[int, int],
) -> None:
    bench = bench_with("turns")
    bench.open(slots=2)
    bench.walk(Phase.FINAL, first_s=order[0])
    assert weights(bench) == EQUAL, "one slot of the day is still open"
    bench.walk(Phase.SETTLED, first_s=order[1])
    assert weights(bench) == EQUAL
    bench.move(Phase.FINAL, first_s=order[1])
    assert weights(bench) == FIRST_TURN
    assert bench.value(VOTING, VotingWeights) == VotingWeights(1, FIRST_TURN)
    bench.move(Phase.FINAL)
    assert weights(bench) == FIRST_TURN, "a bare barrier ends no day"


def test_unopened_slots_with_tariffs_keep_the_day_unfinished() -> None:
    bench = bench_with("turns")
    bench.accept(bench.tariff(slots=2))
    bench.move(Phase.OPEN)
    bench.walk(Phase.FINAL)
    assert weights(bench) == EQUAL


def test_each_day_is_a_round_of_its_own() -> None:
    bench = bench_with("turns")
    bench.open()
    next_day = msgspec.structs.replace(TARIFF, billing_day="2023-11-15")
    assert next_day.billing_day != DAY
    bench.open(first_s=SLOT + LENGTH_S, slots=2, prices=next_day)
    bench.walk(Phase.FINAL)
    assert weights(bench) == FIRST_TURN
    bench.walk(Phase.FINAL, first_s=SLOT + LENGTH_S)
    assert weights(bench) == FIRST_TURN, "a day that is over does not end again"
    bench.walk(Phase.FINAL, first_s=SLOT + 2 * LENGTH_S)
    assert weights(bench) == SECOND_TURN
    assert bench.application.engine_state.epoch == 2


def test_block_record_names_the_weights_from_before_the_block() -> None:
    bench = bench_with("turns")
    bench.open()
    bench.walk(Phase.SETTLED)
    before = bench.application.engine_state
    last = bench.block(bench.phase(Phase.FINAL)).record
    after = bench.application.engine_state
    following = bench.block(bench.register("ann")).record
    assert last.validators == validators_id(before)
    assert following.validators == validators_id(after) != last.validators
    assert (before.epoch, after.epoch) == (0, 1)


def test_unweighted_engine_reports_equal_weights(monkeypatch: pytest.MonkeyPatch) -> None:
    bench = bench_with("turns")
    bench.open()
    bench.walk(Phase.FINAL)
    first = engine_of(bench.genesis, "improved-pbft")
    monkeypatch.setattr(bench.application, "engine", first)
    assert bench.block(bench.register("ann")).record.validators == validators_id(first)
    assert first.validators == EQUAL


def test_unsafe_weights_do_not_take_effect(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    bench = bench_wanting(monkeypatch, {"val-1": 2, "val-2": 1, "val-3": 1})
    bench.walk(Phase.FINAL)
    assert weights(bench) == EQUAL
    assert bench.entry(VOTING) is None


def test_maximum_weights_are_allowed_and_sorted_by_name(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    bench = bench_wanting(monkeypatch, dict.fromkeys(reversed(VALIDATORS), voting.WEIGHT_MAX))
    bench.walk(Phase.FINAL)
    assert weights(bench) == [(name, voting.WEIGHT_MAX) for name in VALIDATORS]


@pytest.mark.parametrize(
    "wrong",
    [
        {},
        {"val-1": 1, "val-2": 1, "val-3": 1, "zoe": 1},
        {"val-1": 1, "val-2": 1, "val-3": 0},
        {"val-1": 1, "val-2": 1, "val-3": voting.WEIGHT_MAX + 1},
    ],
)
def test_a_policy_that_breaks_its_contract_stops_the_replica_and_changes_nothing(
    monkeypatch: pytest.MonkeyPatch, wrong: Mapping[str, int]
) -> None:
    bench = bench_wanting(monkeypatch, wrong)
    bench.walk(Phase.SETTLED)
    root = bench.market_root
    with pytest.raises(InvariantError, match="the policy 'test' gave"):
        bench.move(Phase.FINAL)
    assert bench.market_root == root
    assert bench.slot().phase == Phase.SETTLED


def test_turns_are_safe_for_any_number_of_validators() -> None:
    for count in range(1, 40):
        held: Mapping[str, int] = {f"v{number:02}": 1 for number in range(count)}
        heaviest = []
        for _ in range(count):
            held = voting.take_turns(None, None, held)  # type: ignore[arg-type]
            assert voting.are_safe(held)
            heaviest.append(max(held, key=lambda name: held[name]))
        assert heaviest == sorted(held), "everybody has a turn"


def test_a_round_of_another_market_is_its_own() -> None:
    bench = bench_with("turns")
    bench.open()
    bench.accept(bench.tariff(market="lv2"))
    assert bench.genesis.markets[0].market == MARKET
    bench.walk(Phase.FINAL)
    assert weights(bench) == FIRST_TURN
