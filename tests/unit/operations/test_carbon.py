"""A real market's day gets its carbon and certificates from readings that arrive two days late."""

import random
import shutil

import pytest
from msgspec.structs import replace
from tests.support.community_folder import ADA, BEN, SUN
from tests.support.node_runs import advance, at, count_verdicts, read_phase, read_value
from tests.support.trading_community import day, day_file, found, run
from tests.unit.simulation.runner.small_day import FEEDER

from gridpact.community.actions.trading.roster import office_agents
from gridpact.community.office import KEY, LEDGER, MARKET, Office, Task
from gridpact.core.model import (
    CarbonStatement,
    MemberCarbon,
    Phase,
    SlotCarbon,
    Verdict,
)
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.core.model.certificates import DailyUse, ZoneDay
from gridpact.ledger.certificates.keys import use_key, zone_day_key
from gridpact.ledger.days.types import BillDay, EndDay
from gridpact.ledger.rules.keys import carbon_key, slot_carbon_key
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.signer.keyfile import unlock
from gridpact.operations.carbon import BUSES, mix_carbon
from gridpact.operations.overdue import read_overdue_work

OPTIONS = ("--carbon", 200, "--certificates", "granular", "--term", "wait=60h")
DEADLINE_S = at(4, 12)
"""The readings deadline of the first day."""
UG_PER_G = 10**6
TABLE = (
    "Name;Zählpunkt;Richtung;von;bis;Anlage (kWp);Bus\n"
    f"Ada Moser;{ADA};Verbrauch;;;;near\nSun GmbH;{SUN};Erzeugung;;;5;far\n"
    f"Ben Kern;{BEN};Verbrauch;;;;far\n"
)


def operate(folder, until_s):
    return advance(folder, until_s, office_agents(folder, unlock(folder / KEY)))


def import_late(folder, sun):
    """Import the first day's file two days after the day has ended."""
    assert not operate(folder, at(4))
    run("community", "import", folder, day_file(folder.parent, sun=sun))


def read_statement(folder, member, number=1):
    return read_value(folder, carbon_key(member, str(day(number))), CarbonStatement)


def read_issued(folder, number):
    sums = read_value(folder, zone_day_key(MARKET, str(day(number))), ZoneDay)
    return sums.sources[0].generated_wh, sums.sources[0].issued


@pytest.mark.parametrize("market", ["auction", "microgrid"])
def test_day_with_late_readings_gets_carbon_and_certificates(tmp_path, market):
    folder = found(tmp_path, market, *OPTIONS).folder
    import_late(folder, sun=1.0)
    assert not operate(folder, DEADLINE_S - 1)
    assert read_phase(folder, at(1)) == Phase.SETTLED
    assert read_statement(folder, "m1") is None
    assert not operate(folder, DEADLINE_S + 60)
    assert read_phase(folder, at(1)) == Phase.FINAL
    # Ada and Ben take 24 kWh each. In eight hours, Sun's 1 kWh covers half of their demand.
    for member in ("m1", "m3"):
        assert read_statement(folder, member).load_ug == (16 * 200 + 8 * 100) * UG_PER_G
    assert read_issued(folder, 1) == (8_000, 8_000)
    uses = [read_value(folder, use_key(member, str(day(1))), DailyUse) for member in ("m1", "m3")]
    assert [sum(use.retired_wh) for use in uses] == [4_000, 4_000]
    # The second day has no file, so Sun's output is estimated from the first, and not certified.
    assert not operate(folder, at(5, 13))
    assert read_issued(folder, 2) == (8_000, 0)
    assert read_statement(folder, "m1", 2).load_wh == 24_000
    assert set(count_verdicts(folder)) == {Verdict.ACCEPTED}
    run("ledger", "audit", folder / LEDGER)
    # Nor is it certified once the day has ended, and its record of estimates is gone.
    office, second = Office.open(folder), str(day(2))
    tasks = [Task(Kind.BILL_DAY, BillDay(MARKET, second, "2026-11", 0), None, "billing")]
    tasks.append(Task(Kind.END_DAY, EndDay(MARKET, second, 0), None, "end"))
    office.write(tasks, unlock(folder / KEY))
    assert not operate(folder, at(5, 14))
    assert read_issued(folder, 2) == (8_000, 0)


