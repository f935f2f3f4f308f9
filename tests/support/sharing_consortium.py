"""A sharing or contract community with four seats on one embedded ledger, so that no node runs.

Its members and files are those of `community_folder` or `contract_market`.
"""

from tests.support import community_folder, contract_market
from tests.support.consortium import share_one_ledger
from tests.support.trading_community import run
from tests.support.witnessed_office import WITNESS, Witnessed

from gridpact.community.actions.founding import Founding, create_community
from gridpact.community.office import LEDGER, MARKET, Office
from gridpact.community.settings import CONTRACTS, SHARING, example
from gridpact.community.trading.validators import Consortium, locate_local_validators
from gridpact.community.witness.worker import Changes, WitnessWorker
from gridpact.core.model import Verdict
from gridpact.ledger.oversight.types import CheckDay, Statements
from gridpact.ledger.rules.transactions import Kind
from gridpact.markets.sharing.rules import SharingKey
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import TransactionRequest
from gridpact.node.duty_key import open_duty_author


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


def compare_readings(folder, *files, witness=None):
    """Give files to the witness of the office in `folder`, and let it do one pass of its duty."""
    witness = witness or locate_local_validators(folder) / WITNESS
    if files:
        run("community", "import", witness, *files)
    statements, problems = WitnessWorker(witness, 0).run(Changes(None, ()))
    assert not problems
    if statements := {day: own for day, own in statements.items() if own}:
        author = open_duty_author(witness, Office.open(folder).entries)
        requests = [
            TransactionRequest(
                author, Kind.CONFIRM_READINGS, CheckDay(MARKET, day), Statements(own)
            )
            for day, own in statements.items()
        ]
        assert set(send(folder / LEDGER, requests)) == {Verdict.ACCEPTED}
