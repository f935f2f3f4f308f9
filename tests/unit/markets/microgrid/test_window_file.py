"""Windows of microgrids from JSON: units, rounding, and every problem at once."""

import json
from pathlib import Path
from typing import Any

import pytest

from gridpact.core.errors import InputError
from gridpact.core.model.microgrids import SteppedBid
from gridpact.markets.microgrid.io.window import load_microgrids

CASE = Path(__file__).parents[4] / "src/gridpact/data/microgrids/aeps22.json"


@pytest.fixture
def document() -> dict[str, Any]:
    loaded: dict[str, Any] = json.loads(CASE.read_text(encoding="utf-8"))
    return loaded


def problems_of(folder: Path, document: object) -> list[str]:
    path = folder / "window.json"
    path.write_text(json.dumps(document), encoding="utf-8")
    with pytest.raises(InputError) as refused:
        load_microgrids(path)
    return [str(problem) for problem in refused.value.problems]


def test_units_of_the_stand_in() -> None:
    window = load_microgrids(CASE)
    assert window.ids == ("MG1", "MG2", "MG3", "MG4")
    bid = window.bids[0]
    assert bid.load_wh[:2] == [4_427_764, 4_371_503]
    assert bid.turbine.quadratic_pico_per_wh2 == 15
    assert bid.turbine.linear_micro_per_kwh == 85_000
    assert (
        bid.storage.content_max_uwh == 3_420 * 10**9
    )  # 3,600 kWh inside, 0.95 of it at the output
    assert window.terms.feed_in_micro_per_kwh == [45_000] * 24
    assert window.terms.retail_micro_per_kwh[8] == 168_000


def test_half_hours_have_half_the_energy(tmp_path: Path, document: dict[str, Any]) -> None:
    """And a turbine's cost per kW^2 and hour is twice that per kWh^2."""
    document["step_h"] = 0.5
    path = tmp_path / "window.json"
    path.write_text(json.dumps(document), encoding="utf-8")
    bid = load_microgrids(path).bids[0]
    assert bid.load_wh[0] == 2_213_882
    assert bid.turbine.quadratic_pico_per_wh2 == 30
    assert bid.storage.energy_max_wh == 500_000


def test_green_demand_above_the_load_counts_as_the_load(
    tmp_path: Path, document: dict[str, Any]
) -> None:
    document["microgrids"][1]["green_demand_kw"][3] = 99_999
    path = tmp_path / "window.json"
    path.write_text(json.dumps(document), encoding="utf-8")
    bid = load_microgrids(path).bids[1]
    assert bid.green_demand_wh[3] == bid.load_wh[3]


def test_all_problems_are_reported_together(tmp_path: Path, document: dict[str, Any]) -> None:
    one, two, three, four = document["microgrids"]
    one["load_kw"][5] = float("nan")
    one["renewable_kw"] = one["renewable_kw"][:-1]
    two["id"] = "MG1"
    two["turbine"]["p_max_kw"] = "much"
    three["storage"]["e_start_kwh"] = 9_999
    four["shortage_loss_usd_per_kwh"] = -0.5
    four["load_kw"][0] = 1e300
    document["end_price_usd_per_kwh"] = None
    document["storage_efficiency"]["charge"] = 1.5
    problems = problems_of(tmp_path, document)
    wanted = [
        "window.json: storage_efficiency.charge: 1.5 is out of range; allowed: 0.001..1",
        "window.json: end_price_usd_per_kwh: nothing is not a number",
        "window.json: microgrids[0].load_kw[5]: 'NaN' is not a number",
        "window.json: microgrids[0].renewable_kw: has 23 numbers for 24 periods",
        "window.json: microgrids[1].id: 'MG1' is not a unique name",
        "window.json: microgrids[1].turbine.p_max_kw: 'much' is not a number",
        "window.json: microgrids[2].storage: the initial or final content is outside",
        "window.json: microgrids[3].load_kw[0]: '1E+300' is not a number",
        "window.json: microgrids[3].shortage_loss_usd_per_kwh: -0.5 is out of range",
    ]
    assert len(problems) == len(wanted)
    for start, message in zip(wanted, problems, strict=True):
        assert message.startswith(start)


