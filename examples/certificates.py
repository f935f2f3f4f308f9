"""Correct a reading, then issue, lock, free and transfer its green certificates.

Run `gridpact run --certificates granular --out out/green` first.
"""

from contextlib import closing
from pathlib import Path

from gridpact.core.codec import Wire
from gridpact.core.model import Verdict
from gridpact.ledger.certificates.transactions import (
    CorrectionPayload,
    CorrectReading,
    FreeCertificates,
    FreePayload,
    IssueCertificates,
    IssuePayload,
    LockCertificates,
    LockPayload,
    Pick,
    TransferCertificates,
    TransferPayload,
)
from gridpact.ledger.rules.keys import claim_key, party_key
from gridpact.ledger.rules.transactions import Kind
from gridpact.node import LedgerStore
from gridpact.node.client.submission import barrier, send, simulated_author
from gridpact.node.client.submitter import TransactionRequest

LEDGER, SEED = Path("out/green/ledger"), 20160609  # the seed is in run.json


def settle(party: str, kind: Kind, body: Wire, payload: Wire) -> int:
    """Send a transaction and a barrier, print the verdict, and return its nonce."""
    with closing(LedgerStore.open(LEDGER, writable=False)) as store:
        entries = dict(store.entries())
    nonce = entries[party_key(party)].value.nonce + 1
    written = TransactionRequest(simulated_author(entries, party, SEED), kind, body, payload)
    move = barrier(entries, simulated_author(entries, "operator", SEED))
    verdict, _ = send(LEDGER, [written, move])
    with closing(LedgerStore.open(LEDGER, writable=False)) as store:
        decided = store.event_verdict(claim_key(party, nonce))  # by the barrier; None: at once
    print(kind.name, verdict.name if decided is None else Verdict(decided).name)
    return nonce


MARKET = ZONE = "rural"  # a run names the zone after the market
DAY, NOON_S = "2016-06-09", 1465466400
OWNER, METER, PLANT = "h0-a-008", "h0-a-008.meter", "pv.7"

reading = CorrectionPayload(METER, PLANT, import_wh=0, export_wh=1_783)
settle(METER, Kind.CORRECT_READING, CorrectReading(MARKET, NOON_S, OWNER, 0), reading)
issue = IssueCertificates(ZONE, DAY, 0)
settle("issuer", Kind.ISSUE_CERTIFICATES, issue, IssuePayload([PLANT], energy_wh=90))
settle("issuer", Kind.ISSUE_CERTIFICATES, issue, IssuePayload([PLANT], energy_wh=100))

some = [Pick(DAY, PLANT, [])]  # all of that day and plant; [0, 5] are five of its second slot
nonce = settle(OWNER, Kind.LOCK_CERTIFICATES, LockCertificates(0), LockPayload(some))
settle(OWNER, Kind.FREE_CERTIFICATES, FreeCertificates(0), FreePayload(nonce, [DAY]))
settle(
    OWNER, Kind.TRANSFER_CERTIFICATES, TransferCertificates(0), TransferPayload("h0-a-045", some)
)
