"""Load scheduling is optimal: every choice is compared with exhaustive search."""

from itertools import combinations, product

from hypothesis import given
from hypothesis import strategies as st

from gridpact.core.model import Slot, SlotRow
from gridpact.core.model.assets import FlexibleLoad, Window
from gridpact.operations.agents.slot_costs import SlotMarket
from gridpact.simulation.agents.loads import (
    best_run,
    choose_flexible_wh,
    disutility_pico,
    fill_cheapest,
    repair_rounding,
    slot_limits_wh,
)

PRICES = st.tuples(st.integers(0, 9), st.integers(0, 9)).map(sorted)


@st.composite
def markets(draw: st.DrawFn, slots: int) -> list[SlotMarket]:
    export = draw(st.none() | st.integers(0, 3))
    return [
        SlotMarket(dear, cheap, export)
        for cheap, dear in draw(st.lists(PRICES, min_size=slots, max_size=slots))
    ]


def cost_of(net: list[int], used: list[int], at: list[SlotMarket]) -> int:
    return sum(
        market.exchange_nano(left - energy)
        for left, energy, market in zip(net, used, at, strict=True)
    )


def test_limits_only_while_the_window_lasts() -> None:
    window = Window(450, 2_000)
    row = SlotRow(0, 900)
    assert slot_limits_wh(window, 4_000, row.following(0, 4)) == [500, 1_000, 222, 0]
    assert slot_limits_wh(window, 4_000, row.following(1_800, 2)) == [222, 0]
    assert slot_limits_wh(window, 4_000, row.following(9_000, 2)) == [0, 0]
    assert slot_limits_wh(Window(9_000, 9_900), 4_000, row.following(0, 2)) == [0, 0]
    assert slot_limits_wh(window, 4_000, [Slot(0, 900), Slot(900, 1_800)]) == [500, 1_222]


@given(st.data())
def test_interruptible_load_is_scheduled_at_minimum_cost(data: st.DataObject) -> None:
    slots = data.draw(st.integers(1, 4))
    at = data.draw(markets(slots))
    energies = st.lists(st.integers(-3, 4), min_size=slots, max_size=slots)
    net, limits = data.draw(energies), [abs(value) for value in data.draw(energies)]
    due = data.draw(st.integers(0, sum(limits)))
    most = data.draw(st.integers(due, sum(limits)))
    early = data.draw(st.integers(0, 9))
    used = fill_cheapest(net, at, limits, due_wh=due, most_wh=most, early_micro_per_kwh=early)
    assert due <= sum(used) <= most
    assert all(0 <= value <= limit for value, limit in zip(used, limits, strict=True))
    cost = cost_of(net, used, at) - early * sum(used)
    best = min(
        cost_of(net, list(candidate), at) - early * sum(candidate)
        for candidate in product(*(range(limit + 1) for limit in limits))
        if due <= sum(candidate) <= most
    )
    assert cost == best


def test_load_uses_all_capacity_when_it_cannot_fit() -> None:
    at = [SlotMarket(5, 1, None)] * 2
    options = {"due_wh": 10, "most_wh": 10, "early_micro_per_kwh": 0}
    assert fill_cheapest([0, 0], at, [3, 2], **options) == [3, 2]


def test_surplus_that_would_be_spilled_goes_first() -> None:
    at = [SlotMarket(5, 1, None), SlotMarket(5, 4, 2)]
    options = {"due_wh": 4, "most_wh": 4, "early_micro_per_kwh": 0}
    assert fill_cheapest([2, 5], at, [9, 9], **options) == [1, 3]


