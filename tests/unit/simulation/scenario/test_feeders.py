"""Members of the built-in grid have their feeder as area, once somebody prefers near energy."""

from collections import Counter

from gridpact.simulation.scenario import simbench


def test_every_load_hangs_on_one_of_four_feeders() -> None:
    feeders = simbench.feeder_of_bus()
    assert {row["bus"] for row in simbench._table("buses.csv")} - feeders.keys() == {"mv-bus-8"}
    loads = Counter(feeders[load.bus] for load in simbench.grid_loads().values())
    assert loads == {"line-43": 47, "line-53": 21, "line-63": 16, "line-39": 15}
