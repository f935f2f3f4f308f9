"""The accepted transactions of a ledger, decoded, without any of the ledger's state."""

from pathlib import Path

from gridpact.core.codec import decode
from gridpact.core.model import Verdict
from gridpact.lab.faults.rehearsal.invoices import Transaction
from gridpact.ledger.app.transaction_types import KINDS
from gridpact.ledger.kernel.envelope import Envelope, open_payload
from gridpact.ledger.rules.transactions import Kind
from gridpact.operations.view import read_ledger


def read_transcript(ledger: Path) -> list[Transaction]:
    """Return the accepted transactions in execution order."""
    transcript = []
    with read_ledger(ledger) as view:
        for row in view.store.all_transactions():
            if row.verdict != Verdict.ACCEPTED:
                continue
            envelope = decode(Envelope, row.envelope)
            kind = Kind(envelope.kind)
            rule, time_s = KINDS[kind], view.store.record(row.height).time_s
            body = decode(rule.body, envelope.public)
            payload = rule.payload and row.sealed and open_payload(rule.payload, row.sealed)
            transcript.append(
                Transaction(kind.name.lower(), envelope.sender, time_s, body, payload)
            )
    return transcript
