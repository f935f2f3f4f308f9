"""A meter's factor: exact values, and a store whose factor changes."""

import asyncio
import json
from contextlib import closing
from fractions import Fraction
from random import Random

import pytest
from tests.support.clock import freeze_clock
from tests.unit.apps.meter.home import NOON_S

from gridpact.apps.meter.messages import RegisterFinder, RegisterNames
from gridpact.apps.meter.service import run_meter
from gridpact.apps.meter.settings import read_meter
from gridpact.apps.meter.slots import Register
from gridpact.apps.meter.sources.mqtt import Mqtt
from gridpact.apps.meter.store import MeterStore
from gridpact.core.model import Quality
from gridpact.operations.agents.history import Direction


@pytest.mark.parametrize("factor", ["1", "40", "0.1", "0.00125", "1.1", "33.333333", "1000000"])
def test_factor_is_applied_exactly(factor):
    rng, finder = Random(1), RegisterFinder(RegisterNames(factor=float(factor)))
    for _ in range(200):
        kwh = f"{rng.randrange(900)}.{rng.randrange(10 ** rng.randint(1, 9))}"
        (milliwh,) = finder.find(f'{{"E_in": {kwh}}}'.encode()).values()
        assert milliwh == int(Fraction(kwh) * Fraction(factor) * 10**6)


def test_factor_of_one_keeps_the_registers_names():
    readings = RegisterFinder(RegisterNames(factor=1.0)).find(b'{"E_in": 2}')
    assert readings == {Register(Direction.IMPORT, "E_in"): 2_000_000}


@pytest.mark.parametrize(("step_wh", "jitter_wh"), [(10, 0), (50, 0), (1, 5)])
def test_steps_and_jitter_behind_a_factor_leave_slots_measured(tmp_path, step_wh, jitter_wh):
    """A load of 3 kW is read for 28 hours through current transformers."""
    (tmp_path / "meter.toml").write_text('[source]\ntopic = "#"\nfactor = 40\n')
    meter = read_meter(tmp_path / "meter.toml")
    with closing(MeterStore(meter.keep, meter.limits)) as store:
        for at_s in range(0, 28 * 3600 + 1, 30):
            shown_wh = 101_000 + at_s // 48 // step_wh * step_wh - jitter_wh * (at_s % 900 == 300)
            store.take(
                (NOON_S + at_s) * 1000, {Register(Direction.IMPORT, "in"): 40_000 * shown_wh}
            )
        slots = [slot.energy for slot in store.since(0)]
        assert store.remarks(0) == []
    assert sum(slot.import_wh for slot in slots) == 40 * (shown_wh - 101_000)
    assert {slot.quality for slot in slots} == {Quality.MEASURED}


@pytest.mark.parametrize("names", ["", 'import = ["E_in"]\n'])
@pytest.mark.parametrize("factors", [(1, 40, 40), (40, 1, 1), (1, 1.1, 1), (2, 0.5, 2)])
def test_changed_factor_neither_invents_nor_erases_energy(tmp_path, monkeypatch, names, factors):
    """The register rises by 150 Wh a slot. The program restarts each hour, in a slot's middle."""
    freeze_clock(NOON_S + 4 * 3600)

    async def deliver(source, _):
        finder = RegisterFinder(source)
        for at_s in range(3600 * hour - 420, 3600 * hour + 3180, 30):
            message = {"E_in": f"{1 + at_s / 6000:.3f}", "at": NOON_S + at_s}
            yield finder.find(json.dumps(message).encode())
        raise EOFError

    monkeypatch.setattr(Mqtt, "readings", deliver)
    expected = {}
    for hour, factor in enumerate(factors):
        source = f'[source]\ntopic = "#"\ntime = "at"\nfactor = {factor}\n{names}'
        (tmp_path / "meter.toml").write_text(f"[mqtt]\npublish = false\n{source}")
        meter = read_meter(tmp_path / "meter.toml")
        with pytest.raises(ExceptionGroup) as stop:
            asyncio.run(run_meter(meter, print))
        assert stop.group_contains(EOFError)
        first = -1 if hour and factor == factors[hour - 1] else 0
        expected |= {4 * hour + slot: round(150 * factor) for slot in range(first, 3)}
    with closing(MeterStore(meter.keep, meter.limits)) as store:
        slots = [slot.energy for slot in store.since(0)]
    assert {(slot.start_s - NOON_S) // 900: slot.import_wh for slot in slots} == expected
