"""Reports of consensus participation at the end of each settlement round.

The validators report which acknowledgements their leader waited for. A simulation holds all keys
and signs for every validator; real validators each sign the statements that
`ledger.scores.participation` defines.
"""

from typing import TYPE_CHECKING

from gridpact.ledger.kernel.envelope import countersign
from gridpact.ledger.rules.keys import Participation, participation_key
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.scores.participation import ReportParticipation, acknowledgement, waited_for

if TYPE_CHECKING:
    from gridpact.node.rpc import RemoteEngine
    from gridpact.simulation.runner.outbox import Outbox
    from gridpact.simulation.runner.simulated_voters import SimulatedVoters


async def report_participation(validators: RemoteEngine | SimulatedVoters, outbox: Outbox) -> None:
    """Report the validators that took part in the last commit of the round that just ended.

    Nothing is submitted if the validators provide no acknowledgements.
    """
    (participation,) = await outbox.engine.values([participation_key(outbox.market)])
    if not isinstance(participation, Participation):
        return
    quorum = await validators.acknowledged(outbox.market, participation.number)
    if quorum is None:
        return

    def sign(name: str, statement: bytes) -> bytes:
        return countersign(outbox.wallet.genesis_hash, outbox.wallet.keys.pair(name)[1], statement)

    ack_statement = acknowledgement(outbox.market, participation.number, quorum.name)
    body = ReportParticipation(
        market=outbox.market,
        number=participation.number,
        leader=quorum.name,
        signature=sign(
            quorum.name, waited_for(outbox.market, participation.number, quorum.validators)
        ),
        acknowledged=[(name, sign(name, ack_statement)) for name in quorum.validators],
        submitted_ms=0,
    )
    await outbox.submit_checked([outbox.by(quorum.name, Kind.PARTICIPATION, body)])
