"""The paired run without a market, against which runs and studies measure every gain.

Without a market, members affect each other in no way: nothing is curtailed, and each home plans by
the grid's tariffs. So only the homes that the market has influenced are simulated again, with the
same profiles and seed. A home that does better with the plain controller uses that instead.

Rows are members in scenario order, and net energy is positive for export.
"""

from dataclasses import dataclass, replace
from operator import mul
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.model import Settlement
from gridpact.core.model.assets import Planning
from gridpact.core.model.results import EnergyChange
from gridpact.core.registry import MARKETS
from gridpact.core.text.amounts import money_with_code
from gridpact.core.units import floor_divide
from gridpact.simulation.runner.grid_charges import split_registers, sum_capacity_nano
from gridpact.simulation.runner.market_agents import PairedEnergy
from gridpact.simulation.runner.plain_reference import (
    HomeOutcome,
    can_differ_from_plain,
    is_plain_better,
)
from gridpact.simulation.runner.population import Population
from gridpact.simulation.scenario.homes import list_member_days
from gridpact.simulation.scenario.own_tariffs import price_members
from gridpact.simulation.scenario.price_level import compute_price_scale

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from gridpact.core.model import (
        HomePattern,
        HomeResult,
        Profiles,
        Scenario,
        SlotPrices,
    )
    from gridpact.core.quantize import IntArray

NETTING = (
    "a member's export can cover its own import in the same slot, while the run without a "
    "market bills both"
)
"""Explanation of `Baseline.netting_nano`."""
_SUM_MAX_NANO = 2**62
"""Bound on the value of all energy, below which no sum of amounts overflows 64 bits."""


class TariffBills(NamedTuple):
    """Amounts at the grid's tariffs, by member and day; positive if the member receives them."""

    import_nano: IntArray
    export_nano: IntArray

    @property
    def total_nano(self) -> IntArray:
        """Both amounts together."""
        return self.import_nano + self.export_nano


@dataclass(frozen=True, slots=True)
class Baseline:
    """A run compared with its paired run. Unless stated, arrays have the shape (members, days)."""

    without_market: TariffBills
    """The bills of the paired run."""
    without_market_nano: IntArray
    """Their totals, less `final_energy_nano` and the unbilled costs that the market saved."""
    final_energy_nano: IntArray
    """Value of the energy that the market leaves in devices; see `value_final_energy`."""
    at_tariffs_nano: IntArray
    """The run's own readings at the grid's tariffs."""
    spilled_wh: IntArray
    spilled_without_market_wh: IntArray
    net_without_market_wh: list[int]
    """Net energy of all members together in each slot of the paired run."""
    changed_members: tuple[str, ...]
    """Ids of the members whose net energy differs between the runs in any slot."""
    netting_nano: int
    """Part of all members' gain from covering a member's import with its own export."""
    energy_changes: dict[str, EnergyChange]
    """As in `RunResult`."""

    def stack_figures(self) -> IntArray:
        """Return the figures that a bill is compared by, in the order of `BillResult`."""
        amounts_nano = (self.without_market_nano, self.at_tariffs_nano)
        spilled_wh = (self.spilled_wh, self.spilled_without_market_wh)
        return np.stack((*amounts_nano, *spilled_wh, self.final_energy_nano))


class _Run(NamedTuple):
    """All members' energy in each slot, and the totals of their homes by id."""

    net_wh: IntArray
    spilled_wh: IntArray
    totals: dict[str, HomeResult]

    def adopt(self, scenario: Scenario, rows: list[int], other: _Run) -> None:
        """Overwrite the results of some homes with those of another run."""
        self.net_wh[rows], self.spilled_wh[rows] = other.net_wh[rows], other.spilled_wh[rows]
        names = (scenario.members[row].participant_id for row in rows)
        self.totals.update((name, other.totals[name]) for name in names)


def simulate_baseline(
    scenario: Scenario,
    profiles: Profiles,
    prices: Sequence[SlotPrices],
    population: Population,
    *,
    reruns_all: bool = False,
) -> PairedEnergy:
    """Return the energy of a population that has delivered all slots, and that without a market.

    Args:
        prices: the grid's tariffs.
        reruns_all: whether every home is simulated again, because it planned by other prices.
    """
    traded = slice(profiles.history, None)
    has_home = np.array([[member.home is not None] for member in scenario.members])
    profile_wh = profiles.pv_wh[:, traded] - profiles.load_wh[:, traded]
    net_wh = np.where(has_home, population.metered_wh, profile_wh)
    spilled_wh = population.spilled_wh * has_home
    totals = {home.participant_id: home for home in population.homes()}
    # A participant whose membership lies outside the run has no totals.
    homes = {
        row: member.home
        for row, member in enumerate(scenario.members)
        if member.home is not None and member.participant_id in totals
    }
    paired = _Run(net_wh, spilled_wh, totals)
    if rows := list(homes) if reruns_all else population.list_influenced_homes():
        influenced = {row: homes[row] for row in rows}
        paired.adopt(scenario, rows, _simulate_alone(scenario, profiles, prices, influenced))
    _adopt_plain_where_better(scenario, profiles, prices, homes, paired)
    return PairedEnergy(population.spilled_wh, net_wh, spilled_wh, tuple(totals.values()))


