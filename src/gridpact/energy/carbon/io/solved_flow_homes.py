"""Homes behind meters as nodes of their own in a flow that can be traced.

Each home hangs on its bus by a branch without loss that carries what its meter sees. Behind it the
home's plant and storage feed in and its load and storage draw, so the home uses its own sun first
only as far as proportional sharing says: what it draws has the mix of all that enters it.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model.carbon import FlowNetwork, LoadKind, SolvedFlow, SourceKind
from gridpact.energy.carbon.io.solved_flow_grid import (
    W_PER_MW,
    bus_place,
    flow_to_trace,
    live_shunts,
)

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model.carbon import FloatArray, IntArray
    from gridpact.core.model.grid import Network, PowerFlow


@dataclass(frozen=True, slots=True)
class HomePower:
    """Mean power behind H meters in one snapshot, MW, each shape (H,), >= 0."""

    load_mw: FloatArray
    generated_mw: FloatArray
    charged_mw: FloatArray
    discharged_mw: FloatArray

    @property
    def import_mw(self) -> FloatArray:
        """What the meters see, + = import."""
        net: FloatArray = self.load_mw + self.charged_mw - self.generated_mw - self.discharged_mw
        return net


@dataclass(frozen=True, slots=True)
class HomeFlow:
    """A flow with homes, and where they are in its columns."""

    flow: SolvedFlow
    grids: slice
    """Sources: the external grids."""
    generation: slice
    """Sources: the homes' plants."""
    discharging: slice
    """Sources: the homes' storages."""
    load: slice
    """Loads of the homes."""
    charging: slice
    export: slice
    """Loads: what external grids take."""
    shunt: slice


class HomeNetwork:
    """Homes on a network, named once for all its power flows.

    Args:
        flow: any of them that has a solution.
        homes: ids of H homes.
        buses: where each is connected.
    """

    def __init__(
        self, network: Network, flow: PowerFlow, homes: Sequence[str], buses: Sequence[str]
    ) -> None:
        self._network = network
        old = flow_to_trace(network, flow).network
        grids, count = len(flow.external_grid_ids), len(homes)
        place = dict(zip(flow.bus_ids, bus_place(flow).tolist(), strict=True))
        at_bus = np.array([place[bus] for bus in buses], dtype=np.int64)
        at_home = len(old.bus_ids) + np.arange(count, dtype=np.int64)
        kept = slice(len(network.buses), None)
        behind = _kinds((LoadKind.CONSUMPTION, count), (LoadKind.CHARGING, count))
        self._named = FlowNetwork(
            bus_ids=(*old.bus_ids, *(f"home:{home}" for home in homes)),
            branch_ids=(*old.branch_ids, *(f"meter:{home}" for home in homes)),
            from_bus=np.concatenate([old.from_bus, at_bus]),
            to_bus=np.concatenate([old.to_bus, at_home]),
            source_ids=(
                *old.source_ids[:grids],
                *(f"{kind}:{home}" for kind in ("generation", "storage") for home in homes),
            ),
            source_bus=np.concatenate([old.source_bus[:grids], at_home, at_home]),
            source_kind=_kinds(
                (SourceKind.IMPORT, grids),
                (SourceKind.GENERATION, count),
                (SourceKind.STORE, count),
            ),
            load_ids=(
                *(f"{kind}:{home}" for kind in ("load", "storage") for home in homes),
                *old.load_ids[kept],
            ),
            load_bus=np.concatenate([at_home, at_home, old.load_bus[kept]]),
            load_kind=np.concatenate([behind, old.load_kind[kept]]),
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

    def attached(self, flow: PowerFlow, power: HomePower) -> HomeFlow:
        """Attach the homes to one solved snapshot, whose buses carry what their meters see."""
        external_mw = np.nan_to_num(flow.p_external_mw)
        import_mw, export_mw = np.maximum(external_mw, 0.0), np.maximum(-external_mw, 0.0)
        shunt_mw = live_shunts(self._network, flow)[2] / W_PER_MW
        metered = power.import_mw[np.newaxis]
        solved = SolvedFlow(
            self._named,
            np.hstack([import_mw, _row(power.generated_mw, power.discharged_mw)]),
            np.hstack([_row(power.load_mw, power.charged_mw), export_mw, shunt_mw]),
            np.hstack([np.nan_to_num(flow.p_from_mw), metered]),
            np.hstack([np.nan_to_num(flow.p_to_mw), -metered]),
        )
        return HomeFlow(solved, **self._columns)


def _kinds(*counts: tuple[int, int]) -> IntArray:
    kinds: IntArray = np.concatenate([np.full(n, kind, dtype=np.int64) for kind, n in counts])
    return kinds


def _row(*parts: FloatArray) -> FloatArray:
    row: FloatArray = np.concatenate(parts)[np.newaxis]
    return row
