"""Submission of a command's or a server's transactions to a ledger without a node."""

from concurrent.futures import ThreadPoolExecutor

from tests.support.trading_community import found

from gridpact.community.office import KEY, LEDGER, OFFICE
from gridpact.core.model import Verdict
from gridpact.ledger.rules.transactions import Barrier, Kind
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.signer.keyfile import unlock


def test_threads_of_a_server_take_turns(tmp_path):
    """A member may save a form while the server bills a day in the background."""
    folder = found(tmp_path).folder
    barrier = TransactionRequest(
        Author(OFFICE, unlock(folder / KEY).sign), Kind.BARRIER, Barrier(0), None
    )
    with ThreadPoolExecutor(4) as pool:
        verdicts = list(pool.map(lambda _: send(folder / LEDGER, [barrier]), range(4)))
    assert verdicts == [[Verdict.ACCEPTED]] * 4
