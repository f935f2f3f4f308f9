"""Maps of radial, meshed, divided and large grids."""

from dataclasses import replace
from itertools import combinations
from random import Random

import pytest
from tests.unit.energy.grid.small_grids import cable, chain, network

from gridpact.apps.web.market.grid import FRAMES, Grid, Home
from gridpact.apps.web.market.map.drawing import HOMES_MAX, draw_slot
from gridpact.community.views.energy.types import Slot, SlotQuality
from gridpact.core.text.translation import Translator


def grow(buses, ties=0):
    """Return a random tree, with `ties` further cables that close meshes."""
    rng = Random(buses)
    ends = [(n - 1 if rng.random() < 0.85 else rng.randrange(n), n) for n in range(1, buses)]
    ends += [(n + 1, buses - 1 - n) for n in range(ties)]
    lines = (cable(f"l{n}", f"b{a}", f"b{b}", 0.01) for n, (a, b) in enumerate(ends))
    return network(buses, tuple(lines))


def solve(net, net_w, fuels=None):
    """Return the state of a grid with a home at each bus; + is consumption."""
    homes = {
        bus.bus_id: Home(f"Long Lane {bus.bus_id}", "Long Lane", bus.bus_id) for bus in net.buses
    }
    readings = {
        name: Slot(0, 3600, max(w, 0), max(-w, 0), 0, 0, 0, 0, 0, SlotQuality.MEASURED)
        for name, w in zip(homes, net_w, strict=True)
    }
    return Grid(net, homes, by_home=True).solve(None, readings, fuels)


def draw(state, frame="wide"):
    plan = state.grid.plans[frame]
    return draw_slot(plan, state.places, state.flow, Translator("de", "DE"), by_home=True)


@pytest.mark.parametrize(
    "net",
    [
        chain(1),
        chain(2),
        grow(60),
        grow(60, ties=3),
        network(5, (cable("l", "b3", "b4"),)),
        grow(600),
    ],
    ids=["one bus", "one cable", "radial", "meshed", "islands", "large"],
)
def test_homes_and_labels_stay_inside_the_frame_and_labels_never_overlap(net):
    state = solve(net, [-2000 if n % 7 == 0 else 300 for n in range(len(net.buses))])
    assert state.flow is not None
    for frame, size in FRAMES.items():
        drawing = draw(state, frame)
        assert len(drawing.markers) == len(net.buses) or len(net.buses) > HOMES_MAX
        corners = [x.centre + sign * x.size / 2 for x in drawing.labels for sign in (-1, 1)]
        for point in corners + [marker.centre for marker in drawing.markers]:
            assert 0 <= point.real <= size.real
            assert 0 <= point.imag <= size.imag
        assert len(drawing.labels) >= 2
        for first, second in combinations(drawing.labels, 2):
            gap, room = first.centre - second.centre, (first.size + second.size) / 2
            assert abs(gap.real) >= room.real or abs(gap.imag) >= room.imag


def test_a_plant_that_burns_a_fuel_is_not_drawn_as_a_solar_roof():
    drawing = draw(solve(chain(4), [0, -2000, -3000, 300], {"b2": "oil", "b3": "gas"}))
    styles = {marker.title.split(",")[0]: marker.style for marker in drawing.markers}
    assert [styles[f"Long Lane b{bus}"] for bus in (1, 2, 3)] == ["sells", "burns", "buys"]
    assert [label.lines[0] for label in drawing.labels if label.style == "burns"] == [
        "Long Lane b2"
    ]


def test_the_same_grid_gets_the_same_map_with_the_cables_that_close_its_meshes():
    first, second = (draw(solve(grow(40, ties=2), [100] * 40)) for _ in range(2))
    assert (first.cables, first.plan.landscape) == (second.cables, second.plan.landscape)
    assert {39, 40} <= {line.branch for line in first.plan.cables}


@pytest.mark.parametrize("is_reversed", [False, True])
@pytest.mark.parametrize("far_w", [5000, -5000])
def test_arrows_follow_the_power_whichever_way_a_cable_is_stored(is_reversed, far_w):
    net = chain(4)
    if is_reversed:
        lines = (replace(x, from_bus=x.to_bus, to_bus=x.from_bus) for x in net.lines)
        net = replace(net, lines=tuple(lines))
    state = solve(net, [0, 0, 0, far_w])
    assert state.flow.export_w == pytest.approx(-far_w, rel=0.01)
    drawing = draw(state)
    outwards = drawing.plan.sites["b3"].tap - drawing.plan.station
    assert len(drawing.arrows) > 1
    for _, degrees in drawing.arrows[1:]:
        assert ((1j ** (degrees / 90) / outwards).real > 0) == (far_w > 0)


def test_an_overload_is_marked_and_a_collapse_leaves_the_homes_without_a_flow():
    assert not draw(solve(chain(2, max_i_a=10), [0, 5000])).overloads
    assert draw(solve(chain(2, max_i_a=10), [0, 9000])).overloads
    collapsed = solve(chain(2), [0, 10**8])
    assert (collapsed.flow, len(draw(collapsed).markers)) == (None, 2)
