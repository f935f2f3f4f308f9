"""Jobs whose providers evaluate masked coal curves, compared with local tracing."""

import json
import sys
from pathlib import Path
from typing import Any

import msgspec
import pytest

from gridpact.apps.api.outsourcing import build_network
from gridpact.apps.api.tracing import load_series, trace
from gridpact.core.model.trace_jobs import TraceMode
from gridpact.lab.faulty_providers import command_of
from gridpact.node import audit_ledger
from gridpact.simulation.outsourcing.jobs import Hosts, JobTerms, RatesFile, outsource_on_ledger

FOUR_NODES = Path(__file__).parents[4] / "examples/papers/four_nodes.json"
CHEAT = (
    sys.executable,
    str(Path(__file__).with_name("providers") / "faulty_provider.py"),
    "curves",
)
HONEST = command_of("honest")
PATIENCE_S = 600.0


def mixed_sources() -> dict[str, Any]:
    """The four buses with wind and a unit that is off, in an order that the packages change."""
    flow = json.loads(FOUR_NODES.read_text("utf-8"))
    first, second = flow["sources"]
    wind = {"id": "wind", "bus": "1", "p_mw": 10.0, "t_per_mwh": 0.011}
    first["p_mw"] -= wind["p_mw"]
    flow["sources"] = [second, second | {"id": "off", "p_mw": 0.0}, wind, first]
    return flow


@pytest.mark.parametrize(
    ("commands", "mode", "wrong"),
    [
        ([HONEST, HONEST], TraceMode.DOUBLE, set()),
        ([CHEAT, HONEST, HONEST], TraceMode.DOUBLE, {"cloud-1"}),
        # Both unmask to the same wrong intensities, without knowing a mask.
        ([CHEAT, CHEAT], TraceMode.DOUBLE, {"cloud-1", "cloud-2"}),
        ([CHEAT], TraceMode.RESIDUAL, {"cloud-1"}),
    ],
)
def test_rates_equal_the_local_trace_and_wrong_curves_are_caught(tmp_path, commands, mode, wrong):
    flow = mixed_sources()
    network = build_network(load_series(flow, None))
    # The packages hold no intensity of these units, so it can only come from a result.
    assert {row[1]: row[4] for row in network.sources if row[4]} == {"wind": 0.011}
    terms = JobTerms(mode, 100, 501, PATIENCE_S)
    done = outsource_on_ledger(network, commands, 2, tmp_path, terms, 1, Hosts(slaves=not wrong))
    rates = msgspec.json.decode((tmp_path / "rates.json").read_bytes(), type=RatesFile)
    expected = dict(trace(flow).loads.select("bus", "t_per_h").rows())
    assert dict(rates.loads) == pytest.approx(dict.fromkeys("1234", 0.0) | expected, abs=1e-8)
    assert set(done.job.strikes) == wrong
    assert done.right[done.job.stands]
    assert audit_ledger(tmp_path / "ledger").ok


@pytest.mark.parametrize(
    ("factors", "outsourced"),
    [(None, {"G1", "G2"}), ({"G2": "coal"}, {"G1"}), ({"generation": 0.5}, set())],
)
def test_only_running_units_without_a_factor_send_their_curves(factors, outsourced):
    network = build_network(load_series(mixed_sources(), factors))
    assert {name for _, name, _ in network.coal_units} == outsourced


def test_a_curve_behind_a_net_meter_is_evaluated_at_the_gross_output() -> None:
    flow = mixed_sources() | {"meter_policy": "net"}
    flow["buses"][1]["load_mw"] = 20.0
    flow["sources"][0] |= {"p_mw": 134.0, "behind_meter": True}
    network = build_network(load_series(flow, None))
    assert {row[1]: row[3] for row in network.sources}["G2"] == pytest.approx(114.0)
    assert {name: p_mw for _, name, (_, p_mw) in network.coal_units}["G2"] == 134.0
