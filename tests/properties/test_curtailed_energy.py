"""On congested feeders, sellers spill only to relieve a limit, and spilled energy is not shared.

Forecasts are exact and homes have no devices, so the grid check sees the flows that follow.
"""

import datetime as dt
from dataclasses import replace

import numpy as np
import polars as pl
import pytest
from tests.properties.test_baseline import TARIFF, check_gains, load, run_without_market
from tests.support.searches import cases, seeds

import gridpact
from gridpact.core.model import Forecasting
from gridpact.energy.grid import violations
from gridpact.energy.grid.feed_in import SlotCheck
from gridpact.energy.grid.limits import excess
from gridpact.simulation.runner.grid_operator import GridOperator
from gridpact.simulation.runner.market_agents import Trade
from gridpact.simulation.study import ARRAYS, run_study, summarize_run

pytestmark = pytest.mark.filterwarnings("ignore::gridpact.core.errors.SettingWarning")

SLOT_HOURS, HISTORY_DAYS = 3, 7
SLOTS = (HISTORY_DAYS + 1) * 24 // SLOT_HOURS
WEAK, STRONG = (0.1, 0.01), (0.01, 1)
"""Length in km and rating in kA; the weak cable carries about 7 kW."""


def build_street(folder, cables, members, slot_hours=12, **network):
    """Build a scenario from cables {bus: (parent, km, kA)} and members {id: (bus, export kW)}.

    Slots are long by default, because constant powers make them all equal.
    """
    slots = SLOTS * SLOT_HOURS // slot_hours
    (folder / "buses.csv").write_text(
        "bus,vn_kv\n" + "".join(f"{bus},0.4\n" for bus in ("source", *cables))
    )
    (folder / "lines.csv").write_text(
        "line,from_bus,to_bus,length_km,r_ohm_per_km,x_ohm_per_km,max_i_ka\n"
        + "".join(
            f"to-{bus},{parent},{bus},{km},0.642,0.083,{ka}\n"
            for bus, (parent, km, ka) in cables.items()
        )
    )
    (folder / "external_grids.csv").write_text("external_grid,bus\ngrid,source\n")
    start = dt.datetime(2025, 3, 1, tzinfo=dt.UTC)
    columns = {"time": [start + dt.timedelta(hours=slot_hours * n) for n in range(slots)]}
    columns |= {
        name: np.abs(kw) * np.full(slots, float(slot_hours)) for name, (_, kw) in members.items()
    }
    return {
        "version": 1,
        "name": "street",
        "currency": "EUR",
        "time_zone": "UTC",
        "first_day": dt.date(2025, 3, 1 + HISTORY_DAYS),
        "slot_length_s": slot_hours * 3600,
        "tariff": TARIFF,
        "profiles": {"frame": pl.DataFrame(columns), "unit": "kwh"},
        "network": {"reference": f"csv:{folder}"} | network,
        "participant": [
            {"id": name, "bus": bus, "pv" if np.max(kw) > 0 else "load": name}
            for name, (bus, kw) in members.items()
        ],
    }


def draw_street(folder, seed):
    """Draw a feeder of sellers and one of buyers, whose congestion varies by slot."""
    rng = np.random.default_rng(seed)
    cables, members = {}, {}
    for feeder, sign in (("sun", 1), ("shop", -1)):
        buses = ["source"]
        for number in range(3):
            bus = f"{feeder}{number}"
            cables[bus] = (rng.choice(buses), rng.uniform(0.1, 0.6), rng.uniform(0.01, 0.018))
            buses.append(bus)
            members[bus] = (bus, sign * rng.uniform(0.5, 14, SLOTS).round(2))
    network = {"vm_min_pu": 0.96, "vm_max_pu": 1.04}
    network["curtailment"] = ("pro_rata", "last_in_first_out")[seed % 2]
    if seed % 3 == 2:
        network["routing"] = "greedy"
    return build_street(folder, cables, members, SLOT_HOURS, **network)


def load_exact(street, settlement):
    scenario = load(street, market={"settlement": settlement})
    return replace(scenario, forecasting=Forecasting.CERTAIN)


def run(street, settlement, **options):
    return gridpact.run(load_exact(street, settlement), engine="memory", **options)


@cases("seed", [1, 2], [0, 3, 4, 5])  # Seed 1 curtails the last trade first, and seed 2 routes.
def test_runs_spill_only_for_feed_in_and_share_nothing_curtailed(seed, tmp_path):
    street = draw_street(tmp_path, seed)
    markets = {settlement: run(street, settlement) for settlement in ("metered", "firm")}
    alone = run_without_market(street, markets["firm"], forecasting=Forecasting.CERTAIN)

    def list_export_violations(result):
        rows = result.violations.filter(pl.col("element").str.contains("sun"))
        return set(rows["start_utc"])

    for settlement, market in markets.items():
        slots = market.slots
        spilling = set(slots.filter(pl.col("spilled_wh") > 0)["start_utc"])
        assert spilling
        assert spilling <= list_export_violations(alone)
        assert (slots["spilled_wh"] <= slots["curtailed_wh"]).all()
        if settlement == "metered":
            assert slots["spilled_wh"].equals(slots["curtailed_wh"])
            assert (slots["traded_wh"] <= slots["pv_wh"] - slots["curtailed_wh"]).all()
        check_gains(market, alone)
        study = run_study(load_exact(street, settlement))
        assert study.engine == ARRAYS
        assert study.accounts == summarize_run(market.result).accounts


