"""Members who join or leave during a run, in every market."""

from dataclasses import replace
from datetime import date

import pytest
from tests.unit.simulation.scenario.setting_probes import (
    BATTERY,
    TWO_DAYS,
    build_scenario,
    write_inputs,
)

from gridpact.core.registry import MARKETS
from gridpact.simulation.reports.export.table_files import table
from gridpact.simulation.reports.export.tables import frame_of
from gridpact.simulation.runner import run_scenario

FIRST, SECOND = date(2024, 3, 8), date(2024, 3, 9)


@pytest.mark.parametrize("market", MARKETS)
def test_nobody_trades_or_gains_outside_its_membership(tmp_path, market):
    keys = TWO_DAYS | BATTERY | {"battery.stored_initial_wh": 1_500}
    scenario = build_scenario(write_inputs(tmp_path), market, keys)
    own = {"home-1": {"from_day": SECOND}, "home-3": {"to_day": FIRST}}
    own["home-5"] = {"from_day": date(2024, 4, 1)}
    members = (replace(m, **own.get(m.participant_id, {})) for m in scenario.members)
    result = run_scenario(replace(scenario, members=tuple(members)), tmp_path, engine="memory")
    billed = {
        (row["participant"], str(row["billing_day"]))
        for row in read_table(result, "bills")
        if row["total_nano"] or row["bought_wh"] or row["sold_wh"]
    }
    assert {bill for bill in billed if bill[0] in own} == {
        ("home-1", str(SECOND)),
        ("home-3", str(FIRST)),
    }
    gains = {row["participant"]: row["difference_nano"] for row in read_table(result, "members")}
    assert gains.get("home-5", 0) == 0


def read_table(result, name):
    return frame_of(result, table(name)).to_dicts()
