"""Sign the readings of finished slots with the device's key and submit them to the market.

A reading is marked as sent only after the market has responded. If the response is lost, the
reading is sent again and the market rejects it as a duplicate, so nothing is counted twice.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from nacl.utils import random

from gridpact.apps.meter.client import MAX_BATCH, Market, Server
from gridpact.apps.meter.store import MeterStore, StoredSlot
from gridpact.core.codec import Wire
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Party, Verdict
from gridpact.ledger.kernel.envelope import SALT_BYTES, envelope_signed_by, sealed_payload
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.transactions import Kind, ReadingPayload, ReportReading
from gridpact.node.signer.keyfile import SigningKey

NEVER_S = 2**40
"""Expiry time far in the future, because readings never expire."""
FINAL_OUTCOMES = {
    Verdict.ACCEPTED: "sent",
    Verdict.VERSION_STALE: "sent",  # the response to the first attempt was lost
    Verdict.READING_CLOSED: "too late",
    Verdict.UNKNOWN_SLOT: "not traded",
}
"""Final verdicts, after which a reading is not resent; all others are retried."""


class BatchResult(NamedTuple):
    """The outcome of submitting a batch of readings."""

    outcomes: list[tuple[StoredSlot, str]]
    rejection: Verdict | None
    """The first verdict that leaves a reading pending; None if all are final."""


class Signer:
    """Signs for one party on one ledger."""

    def __init__(self, party: str, key: SigningKey, market: Market) -> None:
        self.party, self.key, self.market = party, key, market

    def sign(self, nonce: int, kind: Kind, body: Wire, payload: Wire) -> tuple[bytes, bytes]:
        """Build and sign a transaction; return its envelope and its sealed payload."""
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
        """Fetch the last nonce that the party has used.

        Raises:
            InputError: the party is unknown to the market or registered with a different key.
        """
        (party,) = await server.values(Party, [party_key(self.party)])
        if party is None or party.public_key != self.key.public:
            reason = "does not know" if party is None else "has registered a different key for"
            text = f"{server.address} {reason} {self.party}. Get a new key file from your community"
            raise InputError([Problem("key", text)])
        return party.nonce


async def submit_readings(
    store: MeterStore, server: Server, signer: Signer, owner: str
) -> BatchResult:
    """Submit one batch of the device's pending readings, oldest first.

    Raises:
        ServerError: there was no response; all readings remain pending.
        InputError: as `Signer.last_nonce`.
    """
    pending = store.waiting(MAX_BATCH)
    if not pending:
        return BatchResult([], None)
    nonce, signed = await signer.last_nonce(server), []
    for number, slot in enumerate(pending, nonce + 1):
        start_s, import_wh, export_wh, quality = slot.energy
        body = ReportReading(signer.market.market, start_s, owner, signer.party)
        payload = ReadingPayload(slot.version, quality, import_wh, export_wh)
        signed.append(signer.sign(number, Kind.READING, body, payload))
    result = _classify_verdicts(pending, await server.submit(signed))
    store.answered(result.outcomes)
    return result


def _classify_verdicts(sent: Sequence[StoredSlot], verdicts: Sequence[Verdict]) -> BatchResult:
    pairs = list(zip(sent, verdicts, strict=True))
    final = [
        (slot, FINAL_OUTCOMES[verdict]) for slot, verdict in pairs if verdict in FINAL_OUTCOMES
    ]
    rejection = next((verdict for verdict in verdicts if verdict not in FINAL_OUTCOMES), None)
    return BatchResult(final, rejection)
