"""Feed-in is compared with a plant's stated power, from a meter's first day on."""

import pytest
from tests.support.node_runs import advance, at
from tests.support.questions import apply_after_stop
from tests.support.trading_community import TABLE, day, day_file, found

from gridpact import Community
from gridpact.community.actions.readings.meter_files import ImportReadings

WITH_BATTERY = (
    TABLE.replace("\n", ";\n").replace("(kWp);", "(kWp);Speicher kW").replace("5;\n", "5;20\n")
)


def found_two_days_ago(parent, table=TABLE):
    folder = found(parent, table=table).folder
    advance(folder, at(3, 1), away_until_s=at(3, 0))
    return folder


def build_import(parent, number, sun_kw):
    return ImportReadings([day_file(parent, day(number), sun=sun_kw)], settings={"unit": "kwh"})


def test_a_tenfold_first_day_of_a_plant_asks_once(tmp_path):
    folder = found_two_days_ago(tmp_path)
    apply_after_stop(folder, build_import(tmp_path, 1, 20), "unusual_amount")
    assert not Community(folder).plan(build_import(tmp_path, 2, 20)).questions


@pytest.mark.parametrize(
    ("table", "sun_kw"),
    [(TABLE, 6), (WITH_BATTERY, 20), (TABLE.replace(";5\n", ";\n"), 20)],
    ids=["rounded", "battery", "unknown"],
)
def test_possible_feed_in_raises_no_question(tmp_path, table, sun_kw):
    folder = found_two_days_ago(tmp_path, table)
    assert not Community(folder).plan(build_import(tmp_path, 1, sun_kw)).questions
