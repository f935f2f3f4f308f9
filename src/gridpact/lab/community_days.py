"""Communities that trade on separate chains, with one carbon trace across all of them."""

import asyncio
from collections.abc import Callable, Iterable, Mapping
from dataclasses import fields, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from gridpact.core.errors import InvariantError
from gridpact.core.model import Scenario, SlotResult
from gridpact.core.model.grid import Bus, NominalLoad, Switch, SwitchKind
from gridpact.core.model.trace_jobs import TraceMode
from gridpact.core.registry import MARKETS, load
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.energy.grid import lagging_q_var
from gridpact.lab.faulty_providers import command_of
from gridpact.node import SimulatedKeys, Wallet
from gridpact.operations.carbon_tracing import T_PER_MWH_PER_MG_PER_KWH
from gridpact.simulation.outsourcing.communities import Community
from gridpact.simulation.outsourcing.driver import ChainDriver
from gridpact.simulation.outsourcing.jobs import JobTerms, OutsourcedRun, trace_on
from gridpact.simulation.outsourcing.packages import PLACES, GridPart
from gridpact.simulation.runner import DayTrader
from gridpact.simulation.scenario import import_mg_per_kwh, load_profiles

if TYPE_CHECKING:
    from gridpact.core.model import CarbonPolicy
    from gridpact.node import EnginePort
    from gridpact.simulation.outsourcing.anchorers import Anchorers
    from gridpact.simulation.runner.grid_operator import GridOperator

BUSBAR = "busbar"
"""Bus that connects the communities' transformers to the upstream grid."""
TERMS = JobTerms(TraceMode.DOUBLE, fee_nano=10**9, centre_cost_nano=5 * 10**9, timeout_s=600.0)
PROVIDERS = 3


def scenario_of(scenario: Scenario, name: str) -> Scenario:
    """Return the scenario of one community: the same households with different keys and quotes."""
    number = int(name.rpartition("-")[2])
    return replace(scenario, name=name, seed=scenario.seed + number)


async def trade(
    engines: Mapping[str, EnginePort],
    scenario: Scenario,
    progress: Callable[[str, int, int, SlotResult], None],
) -> dict[str, DayTrader]:
    """Trade the days of a scenario in all communities concurrently.

    Args:
        engines: engine of each community; each has a new chain created from `scenario_of`.
        scenario: the scenario shared by all communities.
        progress: receives (community, completed slots, total slots, the slot just settled).
    """
    profiles = load_profiles(scenario)
    load(MARKETS[scenario.mechanism].playing).prepare()
    traders, days = {}, []
    for name, engine in engines.items():
        own = scenario_of(scenario, name)
        wallet = Wallet(SimulatedKeys(own.seed), engine.genesis_hash)
        traders[name] = DayTrader(engine, own, profiles, wallet)
        days.append(traders[name].trade(lambda *update, name=name: progress(name, *update)))
    # Unlike a task group, gather raises a single error when validators fail.
    await asyncio.gather(*days)
    return traders


async def trace(
    traders: Mapping[str, DayTrader], anchorers: Anchorers, folder: Path
) -> OutsourcedRun:
    """Trace the carbon of one traded evening slot in a single job across all chains.

    Args:
        traders: trader of each community, after its last day.
        anchorers: the substations that anchor the communities.
        folder: stores the off-chain data whose hashes are on the ledgers.
    """
    first = next(iter(traders.values()))
    slots, (begin, end) = first.profiles.slots, first.profiles.days[-1]
    evening, last = begin + (end - begin) * 3 // 4, slots[-1]
    parts = {name: _metered_grid(name, trader, evening) for name, trader in traders.items()}
    communities = [
        Community(
            name,
            parts[name],
            ChainDriver(trader.outbox, last.start_s + last.length_s, last.length_s),
        )
        for name, trader in traders.items()
    ]
    return await trace_on(
        parts,
        communities,
        anchorers,
        [command_of("honest")] * PROVIDERS,
        folder,
        replace(TERMS, snapshot_s=slots[evening].start_s),
        _upstream_grid(traders, first, evening),
    )


def _metered_grid(name: str, trader: DayTrader, slot: int) -> GridPart:
    """Return a community's network with the metered loads of a slot."""
    lines, carbon = _physics(trader)
    drawn_w = -trader.net_wh[:, slot] * SECONDS_PER_HOUR / trader.profiles.slots[slot].length_s
    drawn_var = lagging_q_var(drawn_w, lines.policy.power_factor_permille / 1000)
    loads = [
        NominalLoad(member.participant_id, member.bus, *power)
        for member, *power in zip(
            trader.scenario.members, drawn_w.tolist(), drawn_var.tolist(), strict=True
        )
    ]
    elements = {kind: getattr(lines.network, kind) for kind in PLACES}
    elements |= {"external_grids": (), "loads": loads}
    named: dict[str, Any] = {
        kind: tuple(_prefix_ids(name, element) for element in group)
        for kind, group in elements.items()
    }
    rate = carbon.rules.generation_mg_per_kwh * T_PER_MWH_PER_MG_PER_KWH
    feeding = {f"{name}/{load.load_id}": rate for load in loads if load.p_w < 0.0}
    return GridPart(replace(lines.network, **named), feeding)


def _prefix_ids(community: str, element: Any) -> Any:
    """Prefix an element's ids with the community name, because ids repeat across communities."""
    texts = {field.name: getattr(element, field.name) for field in fields(element)}
    ids = {
        name: f"{community}/{text}"
        for name, text in texts.items()
        if isinstance(text, str) and name != "name"
    }
    return replace(element, **ids)


def _upstream_grid(names: Iterable[str], trader: DayTrader, slot: int) -> GridPart:
    """Return the upstream grid that supplies all communities, known only to the grid operator."""
    lines, carbon = _physics(trader)
    grids = lines.network.external_grids
    (kv,) = {bus.nominal_kv for bus in lines.network.buses if bus.bus_id == grids[0].bus}
    switches = (
        Switch(f"{name}/{grid.bus}", BUSBAR, SwitchKind.BUS, f"{name}/{grid.bus}", closed=True)
        for name in names
        for grid in grids
    )
    network = replace(
        lines.network,
        buses=(Bus(BUSBAR, "", kv, in_service=True),),
        lines=(),
        transformers=(),
        external_grids=(replace(grids[0], bus=BUSBAR),),
        switches=tuple(switches),
        shunts=(),
        loads=(),
    )
    interval = trader.profiles.slots[slot]
    (rate,) = import_mg_per_kwh(carbon, [interval.start_s], interval.length_s)
    return GridPart(network, {grids[0].external_grid_id: rate * T_PER_MWH_PER_MG_PER_KWH})


def _physics(trader: DayTrader) -> tuple[GridOperator, CarbonPolicy]:
    lines, carbon = trader.lines, trader.scenario.carbon
    if lines is None or carbon is None:
        raise InvariantError("a community lacks a network or carbon tracing")
    return lines, carbon
