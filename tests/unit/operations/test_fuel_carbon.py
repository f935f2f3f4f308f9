"""A community with two solar plants, a gas unit and a battery, against a calculation of its own."""

import random
import shutil
from fractions import Fraction

import pytest
from tests.support.node_runs import HOUR_S, advance, at, count_verdicts, read_phase, read_value
from tests.support.trading_community import day, found, run
from tests.unit.simulation.runner.small_day import FEEDER

from gridpact.community.actions.trading.roster import office_agents
from gridpact.community.office import KEY, LEDGER, MARKET, Office, Task
from gridpact.core.model import CarbonStatement, Phase, SlotCarbon, Verdict
from gridpact.core.model.certificates import DailyUse, ZoneDay
from gridpact.ledger.allowances.counts import Counter
from gridpact.ledger.carbon.days import CarbonDay, carbon_day_key
from gridpact.ledger.carbon.fuels import SetFuel
from gridpact.ledger.carbon.intensities import Intensities, SetIntensities
from gridpact.ledger.certificates.keys import use_key, zone_day_key
from gridpact.ledger.days.types import BillDay
from gridpact.ledger.policy.allowances import AllowanceTerms
from gridpact.ledger.rules.fuel_history import Fuel
from gridpact.ledger.rules.keys import carbon_key, slot_carbon_key
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.signer.keyfile import unlock
from gridpact.operations import carbon

DAY, HOURS = str(day(1)), range(24)
GRID_MG, GAS_MG = 200_000, 900_000
NAMES = {
    "m1": "Ada Moser",
    "m2": "Sun GmbH",
    "m3": "Ben Kern",
    "m4": "Hotel Post",
    "m5": "Eva Lang",
}
HOTEL, SOLAR = "m4", ("m2", "m5")
POINTS = {
    f"AT{number:031}": point
    for number, point in enumerate(
        [(member, "Verbrauch") for member in ("m1", "m3", "m4")]
        + [(member, "Erzeugung") for member in ("m2", "m3", "m4", "m5")],
        start=1,
    )
}
"""The member and direction of each metering point. Ben has the battery."""


def draw_day(seed):
    """Return each member's net export in Wh and the imports' intensities, by hour."""
    rng = random.Random(seed)
    net_wh = {"m1": [-rng.randrange(500, 4_000) for _ in HOURS]}
    for member in SOLAR:
        net_wh[member] = [rng.randrange(3_000) if 8 <= hour < 16 else 0 for hour in HOURS]
    net_wh["m3"] = [rng.randrange(800) if hour >= 18 else -rng.randrange(900) for hour in HOURS]
    net_wh[HOTEL] = [rng.randrange(-1_500, 4_000) for _ in HOURS]
    return net_wh, [None if hour % 5 == 0 else rng.randrange(600_000) for hour in HOURS]