def _simulate_alone(
    scenario: Scenario,
    profiles: Profiles,
    prices: Sequence[SlotPrices],
    homes: Mapping[int, HomePattern],
) -> _Run:
    """Simulate some homes, given by row, without a market."""
    # The others stay as members without devices, so that all forecasts remain the same.
    members = tuple(replace(m, home=homes.get(row)) for row, m in enumerate(scenario.members))
    alone = Population(replace(scenario, members=members), profiles, prices, has_market=False)
    for first, end in profiles.days:
        alone.begin_day(first, end)
        for index in range(first, end):
            alone.deliver(index, ())  # Only curtailment reads the expected energy.
    totals = {home.participant_id: home for home in alone.homes()}
    return _Run(alone.metered_wh, alone.spilled_wh, totals)


def _adopt_plain_where_better(
    scenario: Scenario,
    profiles: Profiles,
    prices: Sequence[SlotPrices],
    homes: Mapping[int, HomePattern],
    paired: _Run,
) -> None:
    """Replace the results of the homes that do better with the plain controller."""
    peak_price = scenario.grid_charges.capacity_per_kw_month_micro if scenario.grid_charges else 0
    candidates = {
        row: replace(home, planning=Planning.PLAIN)
        for row, home in homes.items()
        if can_differ_from_plain(home, prices_peak=peak_price > 0)
    }
    if not candidates:
        return
    plain = _simulate_alone(scenario, profiles, prices, candidates)
    tariffs = tabulate_tariffs(scenario, profiles, prices)

    def list_outcomes(run: _Run) -> list[HomeOutcome]:
        amounts_nano = bill_at_tariffs(scenario, profiles, tariffs, run.net_wh).total_nano.sum(1)
        import_wh, _ = split_registers(scenario, profiles, run.net_wh)
        capacity_nano = sum_capacity_nano(scenario, profiles, peak_price, import_wh)
        return [
            HomeOutcome(
                -int(amounts_nano[row]) - capacity_nano[row],
                run.totals[scenario.members[row].participant_id],
            )
            for row in candidates
        ]

    # The day's highest price gives the planner's reserves the benefit of the doubt.
    refill_prices = np.maximum.reduceat(tariffs[0], [first for first, _ in profiles.days], axis=1)
    scale = float(compute_price_scale(scenario.tariff, scenario.version))
    rows = []
    outcomes = zip(candidates, list_outcomes(paired), list_outcomes(plain), strict=True)
    for row, planned, unplanned in outcomes:
        last_day = list_member_days(scenario, scenario.members[row])[-1]
        refill_price = max(0, refill_prices.item(row, last_day))
        if is_plain_better(homes[row], planned, unplanned, refill_price, scale):
            rows.append(row)
    paired.adopt(scenario, rows, plain)


def tabulate_tariffs(
    scenario: Scenario, profiles: Profiles, prices: Sequence[SlotPrices]
) -> IntArray:
    """Return each member's retail and feed-in prices, with shape (2, members, slots)."""
    if (own := price_members(scenario, profiles)) is not None:
        return own.table
    common = np.array([(p.retail_micro_per_kwh, p.feed_in_micro_per_kwh) for p in prices]).T
    return np.broadcast_to(common[:, None], (2, len(scenario.members), len(prices)))


def pair_with_baseline(
    scenario: Scenario,
    profiles: Profiles,
    prices: Sequence[SlotPrices],
    net_wh: IntArray,
    homes: Sequence[HomeResult],
    paired: PairedEnergy,
) -> Baseline:
    """Price the net energy and final energy of a run and its paired run at the members' tariffs."""
    tariffs = tabulate_tariffs(scenario, profiles, prices)
    at_tariffs = without_market = bill_at_tariffs(scenario, profiles, tariffs, net_wh)
    changed_rows = np.flatnonzero((net_wh != paired.net_without_market_wh).any(axis=1)).tolist()
    if changed_rows:
        without_market = bill_at_tariffs(scenario, profiles, tariffs, paired.net_without_market_wh)
    without_market_nano = without_market.total_nano
    final_energy_nano = np.zeros_like(without_market_nano)
    more_wh = paired.more_stored_wh or _compare_final_energy(scenario, homes, paired)
    for cell, value_nano in value_final_energy(scenario, profiles, tariffs, more_wh):
        final_energy_nano[cell] = value_nano
    without_market_nano = without_market_nano - final_energy_nano
    if paired.saved_nano is not None:
        without_market_nano = without_market_nano - _sum_by_day(profiles, paired.saved_nano)
    return Baseline(
        without_market=without_market,
        without_market_nano=without_market_nano,
        final_energy_nano=final_energy_nano,
        at_tariffs_nano=at_tariffs.total_nano,
        spilled_wh=_sum_by_day(profiles, paired.spilled_wh),
        spilled_without_market_wh=_sum_by_day(profiles, paired.spilled_without_market_wh),
        net_without_market_wh=paired.net_without_market_wh.sum(axis=0).tolist(),
        changed_members=tuple(sorted(scenario.members[row].participant_id for row in changed_rows)),
        netting_nano=_value_netting(scenario, profiles, prices, tariffs, net_wh),
        energy_changes=_value_energy_changes(scenario, profiles, tariffs, homes, paired),
    )


