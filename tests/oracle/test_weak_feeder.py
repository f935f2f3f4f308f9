"""On a weak feeder, pandapower finds violations unless the homes obey the published limits."""

import math
import warnings
from copy import deepcopy
from datetime import timedelta
from functools import cache

import pytest
from tests.support.trading_community import run
from tests.support.weak_feeder import FEEDER, FIRST, found_on_feeder, import_day, measure

from gridpact.energy.grid import load_network
from gridpact.lab.benches.powerflow import pandapower_net
from gridpact.operations.view import read_ledger

with warnings.catch_warnings():
    warnings.simplefilter("ignore")  # pandapower emits deprecation warnings on import.
    pandapower = pytest.importorskip("pandapower")

pytestmark = pytest.mark.filterwarnings("ignore")

CARS_WH = 14_000
"""The hourly load of a home that charges its car."""


@cache
def build_feeder():
    """Return the feeder in pandapower, which is quicker to copy than to build, and its buses."""
    network = load_network(f"csv:{FEEDER}", FEEDER)
    return pandapower_net(network), [bus.bus_id for bus in network.buses]


def find_extremes(net_wh):
    """Return a day's lowest and highest voltage, and its highest loading, by pandapower."""
    net, buses = deepcopy(build_feeder())
    rows = [buses.index(f"home-{member[1]}") for member in net_wh]
    voltages, loadings = [], []
    for hour_wh in set(zip(*net_wh.values(), strict=True)):
        net.load.loc[rows, "p_mw"] = [-wh / 1e6 for wh in hour_wh]
        net.load["q_mvar"] = net.load.p_mw.clip(lower=0) * math.tan(math.acos(0.93))
        pandapower.runpp(net, numba=False)
        voltages += list(net.res_bus.vm_pu)
        loadings += [*net.res_line.loading_percent, *net.res_trafo.loading_percent]
    return min(voltages), max(voltages), max(loadings)


def test_homes_that_obey_their_limits_keep_the_feeder_within_its_own(tmp_path):
    folder, second = found_on_feeder(tmp_path), FIRST + timedelta(days=1)
    import_day(folder, FIRST - timedelta(days=1), measure(FIRST, load_wh=CARS_WH))
    assert find_extremes(measure(FIRST, load_wh=0))[1] > 1.15
    lowest_pu, _, loading_percent = find_extremes(measure(FIRST, load_wh=CARS_WH))
    assert lowest_pu < 0.8
    assert loading_percent > 100

    run("community", "advance", folder, second)
    with read_ledger(folder / "ledger") as view:
        empty, charging = (measure(second, view, load_wh) for load_wh in (0, CARS_WH))
    # The limits are safe, and use all but a small reserve of the voltage range.
    assert 1.098 < find_extremes(empty)[1] < 1.1
    lowest_pu, highest_pu, loading_percent = find_extremes(charging)
    assert 0.9 < lowest_pu < 0.902
    assert highest_pu < 1.1
    assert loading_percent < 100
