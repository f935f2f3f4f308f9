"""The duty of an elected validator to confirm that it is up to date and able to vote."""

from collections.abc import Iterator
from pathlib import Path

from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.scores.elections import ELECTION, FIXED, ConfirmElection, Election, is_waiting
from gridpact.node.membership.settings import NODE
from gridpact.node.rpc.node_state import request_node_state
from gridpact.operations.duty import Context, Request, Step, Wake

RECHECK_S = 5
"""Real time after which a validator that cannot vote looks again; no block announces that."""


def confirm_election(folder: Path, context: Context) -> Iterator[Step]:
    """Confirm the waiting election, if it has elected the validator in this folder."""
    view, genesis = context.view, context.view.genesis
    if genesis.voting == FIXED or context.market != genesis.markets[0]:
        return  # duties run once per market, but elections belong to the whole ledger
    election = view.get(ELECTION, Election)
    if election is None or not is_waiting(genesis, view, election):
        return
    if context.party not in dict(election.weights).keys() - dict(election.confirmations).keys():
        return
    if _can_vote(folder, context.party):
        body = ConfirmElection(election.number, view.phase)
        yield Request(Kind.CONFIRM_ELECTION, body, what=f"confirm the election of {election.day}")
    else:
        speed = 1 if genesis.rehearsal is None else max(1, genesis.rehearsal.speed)
        yield Wake(context.now_s + RECHECK_S * speed)


def _can_vote(folder: Path, name: str) -> bool:
    """Return whether a validator could sign blocks now.

    The duty key still works while the signing guard silences the validator, or after its signing
    key was retired. Such a validator would add nothing to the new quorum.
    """
    if not (folder / NODE).is_file():
        return True  # The embedded engine signs no blocks.
    state = request_node_state(folder)
    return state is not None and state.is_well and name not in state.non_voters
