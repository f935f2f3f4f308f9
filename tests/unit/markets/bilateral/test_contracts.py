"""Contracts from signature to settlement, on a real chain."""

import msgspec
import pytest
from tests.support.bilateral_harness import GRIDCO, PAPER, DealBench, deal, fault, terms_of
from tests.support.ledger_harness import DAY, LENGTH_S, MARKET, OPERATOR, SLOT, UNIT

from gridpact.core.model import LineKind, Phase, Verdict
from gridpact.ledger.rules.transactions import CloseAccount, Kind
from gridpact.markets.bilateral.delivery import split_register
from gridpact.markets.bilateral.rules import DEFAULT_RULES, Split

CONTRACT = terms_of("sol", "bea", 10_000)
MONEY = (LineKind.PURCHASE, LineKind.SALE, LineKind.NETWORK_FEE, LineKind.GRID_IMPORT)


def test_the_worked_example_comes_out_to_the_unit() -> None:
    """S .40, B .75, G .04, U .55; 10 kWh contracted, 8 delivered, 10 consumed.

    Source: [XIONG23], (29)-(32).
    """
    bench = DealBench()
    bench.accept(deal(bench, "sol", CONTRACT))
    bench.settle({"sol": 8_000, "bea": -10_000})
    assert bench.sum_nano("sol", *MONEY) == 4_400_000_000
    assert bench.sum_nano("bea", *MONEY) == -6_220_000_000
    assert (bench.system("grid"), bench.system("network.north")) == (1_500_000_000, 320_000_000)
    assert bench.sum_nano("sol", LineKind.DAMAGES) == -320_000_000
    assert bench.sum_nano("bea", LineKind.DAMAGES) == 320_000_000
    assert bench.sum_nano("bea") == -5_900_000_000  # as if 10 kWh had come at .55 + .04
    assert bench.account("bea") == (1000 * UNIT - 5_900_000_000, 0)
    assert bench.account("sol")[1] == 0


def test_both_parties_escrow_their_worst_case_at_the_barrier() -> None:
    bench = DealBench()
    bench.accept(deal(bench, "sol", CONTRACT))
    assert (bench.account("sol")[1], bench.account("bea")[1]) == (0, 0)
    bench.walk(Phase.CLOSED)
    # Sol: what 10 kWh cost Bea more from the grid, and as much as a fine; Bea: price and fee.
    assert bench.account("sol") == (1000 * UNIT - 3_200_000_000, 3_200_000_000)
    assert bench.account("bea") == (1000 * UNIT - 5_900_000_000, 5_900_000_000)
    assert bench.slot().traded_wh == 0  # nothing public before all contracts of the slot are
    bench.walk(Phase.CLEARED)
    assert (bench.slot().traded_wh, bench.slot().turnover_nano) == (10_000, 5_500_000_000)


def test_contract_terms_appear_in_no_public_entry() -> None:
    bench = DealBench()
    transaction = deal(bench, "sol", CONTRACT)
    bench.accept(transaction)
    bench.walk(Phase.CLEARED)
    assert b"bea" not in transaction[0]
    state = bench.application.state
    for key, entry in state.entries.items():
        if not entry.salt and not key.startswith(("party/", "metering/")):
            assert b"bea" not in msgspec.msgpack.encode(entry.value)


def test_a_contract_over_several_slots_has_each_slot_settled_on_its_own() -> None:
    bench = DealBench(slots=3)
    bench.accept(deal(bench, "sol", terms_of("sol", "bea", 1_000, 0, 2_000)))
    bench.walk(Phase.CLEARED, slots=3)
    result = [
        [contract.energy_wh for contract in bench.contracts("sol", SLOT + i * LENGTH_S)]
        for i in range(3)
    ]
    assert result == [[1_000], [], [2_000]]
    for number, wh in enumerate((1_000, 0, 2_000)):
        bench.settle({"sol": wh, "bea": -wh}, first_s=SLOT + number * LENGTH_S)
    assert bench.sum_nano("sol") == 3 * 550_000_000
    assert bench.sum_nano("bea") == -3 * 590_000_000
    assert {line.kind for line in bench.lines["bea"]} == {LineKind.PURCHASE, LineKind.NETWORK_FEE}


def test_a_jointly_terminated_contract_cannot_be_replayed() -> None:
    rules = msgspec.structs.replace(DEFAULT_RULES, handling_fee_nano=7)
    bench = DealBench(rules=rules, slots=2)
    bench.accept(deal(bench, "sol", CONTRACT))
    bench.open(first_s=SLOT + 10 * LENGTH_S)
    bench.accept(deal(bench, "bea", CONTRACT, end=True))
    bench.open(first_s=SLOT + 11 * LENGTH_S)
    assert bench.deals("sol") == bench.deals("bea") == []
    assert bench.account("sol") == bench.account("bea") == (1000 * UNIT - 7, 0)
    assert bench.system("operator") == 14
    again = deal(bench, "bea", CONTRACT)
    bench.accept(again)
    bench.open(first_s=SLOT + 12 * LENGTH_S)
    assert bench.events["claim/bea/2"] == Verdict.CONTRACT_KNOWN
    bench.accept(deal(bench, "bea", msgspec.structs.replace(CONTRACT, number=1)))
    bench.open(first_s=SLOT + 13 * LENGTH_S)
    assert [contract.counterparty for contract in bench.deals("sol")] == ["bea"]


