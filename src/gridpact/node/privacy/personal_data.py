"""Lookup of a participant's meters and of the transactions that concern the participant."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

import msgspec

from gridpact.core.codec import CodecError, Wire, decode
from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.model import Metering, Verdict
from gridpact.ledger.accounts.account_closure import concerns
from gridpact.ledger.app.transaction_types import KINDS
from gridpact.ledger.certificates.transactions import (
    IssuePayload,
    OfficialPayload,
    RegisterDevice,
    ReportDevice,
)
from gridpact.ledger.kernel import Entry
from gridpact.ledger.kernel.envelope import Envelope, open_payload
from gridpact.ledger.rules.interfaces import nobody
from gridpact.ledger.rules.keys import closure_key, metering_key
from gridpact.ledger.rules.transactions import Kind, RegisterMeter
from gridpact.ledger.succession.types import CarriedEntries, CarriedEntry, ImportState
from gridpact.node.storage.rows import StoredTransaction
from gridpact.node.storage.tables import LedgerTables

NAMED_MAX = 8
"""Maximum number of participants listed in an error message."""
_REGISTRATIONS = (Kind.REGISTER_METER, Kind.IMPORT_STATE)
_CLEARINGS = (Kind.CLEARING, Kind.STORAGE_CLEARING)
_SHARED_KINDS = (Kind.ISSUE_CERTIFICATES, Kind.REPORT_OFFICIAL, *_CLEARINGS)
_CHECKS = (Kind.CONFIRM_READINGS, Kind.RELEASE_READINGS)
"""Kinds whose payload has the hashes of other members' readings, which no member may receive."""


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
    registrations = _read(store, store.stream_accepted(_REGISTRATIONS, 0))
    parties = {participant, *_meters_of(store, entries, participant, registrations)}
    return [
        own
        for own in _read(store, store.all_transactions())
        if concerns(own.envelope.sender, own.body, parties)
        or (own.envelope.kind not in _CHECKS and not parties.isdisjoint(_members_in_payload(own)))
    ]


def scan_payloads(store: LedgerTables, participant: str) -> Iterator[int | None]:
    """Yield for each transaction its sequence number if an erasure deletes its payload, else None.

    Besides those of `transactions_about`, these are payloads that the participant shares with
    others, and that an export therefore leaves out: an issuer's figures for its devices, the
    solver's schedules for slots in which it bid, and the validators' checks of its readings.

    Raises:
        StoreError: a stored envelope cannot be decoded.
    """
    parties = {participant, *_meters_of(store, {}, participant, [])}
    devices: set[str] = set()
    bid_slots: set[tuple[str, int]] = set()
    # A ledger from a snapshot lacks the registrations and bids that show whose these are.
    base = store.base()
    is_partial = base is not None and base.first > 1
    # One pass is enough, because registrations and bids precede the payloads that refer to them.
    for own in _read(store, store.all_transactions()):
        body, kind = own.body, own.envelope.kind
        parties |= _meters_of_registration(store, participant, own)
        is_own = concerns(own.envelope.sender, body, parties)
        if is_own and isinstance(body, RegisterDevice | ReportDevice):
            devices.add(body.device)
        if is_own and isinstance(body, ImportState):
            devices.update(_list_imported_devices(own))
        if is_own and kind in (Kind.BID, Kind.STEPPED_BID):
            bid_slots.add(_slot_of(body))
        is_erased = (
            is_own
            or (is_partial and kind in _SHARED_KINDS)
            or (kind == Kind.IMPORT_STATE and _imports_shared_entry(own, participant))
            or not parties.isdisjoint(_members_in_payload(own))
            or not devices.isdisjoint(_devices_in_payload(own))
            or (kind in _CLEARINGS and _slot_of(body) in bid_slots)
        )
        yield own.row.seq if is_erased and own.row.sealed is not None else None


def _slot_of(body: Any) -> tuple[str, int]:
    return body.market, body.slot_start_s


def _members_in_payload(own: OwnTransaction) -> Collection[str]:
    """Return the members named in the payload, if it is stored and can be decoded."""
    rule = KINDS[own.envelope.kind]
    payload = None if rule.names is nobody else _open_payload(own)
    return () if payload is None else rule.names(payload)


def _devices_in_payload(own: OwnTransaction) -> Collection[str]:
    """Return the devices whose generation an issuer's payload states."""
    if own.envelope.kind not in (Kind.ISSUE_CERTIFICATES, Kind.REPORT_OFFICIAL):
        return ()
    payload = _open_payload(own)
    if isinstance(payload, OfficialPayload):
        return (payload.device,)
    return payload.devices if isinstance(payload, IssuePayload) else ()


def _list_imported(own: OwnTransaction, namespace: str) -> list[CarriedEntry]:
    payload = _open_payload(own)
    entries = payload.entries if isinstance(payload, CarriedEntries) else []
    return [item for item in entries if item.key.startswith(f"{namespace}/")]


def _list_imported_devices(own: OwnTransaction) -> list[str]:
    return [item.key.rpartition("/")[2] for item in _list_imported(own, "device")]


def _imports_shared_entry(own: OwnTransaction, participant: str) -> bool:
    """Return whether an import has notices or a seller's contracts that name a participant."""
    # The bytes are searched, because a rejected import need not be decodable.
    name = msgspec.msgpack.encode(participant)
    shared = (
        item for namespace in ("notices", "supply") for item in _list_imported(own, namespace)
    )
    return any(name in item.value for item in shared)


def _open_payload(own: OwnTransaction) -> Wire | None:
    payload_type = KINDS[own.envelope.kind].payload
    if payload_type is None or not own.row.sealed:
        return None
    try:
        return open_payload(payload_type, own.row.sealed)
    except CodecError:  # it was rejected on execution
        return None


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
    text = f"is not a participant of this ledger; its participants are: {shown or 'none'}"
    raise InputError([Problem(participant, text)])


def _read(store: LedgerTables, rows: Iterable[StoredTransaction]) -> Iterator[OwnTransaction]:
    """Decode transactions.

    Undecodable ones come only from a faulty proposer and concern no participant.
    """
    for row in rows:
        try:
            envelope = decode(Envelope, row.envelope)
            rule = KINDS.get(envelope.kind)
            if rule is None:
                continue
            yield OwnTransaction(row, envelope, decode(rule.body, envelope.public))
        except CodecError as error:
            if row.verdict == Verdict.ACCEPTED:
                raise StoreError(
                    f"{store.folder}: transaction {row.id.hex()}: {error}; run `gridpact ledger "
                    "audit`"
                ) from error


def _meters_of(
    store: LedgerTables,
    entries: Mapping[str, Entry],
    participant: str,
    rows: Iterable[OwnTransaction],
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
        meter_ids |= _meters_of_registration(store, participant, own)
    return meter_ids


def _meters_of_registration(store: LedgerTables, participant: str, own: OwnTransaction) -> set[str]:
    """Return the participant's meters that a transaction registers or imports from an old chain."""
    body = own.body
    if isinstance(body, ImportState) and own.row.verdict == Verdict.ACCEPTED:
        values = (item.value for item in body.parties if item.key == metering_key(participant))
        return {meter.meter for value in values for meter in decode(Metering, value).meters}
    if own.envelope.kind == Kind.REGISTER_METER and isinstance(body, RegisterMeter):
        subject = f"claim/{own.envelope.sender}/{own.envelope.nonce}"
        if body.owner == participant and store.event_verdict(subject) == Verdict.ACCEPTED:
            return {body.meter}
    return set()
