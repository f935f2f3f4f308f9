"""Ways of energy over the grid: branches in whole watts, and the paths of one slot's trades."""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum
from typing import TYPE_CHECKING

from gridpact.core.codec import Natural, PositiveQuantity, Text, Wire

if TYPE_CHECKING:
    from collections.abc import Mapping


class RoutingMethod(IntEnum):
    """How paths are found."""

    GREEDY = 1
    """trade by trade, each the cheapest way that has room."""
    OPTIMAL = 2
    """so that all trades together lose least."""


@dataclass(frozen=True, slots=True)
class RouteBranch:
    """A line or transformer that joins two busbars."""

    branch_id: str
    from_busbar: int
    to_busbar: int
    capacity_w: int
    """What it may carry in each direction for long, >= 0."""
    loss_ppm_per_mw: int
    """Share of the energy that it loses, for each MW that it carries, >= 0."""


@dataclass(frozen=True, slots=True)
class RouteNetwork:
    """A network as routing sees it: supplied busbars, and branches that are closed at both ends."""

    busbars: Mapping[str, int]
    """Busbar of each bus; buses without supply are missing."""
    branches: tuple[RouteBranch, ...]
    """By id, which is unique."""


class PathPart(Wire, frozen=True):
    """Energy of a trade that goes one way."""

    energy_wh: PositiveQuantity
    branches: list[Text]
    """Ids from the seller to the buyer; none when both are at one busbar."""


class TradePaths(Wire, frozen=True):
    """All ways of one trade."""

    trade: Natural
    """Its number in the slot."""
    paths: list[PathPart]
    """By loss, then length, then ids; none when nothing is delivered."""


class PathQueue(Wire, frozen=True):
    """The paths of all trades of a slot, in one canonical form.

    Source: [WANG24], section 4.1: the path queue L, whose hash the delegates compare.
    """

    trades: list[TradePaths]
    """By number."""


@dataclass(frozen=True, slots=True)
class Undelivered:
    """Energy of a trade for which there is no way."""

    trade: int
    """Its number in the slot."""
    energy_wh: int
    """> 0."""
    bound_by: str
    """The full branch on the way that it would take, or the bus that no way leads to."""


@dataclass(frozen=True, slots=True)
class Routing:
    """What routing made of a slot's trades."""

    queue: PathQueue
    undelivered: tuple[Undelivered, ...]
    """By number of the trade."""