def found_village(parent, *options):
    rows = ["Name;Zählpunkt;Richtung;Anlage (kWp);Bus"]
    for member, name in NAMES.items():
        bus = "far" if member in {"m1", HOTEL} else "near"
        rows += [
            f"{name};{point};{direction};{'' if member == 'm1' else 5};{bus}"
            for point, (owner, direction) in POINTS.items()
            if owner == member
        ]
    if "--grid" not in options:
        rows = [row.rpartition(";")[0] for row in rows]
    options = ("--carbon", GRID_MG // 1000, "--term", "wait=2h", *options)
    folder = found(parent, "auction", *options, table="\n".join(rows) + "\n").folder
    assert not operate(folder, at(2, 1))
    return folder


def operate(folder, until_s):
    return advance(folder, until_s, office_agents(folder, unlock(folder / KEY)))


def import_readings(folder, net_wh):
    rows = [";".join(["Zeit", *POINTS])]
    for hour in HOURS:
        signs = ((m, 1 if direction == "Erzeugung" else -1) for m, direction in POINTS.values())
        cells = (f"{max(0, sign * net_wh[m][hour]) / 1000:.3f}" for m, sign in signs)
        rows.append(f"{day(1):%d.%m.%Y} {hour:02}:00;" + ";".join(cells).replace(".", ","))
    path = folder.parent / "readings.csv"
    path.write_text("\n".join(rows) + "\n", encoding="utf-8")
    # Random readings do not follow the sun as real ones do.
    run(
        "community", "import", folder, path, "--accept=night_feed_in", "--accept=swapped_directions"
    )


def sign_factors(folder, series):
    intensities = Intensities("am-anger", bytes(32), at(1), HOUR_S, series)
    tasks = [
        Task(Kind.FUEL, SetFuel(HOTEL, 0), Fuel(DAY, "gas", GAS_MG), "fuel"),
        Task(Kind.INTENSITIES, SetIntensities(MARKET, DAY, intensities, 0), None, "series"),
    ]
    Office.open(folder).write(tasks, unlock(folder / KEY))


def run_day(folder, seed):
    net_wh, series = draw_day(seed)
    import_readings(folder, net_wh)
    sign_factors(folder, series)
    assert not operate(folder, at(2, 3))
    assert read_phase(folder, at(1)) == Phase.FINAL
    return net_wh, series


def read_statements(folder):
    return {name: read_value(folder, carbon_key(name, DAY), CarbonStatement) for name in NAMES}


def check_conservation(folder, net_wh, series):
    """Require that each slot's carbon is that of its gas and its import; return the slots."""
    slots = [read_value(folder, slot_carbon_key(MARKET, at(1, h)), SlotCarbon) for h in HOURS]
    for slot, hotel_wh, signed in zip(slots, net_wh[HOTEL], series, strict=True):
        imported_ug = slot.imported_wh * (GRID_MG if signed is None else signed)
        emitted_ug = max(0, hotel_wh) * GAS_MG
        assert slot.load_ug + slot.exported_ug + slot.lost_ug == emitted_ug + imported_ug
    members_ug = sum(statement.load_ug for statement in read_statements(folder).values())
    assert members_ug == sum(slot.load_ug for slot in slots)
    assert any(slot.exported_ug for slot in slots)
    return slots


def compute_mixed_ug(net_wh, series):
    """Return each member's traced carbon if everybody draws the same mix."""
    masses_ug = dict.fromkeys(NAMES, Fraction(0))
    for hour, signed in enumerate(series):
        given_wh = sum(max(0, own[hour]) for own in net_wh.values())
        imported_wh = max(0, -sum(own[hour] for own in net_wh.values()))
        mass_ug = max(0, net_wh[HOTEL][hour]) * GAS_MG
        mass_ug += imported_wh * (GRID_MG if signed is None else signed)
        for member, own in net_wh.items():
            masses_ug[member] += Fraction(mass_ug * max(0, -own[hour]), given_wh + imported_wh)
    return masses_ug


def check_mix(folder, net_wh, series):
    check_conservation(folder, net_wh, series)
    statements = read_statements(folder)
    for member, mass_ug in compute_mixed_ug(net_wh, series).items():
        assert abs(statements[member].load_ug - mass_ug) <= len(HOURS)


@pytest.fixture(scope="module")
def village(tmp_path_factory):
    return found_village(tmp_path_factory.mktemp("village"))


@pytest.mark.parametrize("seed", [1, 2])
def test_each_member_bears_its_share_of_the_gas_and_the_import(village, tmp_path, seed):
    folder = shutil.copytree(village, tmp_path / "c")
    net_wh, series = run_day(folder, seed)
    check_mix(folder, net_wh, series)
    assert set(count_verdicts(folder)) == {Verdict.ACCEPTED}
    record = read_value(folder, carbon_day_key(MARKET, DAY), CarbonDay)
    assert (record.source, record.slots, record.missing_slots) == ("am-anger", 24, 5)

    # Local energy is shared out in full, so purchases carry the gas that was not exported.
    statements, sold_ug = read_statements(folder), 0
    for hour in HOURS:
        given_wh = sum(max(0, own[hour]) for own in net_wh.values())
        taken_wh = sum(max(0, -own[hour]) for own in net_wh.values())
        sold_ug += max(0, net_wh[HOTEL][hour]) * GAS_MG * min(1, taken_wh / max(1, given_wh))
    assert sum(own.bought_ug for own in statements.values()) == pytest.approx(sold_ug, rel=1e-5)
    assert all(own.supplied_ug == own.supplied_wh * GRID_MG for own in statements.values())

    # Allowances count all of it, although Ada's mix is dirtier than the grid.
    office, ada = Office.open(folder), statements["m1"]
    assert ada.load_ug > ada.load_wh * GRID_MG
    for is_market_based, mass_ug in enumerate((ada.load_ug, ada.bought_ug + ada.supplied_ug)):
        terms = AllowanceTerms(1, 0, 0, is_market_based, 1, 1, 0, 1)
        counter = Counter(office.view, office.market, terms)
        assert counter.count_day("m1", DAY, {}).emitted_ug == mass_ug


def test_traced_carbon_is_conserved_and_the_gas_stays_at_its_bus(tmp_path):
    (tmp_path / "feeder").mkdir()
    for name, text in FEEDER.items():
        (tmp_path / "feeder" / name).write_text(text.format(ampere=0.2, r=0.2), encoding="utf-8")
    folder = found_village(tmp_path, "--grid", f"csv:{tmp_path / 'feeder'}")
    net_wh, series = run_day(folder, 3)
    assert any(slot.lost_ug for slot in check_conservation(folder, net_wh, series))

    # Ada and the hotel are at the far bus. Each bus mixes its plants with what flows into it.
    expected_ug = dict.fromkeys(NAMES, 0.0)
    for hour, signed in enumerate(series):
        far = {member: net_wh[member][hour] for member in ("m1", HOTEL)}
        near = {member: own[hour] for member, own in net_wh.items() if member not in far}
        gas_wh, spare_wh = max(0, far[HOTEL]), sum(far.values())
        imported_wh = max(0, -spare_wh - sum(near.values()))
        near_ug = imported_wh * (GRID_MG if signed is None else signed) + max(0, spare_wh) * GAS_MG
        near_mg = near_ug / (imported_wh + sum(max(0, wh) for wh in (spare_wh, *near.values())))
        far_mg = (gas_wh * GAS_MG + max(0, -spare_wh) * near_mg) / (gas_wh + max(0, -spare_wh))
        for member, energy_wh in (far | near).items():
            expected_ug[member] += max(0, -energy_wh) * (far_mg if member in far else near_mg)
    masses_ug = {member: own.load_ug for member, own in read_statements(folder).items()}
    assert masses_ug == pytest.approx(expected_ug, rel=0.01)


def test_gas_has_no_certificates_and_is_in_the_uncovered_consumption(tmp_path):
    def count_issued():
        sources = read_value(folder, zone_day_key(MARKET, DAY), ZoneDay).sources
        return sum(source.issued - source.withdrawn for source in sources)

    def check_certificates():
        clean = (own for member, own in net_wh.items() if member != HOTEL)
        assert count_issued() == sum(max(0, wh) for own in clean for wh in own)

    folder = found_village(tmp_path, "--certificates", "granular")
    net_wh, series = run_day(folder, 4)
    check_mix(folder, net_wh, series)
    check_certificates()
    use, expected_ug = read_value(folder, use_key("m1", DAY), DailyUse), 0
    for hour in HOURS:
        gas_wh = max(0, net_wh[HOTEL][hour])
        imported_wh = max(0, -sum(own[hour] for own in net_wh.values()))
        mix_mg = (gas_wh * GAS_MG + imported_wh * GRID_MG) / max(1, gas_wh + imported_wh)
        expected_ug += (use.used_wh[hour] - use.retired_wh[hour]) * mix_mg
    assert any(use.retired_wh)
    assert use.carbon_ug == pytest.approx(expected_ug, rel=1e-5)

    # A correction does the day again, and certifies the further solar energy but no gas.
    net_wh[HOTEL][3], net_wh["m2"][12] = 4_500, net_wh["m2"][12] + 500
    import_readings(folder, net_wh)
    billing = Task(Kind.BILL_DAY, BillDay(MARKET, DAY, "2026-11", 0), None, "billing")
    Office.open(folder).write([billing], unlock(folder / KEY))
    assert not operate(folder, at(2, 5))
    check_certificates()
    assert set(count_verdicts(folder)) == {Verdict.ACCEPTED}
    run("ledger", "audit", folder / LEDGER)


def test_an_allocation_with_outdated_factors_is_done_again(village, tmp_path, monkeypatch):
    folder = shutil.copytree(village, tmp_path / "c")
    net_wh, series = draw_day(5)
    import_readings(folder, net_wh)
    sign_factors(folder, series)
    # The first attempt was computed just before the fuel took effect.
    outdated, get_factor = [0] * len(NAMES), carbon.get_generation_mg_per_kwh
    monkeypatch.setattr(
        carbon,
        "get_generation_mg_per_kwh",
        lambda *arguments: outdated.pop() if outdated else get_factor(*arguments),
    )
    operate(folder, at(2, 3))
    assert read_phase(folder, at(1)) == Phase.FINAL
    check_mix(folder, net_wh, series)
