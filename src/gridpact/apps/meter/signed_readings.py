"""Sign the readings of finished slots with the device's key, and hand them to the market.

A reading is noted as sent only after the market has answered. When that answer is lost, the same
reading goes out once more, and the market says that it has it: nothing counts twice.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from nacl.utils import random

from gridpact.apps.meter.client import MOST, Market, Server
from gridpact.apps.meter.store import Kept, KeptSlot
from gridpact.core.codec import Wire
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Party, Verdict
from gridpact.ledger.kernel.envelope import SALT_BYTES, envelope_signed_by, sealed_payload
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.transactions import Kind, ReadingPayload, ReportReading
from gridpact.node.signer.keyfile import SigningKey

NEVER_S = 2**40
"""Expiry of a reading: none."""
ENDINGS = {
    Verdict.ACCEPTED: "sent",
    Verdict.VERSION_STALE: "sent",  # the answer to the first time was lost
    Verdict.READING_CLOSED: "too late",
    Verdict.UNKNOWN_SLOT: "not traded",
}
"""Verdicts after which a reading is not sent again; all others may change."""


class Report(NamedTuple):
    """What became of the readings that were sent."""

    answered: list[tuple[KeptSlot, str]]
    refused: Verdict | None
    """Why others have to wait; None when none has to."""


class Signer:
    """Signs for one party on one ledger."""

    def __init__(self, party: str, key: SigningKey, market: Market) -> None:
        self.party, self.key, self.market = party, key, market

    def sign(self, nonce: int, kind: Kind, body: Wire, payload: Wire) -> tuple[bytes, bytes]:
        """Write a transaction; return its envelope and its sealed payload."""
        sealed = sealed_payload(random(SALT_BYTES), payload)
        envelope = envelope_signed_by(
            self.key.sign,
            genesis_hash=bytes.fromhex(self.market.genesis),
            sender=self.party,
            nonce=nonce,
            kind=int(kind),
            expiry_s=NEVER_S,
            body=body,
            sealed=sealed,
        )
        return envelope, sealed

    async def last_nonce(self, server: Server) -> int:
        """Ask for the last nonce that the party has used.

        Raises:
            InputError: the market does not know the party, or knows another key of it.
        """
        (party,) = await server.values(Party, [party_key(self.party)])
        if party is None or party.public_key != self.key.public:
            known = "does not know" if party is None else "has another key of"
            text = f"{server.address} {known} {self.party}; ask there for a new file"
            raise InputError([Problem("key", text)])
        return party.nonce


async def report(kept: Kept, server: Server, signer: Signer, owner: str) -> Report:
    """Send the device's readings that wait, the oldest first, as many as one request takes.

    Raises:
        ServerError: there was no answer, and all of it waits on.
        InputError: as `Signer.last_nonce`.
    """
    waiting = kept.waiting(MOST)
    if not waiting:
        return Report([], None)
    nonce, signed = await signer.last_nonce(server), []
    for number, slot in enumerate(waiting, nonce + 1):
        start_s, import_wh, export_wh, quality = slot.energy
        body = ReportReading(signer.market.market, start_s, owner, signer.party)
        payload = ReadingPayload(slot.version, quality, import_wh, export_wh)
        signed.append(signer.sign(number, Kind.READING, body, payload))
    found = _endings(waiting, await server.submit(signed))
    kept.answered(found.answered)
    return found


def _endings(sent: Sequence[KeptSlot], verdicts: Sequence[Verdict]) -> Report:
    told = list(zip(sent, verdicts, strict=True))
    answered = [(slot, ENDINGS[verdict]) for slot, verdict in told if verdict in ENDINGS]
    refused = next((verdict for verdict in verdicts if verdict not in ENDINGS), None)
    return Report(answered, refused)