@pytest.mark.parametrize("text", ["", "[", "[]", "3", '{"microgrids": 3}', "\xff", "[" * 100_000])
def test_files_that_are_not_windows_are_rejected(tmp_path: Path, text: str) -> None:
    path = tmp_path / "window.json"
    path.write_bytes(text.encode("latin-1"))
    with pytest.raises(InputError, match=r"window\.json"):
        load_microgrids(path)


def test_a_missing_file_is_named(tmp_path: Path) -> None:
    with pytest.raises(InputError, match=r"nowhere\.json.*cannot be read"):
        load_microgrids(tmp_path / "nowhere.json")


def test_the_price_of_missing_energy_may_be_left_out(tmp_path: Path) -> None:
    document = json.loads(CASE.read_text())
    del document["end_price_usd_per_kwh"]
    path = tmp_path / "short.json"
    path.write_text(json.dumps(document))
    terms = load_microgrids(path).terms
    assert terms.end_micro_per_kwh >= 3 * max(terms.retail_micro_per_kwh)
    document["retail_usd_per_kwh"][0] = 50
    path.write_text(json.dumps(document))
    assert load_microgrids(path).terms.end_micro_per_kwh == 150_000_000


def in_steps(document: dict[str, Any], *losses: float, share: float = 0.25) -> list[dict[str, Any]]:
    """Give MG1 lower steps with these losses, each a part of its green demand."""
    mg1 = document["microgrids"][0]
    demand = [power * share for power in mg1["green_demand_kw"]]
    mg1["lower_steps"] = [
        {"green_demand_kw": list(demand), "shortage_loss_usd_per_kwh": loss} for loss in losses
    ]
    steps: list[dict[str, Any]] = mg1["lower_steps"]
    return steps


def test_green_demand_in_steps(tmp_path: Path, document: dict[str, Any]) -> None:
    """The load cuts the lowest step first."""
    demand = document["microgrids"][0]["green_demand_kw"]
    in_steps(document, 0.02, 0.01)
    document["microgrids"][0]["load_kw"][3] = demand[3] * 0.9
    path = tmp_path / "window.json"
    path.write_text(json.dumps(document), encoding="utf-8")
    bid = load_microgrids(path).bids[0]
    assert isinstance(bid, SteppedBid)
    assert [step.shortage_micro_per_kwh for step in bid.lower_steps] == [20_000, 10_000]
    middle, lowest = (step.energy_wh for step in bid.lower_steps)
    assert middle[3] == pytest.approx(250 * demand[3], abs=1)
    assert lowest[3] == pytest.approx(150 * demand[3], abs=2)
    assert lowest[4] == pytest.approx(250 * demand[4], abs=1)


def test_steps_that_cannot_be_are_named(tmp_path: Path, document: dict[str, Any]) -> None:
    at = "window.json: microgrids[0].lower_steps"
    in_steps(document, 0.02, 0.03)
    (rising,) = problems_of(tmp_path, document)
    assert rising.startswith(
        f"{at}[1].shortage_loss_usd_per_kwh: 0.03 is not below the previous step's shortage "
        "cost, 0.02"
    )
    in_steps(document, 0.02, 0.01)[1]["green_demand_kw"] = [0] * 24
    (empty,) = problems_of(tmp_path, document)
    assert empty.startswith(f"{at}[1].green_demand_kw: is 0 in every period; remove the step")
    in_steps(document, 0.02, 0.01, share=0.6)
    (large,) = problems_of(tmp_path, document)
    assert large.startswith(f"{at}[1].green_demand_kw: exceeds the remaining green demand")
    in_steps(document, 0.04, 0.03, 0.02, 0.01, share=0.1)
    (many,) = problems_of(tmp_path, document)
    assert many.startswith(f"{at}: must be a list of up to 3 steps; merge the lowest")
    in_steps(document, 0.02)[0] |= {"green_demand_kw": [1], "shortage_loss_usd_per_kwh": "much"}
    short, text = problems_of(tmp_path, document)
    assert short.startswith(f"{at}[0].shortage_loss_usd_per_kwh: 'much' is not a number")
    assert text.startswith(f"{at}[0].green_demand_kw: has 1 numbers for 24 periods")
