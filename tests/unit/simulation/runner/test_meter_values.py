"""Random draws and meter readings on arrays, against their definitions in Python integers."""

from dataclasses import replace
from itertools import product
from types import SimpleNamespace

import numpy as np
import pytest

from gridpact.core.codec import tagged_hash
from gridpact.core.model import Quality
from gridpact.ledger.rules.transactions import SlotReading
from gridpact.simulation.agents.draws import draw
from gridpact.simulation.runner.market_agents import MemberMeter
from gridpact.simulation.runner.metering import MeterValues, registers_wh
from gridpact.simulation.scenario import builtin_scenario, load_profiles


@pytest.mark.parametrize("choices", [1, 1_000, 1_000_001, 2**32 - 1])
def test_a_draw_is_exact_on_both_sides_of_each_step(choices: int) -> None:
    steps = [-(-(number << 64) // choices) for number in (1, choices // 3 + 1, choices)]
    words = [0, *(word for step in steps for word in (step - 1, step) if word < 2**64)]
    expected = [word * choices >> 64 for word in words]
    assert draw(np.array(words, np.uint64), choices).tolist() == expected


@pytest.mark.parametrize("late_permille", [0, 300, 1_000])
def test_columns_hold_the_readings_of_each_meter_and_slot(late_permille: int) -> None:
    scenario = builtin_scenario()
    members = tuple(
        replace(m, registers=row % 2 == 0) for row, m in enumerate(scenario.members[:6])
    )
    metering = replace(scenario.metering, late_permille=late_permille)
    scenario = replace(scenario, members=members, metering=metering)
    profiles, rng = load_profiles(scenario), np.random.default_rng(1)
    load_wh, pv_wh = rng.integers(0, 5, (2, *profiles.load_wh.shape))
    quality = rng.choice(list(Quality), load_wh.shape).astype(np.uint8)
    profiles = replace(profiles, load_wh=load_wh, pv_wh=pv_wh, stated_quality=quality)
    metered_wh, substitute_wh = rng.integers(-8, 9, (2, len(members), len(profiles.slots)))
    meters = [MemberMeter(row, member.meter_id) for row, member in enumerate(members)]
    players = SimpleNamespace(meters=meters, metered_wh=metered_wh, substitute_wh=substitute_wh)

    columns = MeterValues(scenario, profiles, players).read_columns(3, 60)
    in_time, actual = (readings.list_readings() for readings in columns)

    for index, (row, member) in product(range(3, 60), enumerate(members)):
        column, net_wh = profiles.history + index, int(metered_wh[row, index])
        recorded = (load_wh[row, column], pv_wh[row, column]) if member.registers else (0, 0)
        energies_wh = move_one_wh_at_a_time(*recorded, net_wh)
        assert registers_wh(member, profiles, row, index, net_wh) == energies_wh
        expected = SlotReading(Quality(quality[row, column]), *energies_wh)
        assert actual[index - 3][row] == expected

        moment = scenario.seed.to_bytes(8, "big") + profiles.slots[index].start_s.to_bytes(8, "big")
        digest = tagged_hash(b"gridpact/late/v1", moment + member.participant_id.encode())
        is_late = int.from_bytes(digest[:8], "big") * 1_000 >> 64 < late_permille
        if is_late and expected.quality is not Quality.SUBSTITUTED:
            substitute = move_one_wh_at_a_time(0, 0, substitute_wh[row, index])
            expected = SlotReading(Quality.SUBSTITUTED, *substitute)
        assert in_time[index - 3][row] == expected


def move_one_wh_at_a_time(import_wh: int, export_wh: int, net_wh: int) -> tuple[int, int]:
    """Reach a net export by emptying one register before the other one grows."""
    while export_wh - import_wh < net_wh:
        import_wh, export_wh = (import_wh - 1, export_wh) if import_wh else (0, export_wh + 1)
    while export_wh - import_wh > net_wh:
        import_wh, export_wh = (import_wh, export_wh - 1) if export_wh else (import_wh + 1, 0)
    return int(import_wh), int(export_wh)