def _value_energy_changes(
    scenario: Scenario,
    profiles: Profiles,
    tariffs: IntArray,
    homes: Sequence[HomeResult],
    paired: PairedEnergy,
) -> dict[str, EnergyChange]:
    """Price each member's final energy less its initial energy, which no bill of the run has."""
    names = [member.participant_id for member in scenario.members]
    by_name = {home.participant_id: home.final_energy_wh - home.initial_energy_wh for home in homes}
    added_wh = paired.added_wh or [by_name.get(name, 0) for name in names]
    return {
        names[row]: EnergyChange(added_wh[row], value_nano)
        for (row, _), value_nano in value_final_energy(scenario, profiles, tariffs, added_wh)
    }


def _compare_final_energy(
    scenario: Scenario, homes: Sequence[HomeResult], paired: PairedEnergy
) -> list[int]:
    """Return each member's final energy less that in the paired run."""
    more_wh = dict.fromkeys((member.participant_id for member in scenario.members), 0)
    with_market = {home.participant_id: home for home in homes}
    for alone in paired.homes_without_market:
        name = alone.participant_id
        more_wh[name] = with_market[name].final_energy_wh - alone.final_energy_wh
    return list(more_wh.values())


def value_final_energy(
    scenario: Scenario, profiles: Profiles, tariffs: IntArray, energies_wh: Sequence[int]
) -> Iterator[tuple[tuple[int, int], int]]:
    """Yield the row and last day of each member with some final energy, and that energy's value.

    Final energy is that left in batteries and cars, less that which devices still need. Later it
    either replaces import or is fed in, so its price is the mean of both tariffs on that day. Ours.
    """
    for row, energy_wh in enumerate(energies_wh):
        if energy_wh:
            last_day = list_member_days(scenario, scenario.members[row])[-1]
            prices = tariffs[:, row, slice(*profiles.days[last_day])]
            yield (row, last_day), energy_wh * floor_divide(int(prices.sum()), prices.size)


def describe_netting(netting_nano: int, currency: str) -> str:
    """Return the warning about the gain from netting; empty if there is none."""
    if not netting_nano:
        return ""
    amount = money_with_code(netting_nano, currency)
    return f"up to {amount} of the gain needs no neighbour: {NETTING}"


def _value_netting(
    scenario: Scenario,
    profiles: Profiles,
    prices: Sequence[SlotPrices],
    tariffs: IntArray,
    net_wh: IntArray,
) -> int:
    """Return the gain on the energy that members' meters counted both ways within a slot.

    Firm settlement nets that energy for free. Metered settlement and sharing allocate it for the
    network fee, where that pays. A sharing key may allocate less, so this is then an upper bound.
    """
    has_book = bool(MARKETS[scenario.mechanism].match)
    can_net = has_book or scenario.mechanism == "sharing" or scenario.version > 1
    if not can_net or not any(member.registers for member in scenario.members):
        return 0
    is_firm = has_book and scenario.settlement is Settlement.FIRM
    netted_wh = np.minimum(*split_registers(scenario, profiles, net_wh))
    savings = tariffs[0] - tariffs[1]
    if not is_firm:
        savings = np.maximum(savings - [price.network_fee_micro_per_kwh for price in prices], 0)
    is_netted = netted_wh > 0
    # Python's integers do not overflow.
    return sum(map(mul, netted_wh[is_netted].tolist(), savings[is_netted].tolist(), strict=True))


def bill_at_tariffs(
    scenario: Scenario, profiles: Profiles, tariffs: IntArray, net_wh: IntArray
) -> TariffBills:
    """Price each member's import and export at its prices from `tabulate_tariffs`."""
    import_wh, export_wh = split_registers(scenario, profiles, net_wh)
    highest = max(int(tariffs.max()), -int(tariffs.min()))
    if highest * (int(import_wh.sum()) + int(export_wh.sum())) > _SUM_MAX_NANO:
        tariffs = tariffs.astype(object)  # Python's integers do not overflow.
    retail, feed_in = tariffs
    return TariffBills(
        -_sum_by_day(profiles, retail * import_wh), _sum_by_day(profiles, feed_in * export_wh)
    )


def _sum_by_day(profiles: Profiles, values: IntArray) -> IntArray:
    return np.add.reduceat(values, [first for first, _ in profiles.days], axis=1)
