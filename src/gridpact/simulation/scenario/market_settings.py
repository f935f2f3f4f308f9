"""Market-specific keys of a scenario file. Each mechanism subclasses `SettingsReader`."""

from dataclasses import replace
from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, Problem
from gridpact.core.model.scenario import SCORE_TOLERANCE_PERMILLE
from gridpact.core.registry import MARKETS, Feature, load
from gridpact.energy.tables.toml_table import Findings, TableReader
from gridpact.ledger.rules.genesis import HOUSEHOLD_SCORING
from gridpact.simulation.scenario.series_tables import check_series

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Profiles, Scenario

OWN_RULE = "to use a rule of your own, install it as a plug-in: see `gridpact manual extending`"
"""Remedy for the name of an unknown market."""
ORDERS_PER_SLOT = 4
"""Default limit on a member's open orders in a slot."""
OF_ORDERS = (
    "tie",
    "orders_per_slot",
    "sealed_deposit_micro",
    "settlement",
    "fee_payer",
    "gates",
)
"""Keys of [market] that apply only to markets in which members place orders."""


class SettingsReader:
    """Base reader for markets without keys of their own."""

    scored = False
    """Whether members have scores by default."""
    any_prices: bool | None = None
    """Whether feed-in may reach retail minus the network fee in some slots, as in the market's
    `Mechanism.any_tariff`; None if that depends on `settlement`."""

    def market(self, market: TableReader, agents: TableReader) -> object:
        """Read `Scenario.settings`, and reject keys of [agents] that do not apply."""
        return None

    def member(self, row: TableReader, slot_length_s: int) -> object:
        """Read `Member.settings` of a [[participant]]."""
        return None

    def explain_unused_forecasts(self, scenario: Scenario) -> str:
        """Return why a market that can use the households' forecasts does not in this scenario."""
        return ""

    def problems(self, scenario: Scenario) -> Sequence[Problem]:
        """Return the problems that make a scenario unsuitable for this market."""
        return ()

    def check_bids(self, scenario: Scenario, profiles: Profiles) -> Sequence[Problem]:
        """Return the problems for which the ledger would reject a member's bids as malformed."""
        return ()


def settings_reader(mechanism: str) -> SettingsReader:
    """Import the settings reader of a market."""
    import_path = MARKETS[mechanism].settings
    reader: SettingsReader = load(import_path)() if import_path else SettingsReader()
    return reader


def get_default_tolerance_permille(version: int) -> int:
    """Return the default of `tolerance_permille`, which from version 2 on is a real market's."""
    return HOUSEHOLD_SCORING.tolerance_permille if version > 1 else SCORE_TOLERANCE_PERMILLE


def in_market(scenario: Scenario, market: str) -> Scenario:
    """Move a scenario to another market, ignoring the settings specific to its original one.

    Raises:
        InputError: the scenario does not fit the market.
    """
    chosen = replace(scenario, mechanism=market)
    if problems := check_market(chosen):
        raise InputError(problems)
    return chosen


def check_market(scenario: Scenario) -> list[Problem]:
    """Return the problems that make a scenario unsuitable for its market."""
    market = scenario.mechanism
    problems = [*settings_reader(market).problems(scenario), *check_series(scenario)]
    if requires_curtailment(scenario) and Feature.FIXED_TRADES in MARKETS[market].lacks:
        message = (
            f"the {market} market cannot curtail trades, so it would gain from overloading the "
            'grid; remove the key, or write "none"'
        )
        problems.append(Problem("network.curtailment", message))
    return problems


def requires_curtailment(scenario: Scenario) -> bool:
    """Return whether every market must curtail; in version 1, only those that can do so."""
    network = scenario.network
    return scenario.version > 1 and network is not None and network.rule is not None


def has_foreign_settings(scenario: Scenario) -> bool:
    """Return whether a scenario changes the defaults of a market other than the one it runs in."""
    given = [scenario.settings, *(member.settings for member in scenario.members)]
    own_types = set(map(type, _read_defaults(scenario.mechanism, scenario.slot_length_s)))
    foreign = [value for value in given if value is not None and type(value) not in own_types]
    if not foreign:  # The usual case, which needs no import of the other markets.
        return False
    defaults = [value for name in MARKETS for value in _read_defaults(name, scenario.slot_length_s)]
    return any(value not in defaults for value in foreign)


def _read_defaults(mechanism: str, slot_length_s: int) -> tuple[object, object]:
    """Return the default settings of a market, and those of its members."""
    reader = settings_reader(mechanism)
    market, agents, row = (TableReader({}, Findings("")) for _ in range(3))
    return reader.market(market, agents), reader.member(row, slot_length_s)


def refuse_keys_of_others(market: TableReader) -> None:
    """Reject each key of [market] that belongs to another market, naming that market."""
    for key in market.unknown():
        for name in MARKETS:
            # Reading an empty table makes the reader look up all of its keys.
            table, agents = (TableReader({}, Findings("")) for _ in range(2))
            settings_reader(name).market(table, agents)
            if table.knows(key):
                market.has(key)
                market.problem(key, f'belongs to {name}: add mechanism = "{name}", or remove it')
                break
