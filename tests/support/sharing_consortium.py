"""A sharing or contract community with four seats on one embedded ledger, so that no node runs.

Its members and files are those of `community_folder` or `contract_market`.
"""

from tests.support import community_folder, contract_market
from tests.support.consortium import share_one_ledger
from tests.support.witnessed_office import WITNESS, Witnessed

from gridpact.community.actions.founding import Founding, create_community
from gridpact.community.office import Office
from gridpact.community.settings import CONTRACTS, SHARING, example
from gridpact.community.trading.validators import Consortium
from gridpact.markets.sharing.rules import SharingKey


def create_consortium(folder, settings, market=SHARING, *, key=SharingKey.DYNAMIC, witness=WITNESS):
    """Create the office's folder and those of its three partners, without members."""
    consortium = Consortium("pbft", local_partners=3, witness=witness)
    founding = Founding(mechanism=market, key=key, consortium=consortium)
    create_community(folder, settings, founding, None)
    share_one_ledger(folder)


def found_sharing(parent, market=SHARING, *, settings=None, table=None, **options):
    """Found the consortium in `parent / "c"`, and admit its members."""
    settings = settings or example("Sonnfeld", "Europe/Vienna", "en", market=market)
    create_consortium(parent / "c", community_folder.with_sender(settings), market, **options)
    default_table = contract_market.TABLE if market == CONTRACTS else community_folder.TABLE
    community_folder.join(Office.open(parent / "c"), table or default_table)
    return Witnessed(parent)
