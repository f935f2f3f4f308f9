"""Routing of trades over the grid: branches in integer watts and the paths of a slot's trades."""

from dataclasses import dataclass
from enum import IntEnum
from typing import TYPE_CHECKING

from gridpact.core.codec import Natural, PositiveQuantity, Text, Wire

if TYPE_CHECKING:
    from collections.abc import Mapping


class RoutingMethod(IntEnum):
    """Method of finding paths."""

    GREEDY = 1
    """Route one trade at a time over the cheapest path with spare capacity."""
    OPTIMAL = 2
    """Minimize the total losses of all trades."""


@dataclass(frozen=True, slots=True)
class RouteBranch:
    """A line or transformer that joins two busbars."""

    branch_id: str
    from_busbar: int
    to_busbar: int
    capacity_w: int
    """Continuous capacity in each direction, >= 0."""
    loss_ppm_per_mw: int
    """Loss fraction per MW of flow, >= 0."""


@dataclass(frozen=True, slots=True)
class RouteNetwork:
    """Routing graph: the supplied busbars and the branches that are closed at both ends."""

    busbars: Mapping[str, int]
    """Busbar of each bus; buses without supply are omitted."""
    branches: tuple[RouteBranch, ...]
    """Branches sorted by their unique id."""


class PathPart(Wire, frozen=True):
    """Part of a trade's energy that takes one path."""

    energy_wh: PositiveQuantity
    branches: list[Text]
    """Branch ids from the seller to the buyer; empty if both are at the same busbar."""


class TradePaths(Wire, frozen=True):
    """All paths of one trade."""

    trade: Natural
    """Number of the trade in its slot."""
    paths: list[PathPart]
    """Paths sorted by loss, then length, then ids; empty if nothing is delivered."""


class PathQueue(Wire, frozen=True):
    """The paths of all trades of a slot, in one canonical form.

    Source: [WANG24], section 3.3.2: the path queue L, whose hash the delegates compare.
    """

    trades: list[TradePaths]
    """Paths of each trade, sorted by trade number."""


@dataclass(frozen=True, slots=True)
class UnroutedEnergy:
    """Energy of a trade that could not be routed."""

    trade: int
    """Number of the trade in its slot."""
    energy_wh: int
    """Undelivered energy, > 0."""
    bound_by: str
    """Id of the congested branch that blocks the energy's path, or of the unreachable bus."""


@dataclass(frozen=True, slots=True)
class Routing:
    """Result of routing a slot's trades."""

    queue: PathQueue
    undelivered: tuple[UnroutedEnergy, ...]
    """Undelivered energy, sorted by trade number."""
