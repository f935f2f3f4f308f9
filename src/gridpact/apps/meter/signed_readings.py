"""Sign the readings of finished slots with the device's key and submit them to the market.

A reading is marked as sent only after the market has responded. If the response is lost, the
reading is sent again and the market rejects it as a duplicate, so nothing is counted twice.
"""

from typing import NamedTuple

from gridpact.apps.client.server import MAX_BATCH, Market, Server
from gridpact.apps.client.signer import Signer
from gridpact.apps.meter.store import TOO_LATE, MeterStore, StoredSlot
from gridpact.core.model import Metering, Verdict
from gridpact.ledger.rules.keys import metering_key
from gridpact.ledger.rules.transactions import Kind, ReadingPayload, ReportReading

FINAL_OUTCOMES = {
    Verdict.ACCEPTED: "sent",
    Verdict.VERSION_STALE: "sent",  # the response to the first attempt was lost
    Verdict.READING_CLOSED: TOO_LATE,
    Verdict.UNKNOWN_SLOT: "not traded",
}
"""Final verdicts, after which a reading is not resent; all others are retried."""


class BatchResult(NamedTuple):
    """The outcome of submitting a batch of readings."""

    outcomes: list[tuple[StoredSlot, str]]
    rejection: Verdict | None
    """The first verdict that leaves a reading pending; None if all are final."""
    last_nonce: int | None = None
    """The device's last nonce; None if a rejection has left it uncertain."""


async def submit_readings(
    store: MeterStore, server: Server, signer: Signer, owner: str, last_nonce: int | None = None
) -> BatchResult:
    """Submit one batch of the device's pending readings, oldest first.

    Args:
        last_nonce: that of the previous batch's result, which saves a request.

    Raises:
        ServerError: there was no response; all readings remain pending.
        InputError: as `Signer.last_nonce`.
    """
    pending = store.waiting(MAX_BATCH)
    if not pending:
        return BatchResult([], None, last_nonce)
    nonce = await signer.last_nonce(server) if last_nonce is None else last_nonce
    signed = []
    for number, slot in enumerate(pending, nonce + 1):
        start_s, import_wh, export_wh, quality = slot.energy
        body = ReportReading(signer.market.market, start_s, owner, signer.party)
        payload = ReadingPayload(slot.version, quality, import_wh, export_wh)
        signed.append(signer.sign(number, Kind.READING, body, payload))
    verdicts = await server.submit(signed)
    is_registered = Verdict.METER_FOREIGN in verdicts and await _is_meter_of(server, signer, owner)
    outcomes, rejection = [], None
    for slot, verdict in zip(pending, verdicts, strict=True):
        outcome = _classify(verdict, slot.energy.start_s, signer.market, is_registered)
        if outcome is not None:
            outcomes.append((slot, outcome))
        elif rejection is None:
            rejection = verdict
    store.answered(outcomes)
    is_accepted = all(verdict == Verdict.ACCEPTED for verdict in verdicts)
    return BatchResult(outcomes, rejection, nonce + len(signed) if is_accepted else None)


async def _is_meter_of(server: Server, signer: Signer, owner: str) -> bool:
    (metering,) = await server.values(Metering, [metering_key(owner)])
    return metering is not None and any(meter.meter == signer.party for meter in metering.meters)


def _classify(verdict: Verdict, start_s: int, market: Market, is_registered: bool) -> str | None:
    """Return the final outcome of a reading, or None if it must be sent again."""
    if verdict == Verdict.UNKNOWN_SLOT and market.start_s is not None and start_s >= market.start_s:
        return None  # The operator is away, and will open the slot when it returns.
    if verdict == Verdict.METER_FOREIGN and is_registered:
        return "not traded"  # The slot lies outside the meter's time of service.
    return FINAL_OUTCOMES.get(verdict)
