"""The network fee counts once, and gains are measured against well-run homes."""

import pytest
from tests.support.bargain_harness import RULES, bid_of, certified, certify_real
from tests.support.ledger_harness import LENGTH_S, MARKET, SLOT
from tests.support.noon_homes import build_scenario, list_members
from tests.support.real_market import FEE, RealBench

import gridpact
from gridpact.core.model import Agreement, Phase, Verdict
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import position_key
from gridpact.ledger.rules.transactions import Kind, RaiseRules
from gridpact.simulation.reports.market import market_report

pytestmark = pytest.mark.filterwarnings("ignore::gridpact.core.errors.SettingWarning")

PAIR = {"sun": {"load": 0.5, "pv": 5.5}, "ada": {"load": 5}}
STORING = {"load": 0.5, "pv": 4.5, "battery": {"capacity_wh": 12_000, "charge_w": 5000}}
BIDS = {"ann": bid_of([1000], [0], [0]), "sun": bid_of([0], [0], [1000])}


def run(homes, market="microgrid", days=1, **tables):
    """Run a scenario, and check that its report agrees with the ledger's bills."""
    done = gridpact.run(build_scenario(homes, market, days, **tables), engine="memory")
    members = list_members(done)
    assert (done.result.energy_residual_wh, done.result.money_residual_nano) == (0, 0)
    gains_nano = {name: row["difference_nano"] for name, row in members.items()}
    assert market_report(done.result).gains_nano() == gains_nano
    return members, done.result


@pytest.mark.parametrize(("version", "fee"), [(1, 100_000), (2, 50_000)])
def test_version_2_bills_the_fee_once(version, fee):
    members, _ = run(PAIR, version=version)
    fees_nano = -sum(row["network_fees_nano"] for row in members.values())
    assert fees_nano == fee * members["ada"]["bought_wh"] > 0


def test_a_fee_above_half_the_spread_leaves_a_bargain_with_equal_gains():
    members, result = run(PAIR, tariff={"retail": 0.32, "feed_in": 0.08, "network_fee": 0.200001})
    assert sum(slot.state.traded_wh for slot in result.slots) > 18_000
    for row in members.values():
        assert row["difference_nano"] == pytest.approx(20_000 * 40_000 / 2, rel=1e-3)


@pytest.mark.parametrize("version", [1, 2])
def test_the_paired_run_is_that_of_other_markets(version):
    homes = {"sun": STORING, "ada": {"load": 1}}
    plain, _ = run(homes, "auction", 2, version=version, agents={"planning": "plain"})
    members, _ = run(homes, days=2, version=version)
    for name, row in members.items():
        columns = ("without_market_nano", "final_energy_nano")
        assert sum(row[key] for key in columns) == sum(plain[name][key] for key in columns)


@pytest.mark.parametrize("limits", [{}, {"stored_min_wh": 2000, "stored_initial_wh": 3000}])
def test_gains_count_the_energy_left_in_batteries(limits):
    # A small load needs a small reserve, so the battery has energy to sell.
    sun = STORING | {"load": 0.1, "battery": STORING["battery"] | limits}
    homes = {"sun": sun, "ada": {"load": 1}}
    _, auction = run(homes, "auction", agents={"planning": "plain"})
    (alone,) = auction.homes_without_market
    members, result = run(homes)
    row = [member.participant_id for member in result.scenario.members].index("sun")
    more_wh = result.own.slots[-1].content_uwh[row] // 10**6 - alone.stored_left_wh
    assert members["sun"]["final_energy_nano"] == more_wh * 200_000 < 0
    assert members["ada"]["final_energy_nano"] == 0


def test_emptying_a_battery_without_neighbours_is_no_gain():
    members, _ = run({"sun": STORING})
    assert members["sun"]["difference_nano"] <= 0


@pytest.mark.parametrize(
    "site",
    [
        {"turbine_w": 2000, "turbine_micro_per_kwh": 310_000, "turbine_micro_per_kw2h": 8000},
        {"green_permille": 300, "shortage_micro_per_kwh": 90_000},
    ],
)
@pytest.mark.parametrize("home", [{"load": 2}, STORING | {"load": 2}])
def test_a_microgrid_without_neighbours_gains_nothing(home, site):
    members, _ = run({"sun": home | {"microgrid": site}})
    assert members["sun"]["difference_nano"] <= 0


def test_late_readings_and_certificates_work_with_one_meter():
    homes = {"sun": STORING, "ada": {"load": 1}, "ada-2": {"load": 3, "pv": 3}}
    _, result = run(homes, metering={"late_permille": 300}, certificates={"scheme": "granular"})
    assert result.certificates is not None


@pytest.mark.parametrize(
    ("upgrade", "price"),
    [("never", 190_000), ("open", 180_000), ("closed", 180_000), ("solved", 190_000)],
)
def test_a_real_slot_is_bargained_by_the_rules_at_its_clearing(upgrade, price):
    """The band is 0.08 to 0.28. Rules 8 refund the seller a fee that it never pays."""
    bench = RealBench(*BIDS, market=Market(MARKET, LENGTH_S, "microgrid", RULES), rules=8)

    def reach(step):
        if step == upgrade:
            assert bench.apply(Kind.RAISE_RULES, RaiseRules(9, 0)) == Verdict.ACCEPTED

    bench.accept(*(bench.microgrid(name, bid) for name, bid in BIDS.items()))
    reach("open")
    bench.advance(Phase.CLOSED)
    reach("closed")
    twice = certified(BIDS)
    once = certify_real(BIDS)
    right, wrong = (once, twice) if upgrade in {"open", "closed"} else (twice, once)
    assert bench.told(bench.clearing(wrong)) != [Verdict.ACCEPTED]
    bench.accept(bench.clearing(right))
    reach("solved")
    bench.advance(Phase.CLEARED)
    agreed = bench.value(position_key("agreements", "ann", MARKET, SLOT), Agreement)
    assert agreed.escrow_nano == 1000 * (price + FEE)
    bench.deliver({"ann": [-1000], "sun": [1000]})
    assert [bench.account(name) for name in BIDS] == [(-1000 * price, 0), (1000 * price, 0)]
