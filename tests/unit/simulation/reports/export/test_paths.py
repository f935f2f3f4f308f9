"""Operators see trade paths on pages and in tables; members cannot identify their neighbours."""

import dataclasses

import pytest
from tests.unit.simulation.reports.conftest import LINE
from tests.unit.simulation.reports.member.test_members import page_of
from tests.unit.simulation.reports.pages import parse_report, plain, words

from gridpact.core.model import RunResult, SlotPaths, TradePath
from gridpact.core.model.routes import RoutingMethod
from gridpact.simulation.reports.export.table_files import table
from gridpact.simulation.reports.export.tables import frame_of
from gridpact.simulation.reports.member.energy import Distances

HASH = "0f" * 32


@pytest.fixture
def routed_run(full_run: RunResult) -> RunResult:
    """The full run, with its trade of 380 Wh split over two paths."""
    network = full_run.scenario.network
    assert network is not None
    paths = SlotPaths(
        HASH,
        3_800_000,
        (
            TradePath(0, "ann", "ben", 300, ("cable", LINE)),
            TradePath(0, "ann", "ben", 80, ("cable", "lane", "unrated")),
        ),
    )
    first, second = full_run.slots
    return dataclasses.replace(
        full_run,
        scenario=dataclasses.replace(
            full_run.scenario, network=dataclasses.replace(network, routing=RoutingMethod.GREEDY)
        ),
        slots=(dataclasses.replace(first, paths=paths), second),
    )


def test_the_report_shows_path_lengths_and_branches(routed_run: RunResult) -> None:
    text = words(parse_report(routed_run), "grid")
    assert (
        "0.380 kWh were routed over 2 paths; the longest passes 3 of the network's branches" in text
    )
    assert "1.0 % of this energy is lost in transit" in text
    assert LINE in text


def test_paths_are_omitted_without_routing(full_run: RunResult) -> None:
    assert "Paths of traded energy" not in words(parse_report(full_run), "grid")
    assert "came from" not in page_of(full_run, "ben").all("main")[0].text


def test_the_report_says_when_no_trade_was_routed(routed_run: RunResult) -> None:
    slots = tuple(dataclasses.replace(slot, paths=None) for slot in routed_run.slots)
    run = dataclasses.replace(routed_run, slots=slots)
    assert "No trade was routed." in words(parse_report(run), "grid")


def test_tables_have_each_path_and_the_hash(routed_run: RunResult) -> None:
    rows = frame_of(routed_run, table("paths")).to_dicts()
    assert [(row["energy_wh"], row["branches"], row["path"]) for row in rows] == [
        (300, 2, f"cable;{LINE}"),
        (80, 3, "cable;lane;unrated"),
    ]
    assert frame_of(routed_run, table("grid_slots"))["paths_hash"].to_list() == [HASH, ""]


def test_a_single_neighbour_is_not_revealed(routed_run: RunResult) -> None:
    for member, other in (("ben", "ann"), ("ann", "ben")):
        text = plain(page_of(routed_run, member).all("main")[0].text)
        assert "0.38 kWh" in text
        assert "fewer than 3 neighbours" in text
        assert other not in text
        assert "cable" not in text


def distances(*ways: tuple[int, str, int]) -> list[tuple[int, int, int]]:
    collected = Distances()
    for way in ways:
        collected.add(*way)
    return collected.groups()


def test_every_distance_has_three_neighbours_behind_it() -> None:
    near = [(1, name, 10) for name in "abc"]
    assert distances(*near) == [(1, 1, 30)]
    assert distances(*near[:2]) == []
    # d alone would stand in a row of its own
    assert distances(*near, (5, "d", 7)) == [(1, 5, 37)]
    far = [(5, "d", 7), (6, "e", 7), (6, "f", 7), (9, "g", 1)]
    assert distances(*near, *far) == [(1, 1, 30), (5, 9, 22)]


def test_a_neighbour_with_two_paths_merges_the_groups_between_them() -> None:
    near = [(1, name, 10) for name in "abc"]
    middle = [(3, name, 10) for name in "def"]
    far = [(8, name, 10) for name in "gha"]
    assert distances(*near, *middle) == [(1, 1, 30), (3, 3, 30)]
    assert distances(*near, *middle, *far) == [(1, 8, 90)]


def test_a_page_shows_distances_of_many(routed_run: RunResult) -> None:
    first, second = routed_run.slots
    ways = tuple(
        TradePath(number, f"seller-{number}", "ben", 1_000, ("x",) * (number // 3))
        for number in range(6)
    )
    slots = (dataclasses.replace(first, paths=SlotPaths(HASH, 0, ways)), second)
    (came,) = (
        section
        for section in page_of(dataclasses.replace(routed_run, slots=slots), "ben").all("section")
        if "Where your energy came from" in section.text
    )
    text = plain(came.text)
    assert "none: same connection point3.0013.00Total6.00" in text
    assert "seller" not in text