def test_insufficient_funds_of_one_party_reject_the_contract_for_both() -> None:
    bench = DealBench(deposit_nano=4 * UNIT)
    bench.accept(deal(bench, "sol", CONTRACT))
    bench.walk(Phase.CLEARED)
    assert bench.events["claim/sol/1"] == Verdict.INSUFFICIENT_FUNDS
    assert bench.account("sol") == bench.account("bea") == (4 * UNIT, 0)
    assert bench.slot().trades == 0


@pytest.mark.parametrize(
    ("split", "sold"), [(Split.FIRST, [5_000, 1_000]), (Split.PRO_RATA, [3_000, 3_000])]
)
def test_one_reading_is_split_among_contracts_by_the_rule(split: Split, sold: list[int]) -> None:
    rules = msgspec.structs.replace(DEFAULT_RULES, split=split)
    bench = DealBench("sol", "bea", "cem", rules=rules)
    first, second = terms_of("sol", "cem", 5_000), terms_of("sol", "bea", 5_000)
    bench.accept(
        deal(bench, "bea", second, submitted_ms=2), deal(bench, "sol", first, submitted_ms=1)
    )
    bench.settle({"sol": 6_000, "bea": -5_000, "cem": -5_000})
    sales = [line.energy_wh for line in bench.lines["sol"] if line.kind == LineKind.SALE]
    assert sales == sold


def test_register_splits_respect_contract_volumes_and_conserve_energy() -> None:
    wanted = {3: 7, 1: 0, 8: 5}
    for split in Split:
        for register_wh in range(15):
            parts = split_register(split, register_wh, wanted)
            assert sum(parts.values()) == min(register_wh, 12)
            assert all(0 <= parts[trade] <= wh for trade, wh in wanted.items())


def test_line_faults_and_curtailment_are_not_defaults() -> None:
    bench = DealBench("sol", "bea", "cem")
    bench.accept(deal(bench, "sol", CONTRACT), deal(bench, "sol", terms_of("sol", "cem", 4_000)))
    bench.walk(Phase.CLEARED)
    trades = {contract.counterparty: contract.trade for contract in bench.contracts("sol")}
    bench.accept(bench.curtailment((trades["cem"], 4_000, "line-3")))
    bench.walk(Phase.DELIVERED)
    bench.accept(fault(bench, trades["bea"], 2_000))
    bench.settle({"sol": 8_000, "bea": -10_000, "cem": -4_000})
    penalties = (LineKind.DAMAGES, LineKind.FINE, LineKind.FINE_SHARE)
    assert all(bench.sum_nano(name, *penalties) == 0 for name in bench.members)
    assert bench.sum_nano("sol") == 8 * 550_000_000
    score = bench.score("sol")
    assert score is not None
    assert (score.credit_micro, score.transmissions, score.line_faults) == (100_000_000, 1, 1)


def test_only_the_grid_operator_reports_faults_and_only_before_settlement() -> None:
    bench = DealBench()
    bench.accept(deal(bench, "sol", CONTRACT))
    bench.walk(Phase.DELIVERED)
    bench.refuse(fault(bench, 0, 1, sender="sol"), Verdict.ROLE_MISSING)
    bench.accept(fault(bench, 0, 1), fault(bench, 0, 1))
    bench.settle({"sol": 10_000, "bea": -10_000}, last=Phase.SETTLED)
    told = {bench.events[f"claim/{GRIDCO}/{nonce}"] for nonce in (1, 2)}
    assert told == {Verdict.ACCEPTED, Verdict.CURTAILMENT_WRONG}
    bench.refuse(fault(bench, 0, 1), Verdict.READING_CLOSED)


def test_a_late_reading_changes_the_defaults() -> None:
    bench = DealBench()
    bench.accept(deal(bench, "sol", CONTRACT))
    bench.settle({"sol": 8_000, "bea": -10_000}, last=Phase.SETTLED)
    assert bench.account("sol")[1] == 640_000_000
    bench.accept(bench.reading("sol", 0, 10_000, version=2))
    bench.walk(Phase.FINAL)
    score = bench.score("sol")
    assert score is not None
    assert score.credit_micro == 100_000_000
    assert bench.sum_nano("sol") == 5_500_000_000
    assert bench.sum_nano("bea") == -5_900_000_000
    assert bench.account("sol") == (1000 * UNIT + 5_500_000_000, 0)


def test_nobody_leaves_before_the_round_in_which_it_has_contracts_is_over() -> None:
    bench = DealBench(slots=2)
    bench.accept(deal(bench, "sol", CONTRACT))
    bench.settle({"sol": 10_000, "bea": -10_000})
    bench.accept(bench.write(OPERATOR, Kind.CLOSE_ACCOUNT, CloseAccount("bea", 0)))
    bench.walk(Phase.CLOSED, first_s=SLOT + LENGTH_S)
    assert Verdict.ACCOUNT_IN_USE in bench.events.values()
    bench.settle({}, first_s=SLOT + LENGTH_S)
    assert bench.entry(f"dealt/bea/{MARKET}/{DAY}") is None
    bench.accept(bench.write(OPERATOR, Kind.CLOSE_ACCOUNT, CloseAccount("bea", 0)))
    bench.open(first_s=SLOT + 9 * LENGTH_S, prices=PAPER)
    assert bench.entry("account/bea") is None
    assert bench.entry(f"score/bea/{MARKET}") is None
