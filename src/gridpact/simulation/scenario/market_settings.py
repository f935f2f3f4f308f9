"""Keys of a scenario file that one market alone knows. Each mechanism extends this in `files/`."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from gridpact.core.errors import InputError
from gridpact.core.registry import MARKETS, load
from gridpact.energy.tables.toml_table import Findings, TableReader

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.errors import Problem
    from gridpact.core.model import Scenario

OF_ORDERS = (
    "tie",
    "orders_per_slot",
    "sealed_deposit_micro",
    "settlement",
    "fee_payer",
    "gates",
)
"""Keys of [market] that have a meaning where members place orders."""


class SettingsReader:
    """Reads nothing: for markets without keys of their own."""

    scored = False
    """Whether members have scores without being asked."""
    any_prices: bool | None = None
    """Whether slots may leave no room between feed-in and retail less network fee, as the market's
    `Mechanism.any_tariff` has it; None where that depends on `settlement`."""

    def market(self, market: TableReader, agents: TableReader) -> object:
        """Read `Scenario.settings`, and refuse keys of [agents] that have no meaning."""
        return None

    def member(self, row: TableReader, slot_length_s: int) -> object:
        """Read `Member.settings` of a [[participant]]."""
        return None

    def problems(self, scenario: Scenario) -> Sequence[Problem]:
        """Name what of a whole scenario does not fit this market."""
        return ()


def settings_reader(mechanism: str) -> SettingsReader:
    """Import the settings reader of a market."""
    place = MARKETS[mechanism].settings
    reader: SettingsReader = load(place)() if place else SettingsReader()
    return reader


def in_market(scenario: Scenario, market: str) -> Scenario:
    """Put the same members into another market; what only their own one knows does not matter.

    Raises:
        InputError: what does not fit it.
    """
    chosen = replace(scenario, mechanism=market)
    problems = settings_reader(market).problems(chosen)
    if problems:
        raise InputError(list(problems))
    return chosen


def refuse_keys_of_others(market: TableReader) -> None:
    """Name the market of each key of [market] that only another one knows."""
    for key in market.unknown():
        for name in MARKETS:
            # A reader asks an empty table for all of its keys.
            table, agents = (TableReader({}, Findings("")) for _ in range(2))
            settings_reader(name).market(table, agents)
            if table.knows(key):
                market.has(key)
                market.problem(key, f'belongs to {name}: add mechanism = "{name}", or remove it')
                break
