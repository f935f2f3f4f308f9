"""Reporting who took part in decisions, at the end of each settlement round.

The validators say whom their leader waited for. A simulated run has everybody's keys, so it signs
for all of them; real validators sign for themselves what `ledger.rules.participation` asks for.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.ledger.kernel.envelope import countersign
from gridpact.ledger.rules.keys import Participation, participation_key
from gridpact.ledger.rules.participation import ReportParticipation, acknowledgement, waited_for
from gridpact.ledger.rules.transactions import Kind

if TYPE_CHECKING:
    from gridpact.node.rpc import RemoteEngine
    from gridpact.simulation.runner.outbox import Outbox


async def report_participation(validators: RemoteEngine, outbox: Outbox) -> None:
    """Report who took part in the last decision of the settlement round that has just ended.

    Nothing is sent where the validators do not say it.
    """
    (asked,) = await validators.values([participation_key(outbox.market)])
    if not isinstance(asked, Participation):
        return
    told = await validators.acknowledged(outbox.market, asked.number)
    if told is None:
        return

    def signed(name: str, statement: bytes) -> bytes:
        return countersign(outbox.wallet.genesis_hash, outbox.wallet.keys.pair(name)[1], statement)

    followed = acknowledgement(outbox.market, asked.number, told.name)
    body = ReportParticipation(
        market=outbox.market,
        number=asked.number,
        leader=told.name,
        signature=signed(told.name, waited_for(outbox.market, asked.number, told.validators)),
        acknowledged=[(name, signed(name, followed)) for name in told.validators],
        submitted_ms=0,
    )
    await outbox.send_sound([outbox.by(told.name, Kind.PARTICIPATION, body)])
