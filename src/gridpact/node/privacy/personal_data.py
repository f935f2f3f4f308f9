"""Lookup of a participant's meters and of the transactions that concern the participant."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass

from gridpact.core.codec import CodecError, Wire, decode
from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.model import Metering, Verdict
from gridpact.ledger.app.transaction_types import KINDS
from gridpact.ledger.kernel import Entry
from gridpact.ledger.kernel.envelope import Envelope, open_payload
from gridpact.ledger.rules.account_closure import concerns
from gridpact.ledger.rules.interfaces import nobody
from gridpact.ledger.rules.keys import closure_key, metering_key
from gridpact.ledger.rules.transactions import Kind, RegisterMeter
from gridpact.node.storage.tables import LedgerTables, StoredTransaction

NAMED_MAX = 8
"""Maximum number of participants listed in an error message."""


@dataclass(frozen=True, slots=True)
class OwnTransaction:
    """A decoded transaction that concerns a participant."""

    row: StoredTransaction
    envelope: Envelope
    body: Wire


def transactions_about(
    store: LedgerTables, entries: Mapping[str, Entry], participant: str
) -> list[OwnTransaction]:
    """Return all transactions that the participant or their meters sent, or that name them.

    This includes mentions in a payload only, such as a contract that the counterparty sent.

    Args:
        participant: a party id, whose account may be closed.

    Raises:
        StoreError: a stored envelope cannot be decoded.
    """
    rows = list(_read(store))
    parties = {participant, *_meters_of(store, entries, participant, rows)}
    return [
        own
        for own in rows
        if concerns(own.envelope.sender, own.body, parties)
        or not parties.isdisjoint(_members_in_payload(own))
    ]


def _members_in_payload(own: OwnTransaction) -> Collection[str]:
    """Return the members named in the payload, if it is stored and can be decoded."""
    rule = KINDS[own.envelope.kind]
    if rule.payload is None or rule.names is nobody or not own.row.sealed:
        return ()
    try:
        return rule.names(open_payload(rule.payload, own.row.sealed))
    except CodecError:  # it was rejected on execution
        return ()


def require_participant(entries: Mapping[str, Entry], participant: str) -> None:
    """Reject an id that has never been a participant of the ledger.

    Raises:
        InputError: the message lists the known participants.
    """
    if metering_key(participant) in entries or closure_key(participant) in entries:
        return
    known = sorted(
        key.partition("/")[2] for key in entries if key.startswith(("metering/", "closure/"))
    )
    shown = ", ".join(known[:NAMED_MAX]) + (", ..." if len(known) > NAMED_MAX else "")
    text = f"no participant of this ledger; there are: {shown or 'none'}"
    raise InputError([Problem(participant, text)])


def _read(store: LedgerTables) -> Iterator[OwnTransaction]:
    """Decode all transactions.

    Undecodable ones come only from a faulty proposer and concern no participant.
    """
    for row in store.all_transactions():
        try:
            envelope = decode(Envelope, row.envelope)
            rule = KINDS.get(envelope.kind)
            if rule is None:
                continue
            yield OwnTransaction(row, envelope, decode(rule.body, envelope.public))
        except CodecError as error:
            if row.verdict == Verdict.ACCEPTED:
                raise StoreError(
                    f"{store.folder}: transaction {row.id.hex()}: {error}; run `gridpact audit`"
                ) from error


def _meters_of(
    store: LedgerTables,
    entries: Mapping[str, Entry],
    participant: str,
    rows: list[OwnTransaction],
) -> set[str]:
    """Return the meters that the participant has or had."""
    meter_ids: set[str] = set()
    entry = entries.get(metering_key(participant))
    meterings = [] if entry is None else [entry.value]
    if (first := store.first_rows().get(metering_key(participant))) is not None:
        meterings.append(decode(Metering, first))
    for metering in meterings:
        if isinstance(metering, Metering):
            meter_ids |= {meter.meter for meter in metering.meters}
    for own in rows:
        body = own.body
        if own.envelope.kind == Kind.REGISTER_METER and isinstance(body, RegisterMeter):
            subject = f"claim/{own.envelope.sender}/{own.envelope.nonce}"
            if body.owner == participant and store.event_verdict(subject) == Verdict.ACCEPTED:
                meter_ids.add(body.meter)
    return meter_ids
