"""The batteries that members have chosen to plan."""

from pathlib import Path

from gridpact.community.members.preferences import read_preferences
from gridpact.markets.sharing.rules import SharingRules, has_supply_contracts
from gridpact.operations.agents.battery import HomeBattery
from gridpact.operations.agents.contract import find_instructions
from gridpact.operations.agents.instructions import HomeInstructions
from gridpact.operations.view import LedgerView


def shares_at_common_prices(view: LedgerView) -> bool:
    """Return whether a community shares by a key, and has neither orders nor contracts."""
    market = view.genesis.markets[0]
    return isinstance(market.rules, SharingRules) and not has_supply_contracts(market)


def find_planned_battery(folder: Path, view: LedgerView, member: str) -> HomeBattery | None:
    """Return a member's battery, if the member has chosen that it plans."""
    if shares_at_common_prices(view):
        return read_preferences(folder, member).automation.battery
    given = find_instructions(view, member)
    return given.battery if isinstance(given, HomeInstructions) else None
