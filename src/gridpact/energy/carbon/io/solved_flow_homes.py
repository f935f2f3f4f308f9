"""Households as separate nodes behind their meters in a traceable flow.

Each household is connected to its bus by a lossless branch that carries the metered power.
Generation, storage and load connect to the household's node. Self-consumption therefore follows
from proportional sharing: the household consumes the mix of all power that enters its node.
"""

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model.carbon import FlowNetwork, LoadKind, SolvedFlow, SourceKind
from gridpact.core.units import W_PER_MW
from gridpact.energy.carbon.io.solved_flow_grid import (
    flow_to_trace,
    live_shunts,
    node_indices,
)

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model.carbon import FloatArray, IntArray
    from gridpact.core.model.grid import BoolArray, Network, PowerFlow


@dataclass(frozen=True, slots=True)
class HomePower:
    """Mean power behind H meters in MW, >= 0, with shape (S, H), or (H,) for one snapshot."""

    load_mw: FloatArray
    generated_mw: FloatArray
    charged_mw: FloatArray
    discharged_mw: FloatArray

    @property
    def import_mw(self) -> FloatArray:
        """Net metered power; positive = import."""
        net: FloatArray = self.load_mw + self.charged_mw - self.generated_mw - self.discharged_mw
        return net


@dataclass(frozen=True, slots=True)
class HomeFlow:
    """A flow that includes households, with the column range of each source and load group."""

    flow: SolvedFlow
    grids: slice
    """Source columns of the external grids."""
    generation: slice
    """Source columns of household generation."""
    discharging: slice
    """Source columns of household storage."""
    load: slice
    """Load columns of household consumption."""
    charging: slice
    export: slice
    """Load columns of exports to the external grids."""
    shunt: slice

    def select(self, rows: slice | BoolArray) -> HomeFlow:
        """Return some of the snapshots, as if they had been attached alone."""
        flow = self.flow
        powers = flow.p_source_mw, flow.p_load_mw, flow.p_from_mw, flow.p_to_mw
        return replace(self, flow=SolvedFlow(flow.network, *[p_mw[rows] for p_mw in powers]))


class HomeNetwork:
    """A network extended by household nodes, built once and reused for all its power flows.

    Args:
        flow: any converged power flow of the network.
        homes: ids of H households.
        buses: the bus id of each household.
    """

    def __init__(
        self, network: Network, flow: PowerFlow, homes: Sequence[str], buses: Sequence[str]
    ) -> None:
        self._network = network
        base = flow_to_trace(network, flow).network
        grids, count = len(flow.external_grid_ids), len(homes)
        node_of = dict(zip(flow.bus_ids, node_indices(flow).tolist(), strict=True))
        at_bus = np.array([node_of[bus] for bus in buses], dtype=np.int64)
        at_home = len(base.bus_ids) + np.arange(count, dtype=np.int64)
        other_loads = slice(len(network.buses), None)
        home_load_kinds = _repeat_kinds((LoadKind.CONSUMPTION, count), (LoadKind.CHARGING, count))
        self._flow_network = FlowNetwork(
            bus_ids=(*base.bus_ids, *(f"home:{home}" for home in homes)),
            branch_ids=(*base.branch_ids, *(f"meter:{home}" for home in homes)),
            from_bus=np.concatenate([base.from_bus, at_bus]),
            to_bus=np.concatenate([base.to_bus, at_home]),
            source_ids=(
                *base.source_ids[:grids],
                *(f"{kind}:{home}" for kind in ("generation", "storage") for home in homes),
            ),
            source_bus=np.concatenate([base.source_bus[:grids], at_home, at_home]),
            source_kind=_repeat_kinds(
                (SourceKind.IMPORT, grids),
                (SourceKind.GENERATION, count),
                (SourceKind.STORE, count),
            ),
            load_ids=(
                *(f"{kind}:{home}" for kind in ("load", "storage") for home in homes),
                *base.load_ids[other_loads],
            ),
            load_bus=np.concatenate([at_home, at_home, base.load_bus[other_loads]]),
            load_kind=np.concatenate([home_load_kinds, base.load_kind[other_loads]]),
        )
        self._columns = {
            "grids": slice(grids),
            "generation": slice(grids, grids + count),
            "discharging": slice(grids + count, grids + 2 * count),
            "load": slice(count),
            "charging": slice(count, 2 * count),
            "export": slice(2 * count, 2 * count + grids),
            "shunt": slice(2 * count + grids, None),
        }

    def attach(self, flow: PowerFlow, power: HomePower) -> HomeFlow:
        """Add the households to solved snapshots whose bus loads equal their metered power."""
        external_mw = np.nan_to_num(flow.p_external_mw)
        import_mw, export_mw = np.maximum(external_mw, 0.0), np.maximum(-external_mw, 0.0)
        shunt_mw = live_shunts(self._network, flow)[2] / W_PER_MW
        metered = np.atleast_2d(power.import_mw)
        solved = SolvedFlow(
            self._flow_network,
            np.hstack([import_mw, *np.atleast_2d(power.generated_mw, power.discharged_mw)]),
            np.hstack([*np.atleast_2d(power.load_mw, power.charged_mw), export_mw, shunt_mw]),
            np.hstack([np.nan_to_num(flow.p_from_mw), metered]),
            np.hstack([np.nan_to_num(flow.p_to_mw), -metered]),
        )
        return HomeFlow(solved, **self._columns)


def _repeat_kinds(*counts: tuple[int, int]) -> IntArray:
    kinds: IntArray = np.concatenate([np.full(n, kind, dtype=np.int64) for kind, n in counts])
    return kinds
