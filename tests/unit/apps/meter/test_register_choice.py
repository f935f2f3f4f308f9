"""Which registers the running meter program records, and when it asks for their names."""

import asyncio
import json
import re
import sqlite3
from contextlib import closing
from pathlib import Path
from typing import NamedTuple

import pytest
from tests.support.clock import freeze_clock
from tests.unit.apps.meter.home import NOON_S

from gridpact.apps.meter.health import describe_status
from gridpact.apps.meter.messages import RegisterFinder
from gridpact.apps.meter.service import run_meter
from gridpact.apps.meter.settings import read_meter
from gridpact.apps.meter.sources.mqtt import Mqtt
from gridpact.apps.meter.store import MeterStore
from gridpact.core.model import Quality

SETTINGS = '[mqtt]\npublish = false\n[source]\ntopic = "#"\ntime = "at"\n'
RELEASED_STORES = Path(__file__).parent / "released_stores"
"""Dumps of what release 80803cbe stored for minutes 0 to 35 of the devices below."""


def tasmota(minute):
    """A Modbus meter whose home imports 10 Wh and exports 30 Wh a minute."""
    imports, exports = [3800 + minute / 100, 0, 0], [1700 + minute / 100] * 3
    total = round(sum(imports + exports), 3)
    return [{"ENERGY": {"Total": total, "ImportActive": imports, "ExportActive": exports}}]


def shelly_em(minute):
    """The same home with one clamp on the grid connection, and one on a plant of 50 Wh a minute."""
    grid = {"total": 8_000_000 + 10 * minute, "total_returned": 1_000_000 + 30 * minute}
    return [{"emeters": [grid, {"total": 5_000_000 + 50 * minute, "total_returned": 0}]}]


def split_clamps(minute):
    clamps = shelly_em(minute)[0]["emeters"]
    return [{"emeter": {str(index): clamp}} for index, clamp in enumerate(clamps)]


def pro_em(minute):
    return [{f"em1data:{index}": {"total_act_energy": 5 + minute}} for index in range(2)]


class Outcome(NamedTuple):
    log: list
    slots: dict
    """Import, export and quality by the slot's first minute."""
    totals_wh: dict
    problems: list
    status: str