@given(st.data())
def test_a_run_starts_where_it_costs_least(data: st.DataObject) -> None:
    slots = data.draw(st.integers(1, 6))
    at = data.draw(markets(slots))
    net = data.draw(st.lists(st.integers(-3, 4), min_size=slots, max_size=slots))
    limits = data.draw(st.lists(st.sampled_from([0, 1, 2]), min_size=slots, max_size=slots))
    energy = data.draw(st.integers(1, 8))
    later = data.draw(st.none() | st.integers(-30, 30))
    full = data.draw(st.lists(st.sampled_from([2, 2, 3]), min_size=slots, max_size=slots))
    limits = [most if limit == 2 else limit for limit, most in zip(limits, full, strict=True)]
    used = best_run(
        net, at, limits, energy_wh=energy, full_wh=full, started=False, later_nano=later
    )
    candidates = []
    for start, end in combinations(range(slots + 1), 2):
        before = sum(full[start : end - 1])
        if before < energy <= before + full[end - 1] and limits[start:end] == full[start:end]:
            shape = [*full[start : end - 1], energy - before]
            candidates.append([0] * start + shape + [0] * (slots - end))
    now = min(
        (cost_of(net, schedule, at) - cost_of(net, [0] * slots, at) for schedule in candidates),
        default=None,
    )
    if now is None:
        assert used == (None if later is None else [0] * slots)
    elif later is not None and later < now:
        assert used == [0] * slots
    else:
        assert used in candidates
        assert cost_of(net, used, at) - cost_of(net, [0] * slots, at) == now


def test_started_run_continues() -> None:
    at = [SlotMarket(9, 1, None), SlotMarket(2, 1, None), SlotMarket(2, 1, None)]
    options = {"full_wh": [2, 2, 2], "started": True, "later_nano": None}
    assert best_run([0, 0, 0], at, [2, 2, 2], energy_wh=3, **options) == [2, 1, 0]
    assert best_run([0, 0, 0], at, [2, 2, 2], energy_wh=9, **options) == [2, 2, 2]
    assert best_run([0, 0, 0], at, [0, 2, 2], energy_wh=3, **options) is None
    options["later_nano"] = 0  # Running later would be free, but a started load cannot wait.
    assert best_run([0, 0, 0], at, [2, 2, 2], energy_wh=3, **options) == [2, 1, 0]


@given(st.data())
def test_flexible_load_minimizes_cost_plus_disutility(data: st.DataObject) -> None:
    low, nominal, high = sorted(data.draw(st.lists(st.integers(0, 200), min_size=3, max_size=3)))
    load = FlexibleLoad("pump", low * 4, nominal * 4, high * 4, data.draw(st.integers(1, 10**7)))
    net = data.draw(st.integers(-100, 300))
    cheap, dear = sorted(data.draw(st.lists(st.integers(0, 400_000), min_size=2, max_size=2)))
    market = SlotMarket(dear, cheap, data.draw(st.none() | st.integers(0, 100)))

    def cost(energy: int) -> int:
        pico = disutility_pico(load, 900, energy - nominal)
        return pico + 1000 * market.exchange_nano(net - energy)

    energy, pico = choose_flexible_wh(load, 900, net, market)
    assert low <= energy <= high
    assert cost(energy) == min(cost(candidate) for candidate in range(low, high + 1))
    assert pico == disutility_pico(load, 900, energy - nominal)


def test_disutility_in_its_units() -> None:
    """0.2 currency per kW^2 and hour, 2 kW off for a quarter of an hour: 0.2 x 4 / 4 = 0.2."""
    load = FlexibleLoad("pump", 0, 3_000, 3_000, 200_000)
    assert disutility_pico(load, 900, 500) == disutility_pico(load, 900, -500) == 2 * 10**11


@given(st.data())
def test_rounded_energies_are_brought_back_between_their_limits(data: st.DataObject) -> None:
    limits = data.draw(st.lists(st.integers(0, 5), min_size=1, max_size=5))
    values = [limit + data.draw(st.integers(-6, 2)) for limit in limits]
    low = data.draw(st.integers(0, sum(limits)))
    high = data.draw(st.integers(low, sum(limits)))
    original = list(values)
    repair_rounding(values, limits, low, high)
    assert low <= sum(values) <= high
    assert all(0 <= value <= limit for value, limit in zip(values, limits, strict=True))
    fits = all(0 <= initial <= limit for initial, limit in zip(original, limits, strict=True))
    if fits and low <= sum(original) <= high:
        assert values == original
