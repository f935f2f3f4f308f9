"""The routes of the HTTP API that a folder offers."""

from functools import partial

from gridpact.apps.web.api.contracts import contracts_api
from gridpact.apps.web.api.device import DEVICE_API
from gridpact.apps.web.api.household import HOUSEHOLD_API
from gridpact.apps.web.api.ledger import ledger_api
from gridpact.apps.web.api.member import build_signed_part, member_api
from gridpact.apps.web.api.page import API_PAGES
from gridpact.apps.web.api.redaction import redact
from gridpact.apps.web.data.folder import MarketFolder
from gridpact.apps.web.framework.site import Part


def build_api_parts(folder: MarketFolder) -> list[Part]:
    """Return the API's routes and their description."""
    parts = [API_PAGES, HOUSEHOLD_API]
    # Only the office can check the date of a contract's step, so its partners accept none.
    if (node := folder.node) is not None and folder.has_market:
        ledger = ledger_api(node.describe, lambda: node.engine, partial(redact, folder))
        parts += [ledger, member_api(), DEVICE_API]
    elif (simulation := folder.simulation) is not None:
        parts.append(ledger_api(simulation.describe, lambda: simulation.market.engine))
    elif (community := folder.community) is not None:
        # Without a market, the API accepts only the unbilled readings of members' own devices.
        parts.append(ledger_api(community.devices.describe, lambda: community.devices))
        parts += [contracts_api() if folder.has_contracts else build_signed_part(), DEVICE_API]
    return parts
