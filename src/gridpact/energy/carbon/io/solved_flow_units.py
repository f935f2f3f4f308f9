"""The generators and storage units of a network as sources of their own, each with its factor."""

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.model.carbon import LoadKind, SolvedFlow, SourceKind
from gridpact.energy.carbon import MeterPolicy, metered

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model.carbon import FloatArray

_STORAGE = "storage-"
_PLANTS = ("gen-", "sgen-", "asymmetric-sgen-", _STORAGE)
"""Prefixes of the units that remain sources while they are idle, so that their factors apply."""


class Unit(NamedTuple):
    """A generator, a storage unit or a load."""

    unit_id: str
    bus: int
    """Index of its bus, before switches join the buses."""
    p_mw: float
    """Active power; + = feed-in."""


def attach_units(flow: SolvedFlow, units: Sequence[Unit], policy: MeterPolicy) -> SolvedFlow:
    """Replace the generation and consumption of one snapshot, whose first loads are its buses.

    Each unit that feeds in becomes a source, and a charging storage unit a load. The other units
    add up to the load of their bus. Net metering reduces all units of a bus in proportion.
    """
    network = flow.network
    count = int((network.load_kind == LoadKind.CONSUMPTION).sum())
    bus = np.array([unit.bus for unit in units], np.int64)
    p_mw = np.array([unit.p_mw for unit in units])

    def sum_by_bus(unit_mw: FloatArray) -> FloatArray:
        return np.bincount(bus, unit_mw, count).astype(np.float64)

    gross_mw = [sum_by_bus(np.maximum(sign * p_mw, 0.0)) for sign in (-1, 1)]
    load_share, feed_in_share = (
        np.divide(net, gross, out=np.zeros(count), where=gross > 0.0)[bus]
        for net, gross in zip(metered(gross_mw[0], gross_mw[1], policy), gross_mw, strict=True)
    )
    drawn_mw = np.maximum(-p_mw, 0.0) * load_share
    fed_in_mw = np.maximum(p_mw, 0.0) * feed_in_share

    ids = np.array([unit.unit_id for unit in units], object)
    node = network.load_bus[bus]
    is_storage = np.array([name.startswith(_STORAGE) for name in ids], bool)
    is_source = np.array([name.startswith(_PLANTS) for name in ids], bool) | (p_mw > 0.0)
    kind = np.where(is_storage, SourceKind.STORE, SourceKind.GENERATION)
    grids = int((network.source_kind == SourceKind.IMPORT).sum())
    network = replace(
        network,
        source_ids=(*network.source_ids[:grids], *ids[is_source]),
        source_bus=np.append(network.source_bus[:grids], node[is_source]),
        source_kind=np.append(network.source_kind[:grids], kind[is_source]),
        load_ids=(*network.load_ids, *ids[is_storage]),
        load_bus=np.append(network.load_bus, node[is_storage]),
        load_kind=np.append(network.load_kind, np.full(is_storage.sum(), LoadKind.CHARGING)),
    )
    source_mw = np.append(flow.p_source_mw[0, :grids], fed_in_mw[is_source])
    consumed_mw = sum_by_bus(drawn_mw * ~is_storage)
    load_mw = np.concatenate([consumed_mw, flow.p_load_mw[0, count:], drawn_mw[is_storage]])
    return SolvedFlow(network, source_mw[None], load_mw[None], flow.p_from_mw, flow.p_to_mw)