@seeds(3, 12)
def test_each_seller_that_withholds_energy_relieves_a_violated_limit(seed, tmp_path):
    scenario = load(draw_street(tmp_path, seed))
    rng = np.random.default_rng(seed)
    lines, slot = GridOperator(scenario.network, scenario.members), scenario.profiles.slots[0]
    rows = range(len(scenario.members))

    def solve(net_wh):
        return lines.solve([slot], [net_wh], [np.maximum(-net_wh, 0)])

    for _ in range(5):
        expected_wh, trades = np.zeros(len(rows), np.int64), []
        sellers, buyers = np.split(rng.permutation(rows), 2)  # Both may be on either feeder.
        for number in range(5):
            trade = Trade(
                number, rng.choice(sellers), rng.choice(buyers), int(rng.integers(25_000))
            )
            expected_wh[[trade.seller, trade.buyer]] += [trade.energy_wh, -trade.energy_wh]
            trades.append(trade)
        (firm, firm_exempt_wh), (metered, metered_exempt_wh) = (
            lines.carry(slot, expected_wh.tolist(), trades, is_shared=is_shared)
            for is_shared in (False, True)
        )
        withheld_wh = np.zeros((2, len(rows)), np.int64)
        for sums_wh, carried in zip(withheld_wh, (firm, metered), strict=True):
            for cut in carried.cuts:
                sums_wh[trades[cut.trade].seller] += cut.curtailed_wh
        assert not metered_exempt_wh
        assert (withheld_wh[0] - (firm_exempt_wh or 0) == withheld_wh[1]).all()
        flow = solve(expected_wh)
        violated = violations(flow, scenario.network.limits)
        for seller in np.flatnonzero(withheld_wh[1]):
            lower = solve(expected_wh - 10 * (np.array(rows) == seller))
            assert any(excess(lower, limit) < excess(flow, limit) - 1e-7 for limit in violated)


def build_pair(folder, seller_cable, buyer_cable, **network):
    cables = {"sun": ("source", *seller_cable), "shop": ("source", *buyer_cable)}
    return build_street(folder, cables, {"sun": ("sun", 12), "shop": ("shop", -12)}, **network)


@pytest.mark.parametrize(
    ("cable", "network"),
    [(WEAK, {}), (WEAK, {"routing": "greedy"}), ((2.5, 1), {})],
    ids=["overload", "routed", "undervoltage"],
)
def test_a_limit_on_the_buyer_makes_nobody_spill(cable, network, tmp_path):
    street = build_pair(tmp_path, STRONG, cable, **network)
    metered, firm = run(street, "metered"), run(street, "firm")
    bilateral = run(street, "metered", market="bilateral")
    assert metered.slots["curtailed_wh"].sum() == 0
    assert (firm.slots["curtailed_wh"] > 0).all()
    assert bilateral.slots["curtailed_wh"].sum() > 0
    for market in (metered, firm, bilateral):
        assert market.slots["spilled_wh"].sum() == 0
        assert not market.violations.is_empty()


def test_a_buyer_without_supply_makes_nobody_spill(tmp_path):
    street = build_pair(tmp_path, STRONG, STRONG)
    metered, firm = (load_exact(street, settlement) for settlement in ("metered", "firm"))
    # The loader rejects such a member, so its cable is removed afterwards.
    lines = tmp_path / "lines.csv"
    lines.write_text("\n".join(lines.read_text().splitlines()[:-1]))
    for scenario, curtailed_wh in ((metered, 0), (firm, 144_000)):
        slots = run_study(scenario).slots
        assert set(slots.select("curtailed_wh", "spilled_wh").rows()) == {(curtailed_wh, 0)}


def test_with_limits_on_both_sides_the_seller_spills_only_for_its_own(tmp_path):
    own = run(build_pair(tmp_path, WEAK, STRONG), "firm").slots
    street = build_pair(tmp_path, WEAK, (0.1, 0.005))
    metered, firm = run(street, "metered"), run(street, "firm")
    assert (firm.slots["curtailed_wh"] > own["curtailed_wh"]).all()
    for market in (metered, firm):
        # Pro rata works in steps of one per mille of the 144 kWh.
        assert (market.slots["spilled_wh"] - own["spilled_wh"]).abs().max() <= 144
        assert set(market.violations["element"]) == {"to-shop"}


def test_cuts_for_feed_in_alone_are_withheld_in_full(tmp_path, monkeypatch):
    monkeypatch.setattr(SlotCheck, "reduce_feed_in", None)
    slots = run(build_pair(tmp_path, WEAK, STRONG), "firm").slots
    assert (slots["spilled_wh"] > 0).all()
    assert slots["spilled_wh"].equals(slots["curtailed_wh"])


@pytest.mark.parametrize("settlement", ["metered", "firm"])
def test_a_seller_keeps_supplying_the_neighbour_behind_its_own_cable(settlement, tmp_path):
    cables = {"sun": ("source", *WEAK), "mill": ("sun", 0.01, 0.002), "shop": ("source", *STRONG)}
    members = {"sun": ("sun", 28), "mill": ("mill", -15), "shop": ("shop", -13)}
    market = run(build_street(tmp_path, cables, members), settlement)
    assert set(market.violations["element"]) == {"to-mill"}


@pytest.mark.parametrize("settlement", ["metered", "firm"])
def test_withholding_causes_no_voltage_collapse(settlement, tmp_path):
    cables = {"end": ("source", 2, 1), "sun": ("end", *WEAK), "shop": ("end", 0.01, 0.03)}
    street = build_street(tmp_path, cables, {"sun": ("sun", 40), "shop": ("shop", -40)})
    market = run(street, settlement)
    assert market.slots["spilled_wh"].sum() > 0
    assert "collapse" not in set(market.violations["kind"])