def test_certificates_that_nobody_retired_are_removed_after_they_expire(tmp_path, monkeypatch):
    monkeypatch.setitem(SCHEMES, "granular", replace(SCHEMES["granular"], valid_days=2))
    folder = found(tmp_path, "auction", "--certificates", "granular", "--term", "wait=2h").folder
    advance(folder, at(2, 1))
    run("community", "import", folder, day_file(tmp_path))
    assert not advance(folder, at(5, 4))
    [sums] = read_value(folder, zone_day_key(MARKET, str(day(1))), ZoneDay).sources
    assert (sums.issued, sums.expired) == (16_000, 16_000)
    assert set(count_verdicts(folder)) == {Verdict.ACCEPTED}


@pytest.fixture(scope="module")
def on_feeder(tmp_path_factory):
    """A community with a grid model whose first day is settled; Ben shares Sun's bus."""
    parent = tmp_path_factory.mktemp("grid")
    (parent / "feeder").mkdir()
    for name, text in FEEDER.items():
        (parent / "feeder" / name).write_text(text.format(ampere=0.2, r=0.2), encoding="utf-8")
    options = ("--carbon", 200, "--term", "wait=2h", "--grid", f"csv:{parent / 'feeder'}")
    folder = found(parent, "auction", *options, table=TABLE).folder
    advance(folder, at(2, 1))
    run("community", "import", folder, day_file(parent, sun=1.0))
    return folder


def test_carbon_follows_the_power_flow_on_a_grid_model(on_feeder, tmp_path):
    folder = shutil.copytree(on_feeder, tmp_path / "c")
    assert not advance(folder, at(2, 3))
    assert read_phase(folder, at(1)) == Phase.FINAL
    # Ben takes all of Sun's output, so Ada draws only from the grid.
    grams = [read_statement(folder, member).load_ug / UG_PER_G for member in ("m1", "m3")]
    assert grams == pytest.approx([24 * 200, 16 * 200], rel=0.01)
    # Without certificates, market-based carbon follows the bill, which shares Sun's output evenly.
    statement = read_statement(folder, "m1")
    assert (statement.bought_wh, statement.supplied_wh) == (4_000, 20_000)


def test_node_without_the_buses_waits_and_then_allocates_from_the_registers(on_feeder, tmp_path):
    folder = shutil.copytree(on_feeder, tmp_path / "c")
    (folder / BUSES).unlink()
    advance(folder, at(2, 13))
    assert "allocate the carbon of 2026-11-01" in [item.what for item in read_overdue_work(folder)]
    advance(folder, at(2, 15))
    assert read_statement(folder, "m1").load_ug == 4_000 * UG_PER_G


def test_member_without_a_bus_does_not_block_the_day(on_feeder, tmp_path):
    folder = shutil.copytree(on_feeder, tmp_path / "c")
    (folder / BUSES).write_text('{"m1": "near"}')
    assert not advance(folder, at(2, 3))
    assert read_value(folder, slot_carbon_key(MARKET, at(1)), SlotCarbon).lost_wh == 0
    assert read_statement(folder, "m1").load_ug == 4_000 * UG_PER_G


def test_mix_conserves_energy_and_carbon_and_gives_everybody_one_intensity():
    rng = random.Random(1)
    for _ in range(300):
        registers = [
            [rng.choice([0, 1, rng.randrange(10**6)]) for _ in "ie"]
            for _ in range(rng.randrange(5))
        ]
        members = [MemberCarbon(load, given, 0, 0, 0, 0, 0) for load, given in registers]
        slot, parts = mix_carbon(
            300_007, members, [rng.choice([0, 41_000, 490_001]) for _ in members]
        )
        assert (slot.residual_wh, slot.residual_ug) == (0, 0)
        assert sum(part.load_ug for part in parts) == slot.load_ug
        total_ug, total_wh = slot.load_ug + slot.exported_ug, slot.load_wh + slot.exported_wh
        for part in parts:
            assert abs(part.load_ug * total_wh - part.load_wh * total_ug) <= total_wh