@pytest.fixture
def run(tmp_path, monkeypatch):
    """Return a function that runs the program over some minutes of a device's messages."""

    def run_program(device, minutes, names=""):
        async def deliver(source, _):
            finder = RegisterFinder(source)
            for minute in minutes:
                for message in device(minute):
                    yield finder.find(json.dumps(message | {"at": NOON_S + 60 * minute}).encode())
            raise EOFError

        (tmp_path / "meter.toml").write_text(SETTINGS + names)
        meter, log = read_meter(tmp_path / "meter.toml"), []
        monkeypatch.setattr(Mqtt, "readings", deliver)
        freeze_clock(NOON_S + 7200)
        with pytest.raises(ExceptionGroup) as stop:
            asyncio.run(run_meter(meter, log.append))
        assert stop.group_contains(EOFError)
        with closing(MeterStore(meter.keep, meter.limits)) as store:
            slots = {(s.energy.start_s - NOON_S) // 60: s.energy[1:] for s in store.since(0)}
            totals = {direction.value: wh for direction, wh in store.totals().items()}
            rows = describe_status(store, meter.zone, is_running=True, has_market=False)
            status = "\n".join(text for _, text in rows)
            return Outcome(log, slots, totals, store.get_problems(), status)

    return run_program


def restore_released_store(folder, device):
    with closing(sqlite3.connect(folder / "meter.sqlite")) as database:
        database.executescript((RELEASED_STORES / f"{device.__name__}.sql").read_text())


@pytest.mark.parametrize(
    ("device", "path"),
    [
        (tasmota, "ENERGY/ImportActive/0"),
        (shelly_em, "emeters/1/total"),
        (lambda _: [{"emeters": [{"total": 5}] * 3}], "emeters/2/total"),
        (split_clamps, "emeter/1/total"),
        (pro_em, "em1data:1/total_act_energy"),
        (lambda minute: [{"SML": {"Pges": minute, "Total_out": 3}}], "SML/Pges"),
        (lambda minute: [{"SML": {"Total_in": minute, "Supply": 3}}], "SML/Supply"),
        (lambda minute: [{"SML": {"1_8_0": minute, "2_8_0": 3}}], "SML/2_8_0"),
    ],
)
def test_doubtful_registers_are_listed_and_not_recorded(run, device, path):
    for _ in range(2):  # a restart must not make it an existing installation
        outcome = run(device, range(20))
        assert (outcome.slots, outcome.totals_wh, len(outcome.problems)) == ({}, {}, 1)
        assert f'"{path}"' in outcome.log[-1]
        assert outcome.log[-1] in outcome.status
        assert len(outcome.log) <= len(device(0))


def test_an_export_register_may_follow_the_first_message(run):
    def device(minute):
        return [{"E_in": 5 + minute / 4} | ({"E_out": 7 + minute / 2} if minute else {})]

    outcome = run(device, range(31))
    assert (outcome.slots[15], outcome.problems) == ((3750, 7500, Quality.MEASURED), [])


@pytest.mark.parametrize(("device", "slot_wh"), [(tasmota, (600, 0)), (shelly_em, (900, 450))])
def test_existing_installation_continues_until_confirmed(run, tmp_path, device, slot_wh):
    restore_released_store(tmp_path, device)
    warned = run(device, range(36, 50))
    assert warned.problems == []  # `meter status` still exits with 0
    (warning,) = [line for line in warned.log if "[source]" in line]
    assert warning in warned.status

    confirmation = re.findall(r"(?m)^ +\w+ = .*", warning)[:3]
    confirmed = run(device, range(50, 61), "\n".join(confirmation))
    assert "[source]" not in confirmed.status + "".join(confirmed.log)
    assert confirmed.slots == dict.fromkeys((0, 15, 30, 45), (*slot_wh, Quality.MEASURED))


@pytest.mark.parametrize(
    ("device", "names"),
    [
        (tasmota, 'import = ["ImportActive/*"]\nexport = ["ExportActive/*"]'),
        (shelly_em, 'import = ["0/total"]\nexport = ["0/total_returned"]\nunit = "Wh"'),
    ],
)
def test_changing_the_registers_keeps_history_and_totals(run, tmp_path, device, names):
    restore_released_store(tmp_path, device)
    before = run(device, range(36, 40))
    after = run(device, range(40, 91), names)
    assert "[source]" not in after.status
    assert before.slots.items() <= after.slots.items()
    for minute in (45, 60, 75):
        assert after.slots[minute] == (150, 450, Quality.MEASURED)
    for direction, wh_per_minute in (("import", 10), ("export", 30)):
        added_wh = after.totals_wh[direction] - before.totals_wh.get(direction, 0)
        assert 49 * wh_per_minute - 1 <= added_wh <= 51 * wh_per_minute + 1


def test_a_mistyped_name_loses_no_energy(run, tmp_path):
    restore_released_store(tmp_path, tasmota)
    run(tasmota, range(36, 50), 'import = ["Totl"]')
    outcome = run(tasmota, range(50, 61), 'import = ["Total"]')
    assert [slot[0] for slot in outcome.slots.values()] == [600] * 4


@pytest.mark.parametrize(
    ("message", "names", "remarks"),
    [
        ({"total_act": 5, "total_act_ret": 1}, "", 1),
        ({"emeters": [{"total": 5, "total_returned": 1}] * 3}, 'import = ["*/total"]', 1),
        ({"emeters": [{"total": 5, "total_returned": 1}]}, "", 0),
    ],
)
def test_a_shelly_that_adds_up_phases_is_remarked_once(run, message, names, remarks):
    outcome = run(lambda _: [message], range(16), names)
    assert sum("Shelly" in line for line in outcome.log) == remarks
    assert (list(outcome.slots), outcome.problems) == ([0], [])


@pytest.mark.parametrize(("step_kwh", "warnings"), [(1, 1), (0.1, 1), (0.01, 0)])
def test_coarse_steps_get_one_warning_in_the_log_and_the_status(run, step_kwh, warnings):
    outcome = run(lambda minute: [{"E_in": 8000 + minute // 10 * step_kwh, "E_out": 0}], range(46))
    assert sum("PIN" in line for line in outcome.log) == outcome.status.count("PIN") == warnings
    assert outcome.problems == []
