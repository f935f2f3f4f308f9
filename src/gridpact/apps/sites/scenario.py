"""The site of a scenario that trades while the server runs."""

from collections.abc import Callable
from pathlib import Path

from gridpact.apps.sites.folder import build_site
from gridpact.apps.web.data.folder import MarketFolder
from gridpact.apps.web.data.simulation import SimulationSource
from gridpact.apps.web.framework.site import Site
from gridpact.core.files import make_folder
from gridpact.core.model import Scenario
from gridpact.simulation.live import LiveClock


def live_site(
    path: Path, scenario: Scenario, clock_at: Callable[[int], LiveClock], begins_at: int = 8
) -> Site:
    """Create the site of a simulated market.

    Args:
        path: directory for the ledger and the guest accounts.
        clock_at: creates the market clock from the time at which live trading starts.
        begins_at: local hour at which live trading starts; PV generation rises soon after 8.
    """
    make_folder(path)
    simulation = SimulationSource(path, scenario, clock_at, begins_at)
    folder = MarketFolder(path, simulation=simulation, is_demo=True)
    return build_site(folder, scenario.name, scenario.currency)
