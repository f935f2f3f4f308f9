"""The grid operator's preparation of carbon allotments: energies, storage and slot grouping."""

from dataclasses import replace
from pathlib import Path

import pytest
from tests.support.carbon_harness import FAR, with_carbon
from tests.support.ledger_harness import OPERATOR, Bench, genesis_with
from tests.unit.simulation.runner.small_day import run, scenario_in, with_feeder

from gridpact.core.codec import decode
from gridpact.core.errors import InvariantError
from gridpact.core.model import CarbonPolicy, CarbonRules, MemberCarbon, SlotCarbon
from gridpact.core.units import INT64_MAX, MG_PER_KWH_MAX, QUANTITY_MAX
from gridpact.ledger.kernel.envelope import Envelope, Transaction
from gridpact.ledger.rules.transactions import Kind
from gridpact.node import LedgerStore, SimulatedKeys
from gridpact.simulation.runner import carbon as carbon_of_day
from gridpact.simulation.runner.carbon import (
    SLOTS_PER_ALLOTMENT,
    _group_consecutive,
    _group_independent,
    _release_ug,
    _stack_energies,
)
from gridpact.simulation.runner.market_agents import PhysicalFlows


@pytest.mark.parametrize(
    ("indices", "runs"),
    [
        ([], []),
        ([5], [(5, 5)]),
        (range(24), [(0, 23)]),
        (range(25), [(0, 23), (24, 24)]),
        (range(10, 106), [(10, 33), (34, 57), (58, 81), (82, 105)]),
        ([*range(3), *range(4, 6)], [(0, 2), (4, 5)]),
        ([*range(30), 31], [(0, 23), (24, 29), (31, 31)]),
    ],
)
def test_consecutive_slots_are_grouped_up_to_the_allotment_size(
    indices: list[int], runs: list[tuple[int, int]]
) -> None:
    groups = _group_consecutive(list(indices))
    assert [(group[0], group[-1]) for group in groups] == runs
    assert [index for group in groups for index in group] == list(indices)


def test_largest_allotment_fits_in_an_envelope() -> None:
    keys = SimulatedKeys(7)
    bench = Bench(with_carbon(genesis_with(keys)), keys)
    largest = SlotCarbon(QUANTITY_MAX, *(INT64_MAX for _ in SlotCarbon.__struct_fields__[1:]))
    sums = [largest] * SLOTS_PER_ALLOTMENT
    bench.wallet.resume(OPERATOR, 2**40)
    raw, _ = bench.slot_carbon(*sums, first_s=FAR)
    assert isinstance(bench.application.readable(raw), Transaction)
    part = MemberCarbon(*(2**62 for _ in MemberCarbon.__struct_fields__))
    raw, sealed = bench.member_carbon("m" * 48, *[part] * SLOTS_PER_ALLOTMENT, first_s=FAR)
    assert isinstance(bench.application.readable(raw), Transaction)
    assert len(sealed) < bench.genesis.limits.payload_bytes


def make_delivery(
    net_wh: int, load_wh: int, charged_wh: int = 0, discharged_wh: int = 0, left_wh: int = 0
) -> PhysicalFlows:
    left_uwh = left_wh * 10**6
    return PhysicalFlows([net_wh], [load_wh], 0, [charged_wh], [discharged_wh], [left_uwh], 0)


def test_generation_is_derived_from_net_energy_and_load() -> None:
    """600 exported + 100 used + 200 stored = 900 generated. Discharge is not generation."""
    energies_wh = _stack_energies([make_delivery(600, 100, 200), make_delivery(50, 100, 0, 150)])
    assert energies_wh[:, :, 0].T.tolist() == [[100, 900, 200, 0], [100, 0, 0, 150]]
    with pytest.raises(InvariantError, match="negative load or output"):
        _stack_energies([make_delivery(-200, 100)])


@pytest.mark.parametrize(
    ("held_ug", "given_wh", "left_wh", "given_ug"),
    [
        (8_000_000, 150, 50, 6_000_000),
        (8_000_000, 200, 0, 8_000_000),
        (8_000_000, 0, 200, 0),
        (0, 150, 50, 0),
        (10, 1, 2, 3),
        (1_000 * MG_PER_KWH_MAX, 1, 0, MG_PER_KWH_MAX),
    ],
)
def test_storage_releases_carbon_pro_rata_up_to_the_intensity_cap(
    held_ug: int, given_wh: int, left_wh: int, given_ug: int
) -> None:
    released_ug = _release_ug(held_ug, 0, make_delivery(given_wh, 0, 0, given_wh, left_wh))
    assert released_ug == given_ug <= held_ug


def test_slots_are_traced_together_until_a_charged_storage_discharges() -> None:
    idle, charging, discharging = (make_delivery(0, 9, *wh) for wh in ((0, 0), (5, 0), (0, 5)))
    deliveries = [discharging, charging, idle, discharging, discharging, idle, idle]
    groups = _group_independent(deliveries, [True] * 5 + [False, True])
    assert groups == [slice(0, 3), slice(3, 5), slice(5, 6), slice(6, 7)]


def test_long_day_is_split_into_several_allotments(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """24 slots in groups of 10 give three allotments, each with member payloads and totals."""
    monkeypatch.setattr(carbon_of_day, "SLOTS_PER_ALLOTMENT", 10)
    scenario = with_feeder(scenario_in(tmp_path), tmp_path, ampere=200)
    policy = CarbonPolicy(CarbonRules(41_000, 300_000), 400_000)
    village = run(replace(scenario, carbon=policy), tmp_path)
    carbon = village.result.carbon
    assert carbon is not None
    assert (len(carbon.slots), None in carbon.slots, carbon.residual_ug) == (24, False, 0)
    store = LedgerStore.open(village.ledger, writable=False)
    kinds = [decode(Envelope, row.envelope).kind for row in store.all_transactions()]
    store.close()
    assert kinds.count(Kind.MEMBER_CARBON) == 3 * len(scenario.members)
    assert kinds.count(Kind.SLOT_CARBON) == 3
    assert {result.statement.lines for result in carbon.statements} == {24}
