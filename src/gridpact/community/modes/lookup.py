"""The mode that belongs to a community's market."""

from gridpact.community.modes.base import Mode
from gridpact.community.modes.contracts import Contracts
from gridpact.community.modes.sharing import Sharing
from gridpact.community.modes.trading import Trading
from gridpact.community.office import Office
from gridpact.community.settings import CONTRACTS, SHARING

_MODES: dict[str, type[Mode]] = {SHARING: Sharing, CONTRACTS: Contracts}


def find_mode(market: str) -> type[Mode]:
    """Return the mode for a value of the setting `market`; any other names a market design."""
    return _MODES.get(market, Trading)


def get_mode(office: Office) -> Mode:
    """Return a community's mode, which reads the current state of `office`."""
    return find_mode(office.settings.market)(office)
