"""Export of all data that a ledger holds about one participant, for that participant.

It includes the salts and the secret, with which the participant can open their commitments and
verify their proofs. Anyone else who obtains the file can do the same.
"""

from collections.abc import Iterator, Mapping
from enum import IntEnum
from pathlib import Path

from gridpact.core.codec import CodecError, Wire, decode
from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.model import BillLine, CarbonLine, Metering, Party, Role, Verdict
from gridpact.core.model.certificates import UseLine
from gridpact.ledger.allowances.keys import ALLOWANCE_LEAVES
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.app.transaction_types import KINDS, LEAVES
from gridpact.ledger.days.checks import CHECK
from gridpact.ledger.goods.books import BOOK_LEAVES
from gridpact.ledger.kernel import Document, Entry, Privacy, owner_of
from gridpact.ledger.kernel.blocks import record_hash
from gridpact.ledger.kernel.envelope import SALT_BYTES, open_payload
from gridpact.ledger.kernel.snapshots import SnapshotError, entry_of
from gridpact.ledger.oversight.types import NEW_POINTS
from gridpact.ledger.rules.keys import (
    ballot_key,
    closure_key,
    metering_key,
    party_key,
    preference_key,
)
from gridpact.ledger.rules.standing_instructions import INSTRUCTIONS_LEAF
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.supply.handlers import SUPPLY_LEAVES
from gridpact.node.privacy.personal_data import (
    OwnTransaction,
    require_participant,
    transactions_about,
)
from gridpact.node.storage.row_streams import stream_owned
from gridpact.node.storage.store import LedgerStore

EXPORT_VERSION = 1
OF_CERTIFICATES = ("certificates", "certificate-premium", "device", "measured", "power")
OF_ALLOWANCES = {leaf.name for leaf in (*ALLOWANCE_LEAVES, *BOOK_LEAVES)}
"""Namespaces of allowances and of orders for instruments."""
OF_SUPPLY = {leaf.name for leaf in SUPPLY_LEAVES}
"""Namespaces of a seller's contracts and invoice counter."""
_OWN_SECTIONS = {"account", "secret", "ballot", "preference", "bill", "credit", "carbon", "use"}
"""Namespaces that are exported as a single value or with their lines."""
UNITS = {
    "_nano": "10^-9 of the currency, + in the participant's favour",
    "_micro_per_kwh": "10^-6 of the currency per kWh; a price_sum is twice the price",
    "_wh": "watt-hours",
    "_ug": "micrograms of CO2",
    "_s": "seconds since 1970-01-01 UTC",
    "_ms": "milliseconds since 1970-01-01 UTC",
    "bytes": "hexadecimal",
    "commitment": "sha256(salt || canonical value), as the state tree holds it under the key",
}


def export_participant(folder: Path, participant: str) -> dict[str, object]:
    """Return the deterministic document that `gridpact ledger export` writes.

    Raises:
        InputError: the participant is unknown; the message lists the known ones.
        StoreError: stored data cannot be decoded.
    """
    store = LedgerStore.open(folder, writable=False)
    try:
        with store.one_moment():
            entries = _read_entries(store, participant)
            require_participant(entries, participant)
            tip = store.tip()
            if tip is None:
                raise InputError([Problem(str(folder), "has no block yet; nothing to export")])
            own = sorted(key for key in entries if "/" in key and owner_of(key) == participant)
            about = transactions_about(store, entries, participant)
            unlisted = {name for name, leaf in LEAVES.items() if leaf.privacy is Privacy.OWNED}
            unlisted -= _OWN_SECTIONS

            def open_namespaces(*namespaces: str) -> list[dict[str, object]]:
                unlisted.difference_update(namespaces)
                keys = (key for key in own if key.partition("/")[0] in namespaces)
                return [_open_entry(key, entries[key]) for key in keys]

            return {
                "format": "gridpact-export",
                "version": EXPORT_VERSION,
                "participant": participant,
                "chain": store.genesis.chain,
                "genesis": genesis_hash(store.genesis).hex(),
                "height": tip[0],
                "record": record_hash(store.record(tip[0])).hex(),
                "currency": store.genesis.currency,
                "units": UNITS,
                "party": _party(entries, participant),
                "meters": _meters(entries, participant),
                "closure": _public_value(entries, closure_key(participant)),
                "account": _personal_value(entries, f"account/{participant}"),
                "secret": _personal_value(entries, f"secret/{participant}"),
                "ballot": _personal_value(entries, ballot_key(participant)),
                "preference": _personal_value(entries, preference_key(participant)),
                "standing_instructions": open_namespaces(INSTRUCTIONS_LEAF.name),
                "bills": list(_with_lines(store, entries, own, "bill")),
                "credit_notes": list(_with_lines(store, entries, own, "credit")),
                "carbon_statements": list(_with_lines(store, entries, own, "carbon")),
                "carbon_stores": open_namespaces("carbon-store"),
                "uses": list(_with_lines(store, entries, own, "use")),
                "certificates": open_namespaces(*OF_CERTIFICATES),
                "open_positions": open_namespaces(
                    *(name for name, leaf in LEAVES.items() if leaf.of_a_slot)
                ),
                "scores": open_namespaces("score", "composite", "defaults"),
                "waiting": open_namespaces("claim"),
                "allowances": open_namespaces(*OF_ALLOWANCES),
                **({"backing": backing} if (backing := open_namespaces("backing")) else {}),
                **({"supply": supply} if (supply := open_namespaces(*OF_SUPPLY)) else {}),
                **({"unit_limits": units} if (units := open_namespaces("unit-limits")) else {}),
                **(
                    {"grid": grid} if (grid := open_namespaces("grid-limits", "connection")) else {}
                ),
                **({"rating": rating} if (rating := open_namespaces("rating")) else {}),
                **({"checks": checks} if (checks := open_namespaces(CHECK, NEW_POINTS)) else {}),
                # This comes after the named sections, and takes the namespaces that they left.
                **({"other": other} if (other := open_namespaces(*unlisted)) else {}),
                "annual_totals": {
                    year: {f"{kind.name.lower()}_nano": amount for kind, amount in totals.items()}
                    for year, totals in store.annual_totals(participant).items()
                },
                "transactions": [_transaction(transaction) for transaction in about],
            }
    except (CodecError, SnapshotError) as error:
        raise StoreError(f"{folder}: {error}; run `gridpact ledger audit {folder}`") from error
    finally:
        store.close()


def _read_entries(store: LedgerStore, participant: str) -> dict[str, Entry]:
    """Read a participant's live and archived entries, and the public ones about all parties."""
    entries = {row[0]: entry_of(LEAVES, *row) for row in stream_owned(store, participant)}
    for namespace in ("party", "metering", "closure"):
        entries.update(store.read_entries(only=namespace))
    return entries


def to_json_value(value: object) -> object:
    """Convert a value for JSON: fields and enumerations by name, bytes in hexadecimal."""
    if isinstance(value, Wire):
        return {name: to_json_value(getattr(value, name)) for name in type(value).__struct_fields__}
    if isinstance(value, list | tuple):
        return [to_json_value(item) for item in value]
    if isinstance(value, IntEnum):
        return value.name.lower()
    return value.hex() if isinstance(value, bytes) else value


def _party(entries: Mapping[str, Entry], party: str) -> object:
    entry = entries.get(party_key(party))
    if entry is None or not isinstance(entry.value, Party):
        return None
    # That bit only names the first witness in a genesis file, and permits nothing.
    roles = [role.name.lower() for role in Role(entry.value.roles) & ~Role.WITNESS if role.name]
    return {
        "id": party,
        "public_key": entry.value.public_key.hex(),
        "roles": roles,
        "nonce": entry.value.nonce,
        "since_phase": entry.value.since_phase,
    }


def _meters(entries: Mapping[str, Entry], participant: str) -> list[object]:
    entry = entries.get(metering_key(participant))
    metering = entry.value if entry is not None else None
    if not isinstance(metering, Metering):
        return []
    return [
        {
            "party": _party(entries, meter.meter),
            "reporter": meter.reporter,
            "since_phase": meter.since_phase,
        }
        for meter in metering.meters
    ]


def _public_value(entries: Mapping[str, Entry], key: str) -> object:
    """Return a public value; None when there is none."""
    entry = entries.get(key)
    return None if entry is None else to_json_value(entry.value)


def _personal_value(entries: Mapping[str, Entry], key: str) -> object:
    """Return a personal value; None when there is none."""
    entry = entries.get(key)
    return None if entry is None else _open_entry(key, entry)


def _open_entry(key: str, entry: Entry) -> dict[str, object]:
    """Return a personal value with the salt and encoding that open its commitment."""
    return {
        "key": key,
        "salt": entry.salt.hex(),
        "commitment": entry.content().hex(),
        "canonical": entry.encoded.hex(),
        "value": to_json_value(entry.value),
    }


def _with_lines(
    store: LedgerStore, entries: Mapping[str, Entry], own: list[str], namespace: str
) -> Iterator[dict[str, object]]:
    """Yield a participant's bills, credit notes or statements, each with its line items."""
    line_types: dict[str, type[Wire]] = {"carbon": CarbonLine, "use": UseLine}
    line_type = line_types.get(namespace, BillLine)
    for key in own:
        if key.partition("/")[0] == namespace:
            lines = [_line(document, line_type) for document in store.documents(key)]
            yield {**_open_entry(key, entries[key]), "lines": lines}


def _line(document: Document, line_type: type[Wire]) -> dict[str, object]:
    return {
        "salt": document.salt.hex(),
        "canonical": document.data.hex(),
        "value": to_json_value(decode(line_type, document.data)),
    }


def _transaction(own: OwnTransaction) -> dict[str, object]:
    """Return a transaction with its body and, unless it was erased, its payload."""
    row, envelope = own.row, own.envelope
    payload_type = KINDS[envelope.kind].payload
    payload: object = None
    if payload_type is not None and row.sealed:
        try:
            payload = to_json_value(open_payload(payload_type, row.sealed))
        except CodecError:
            payload = "malformed"
    return {
        "id": row.id.hex(),
        "height": row.height,
        "kind": Kind(envelope.kind).name.lower(),
        "sender": envelope.sender,
        "nonce": envelope.nonce,
        "verdict": Verdict(row.verdict).name,
        "body": to_json_value(own.body),
        "payload": payload,
        "payload_salt": row.sealed[:SALT_BYTES].hex() if row.sealed else None,
        "payload_removed": bool(envelope.payload_hash) and row.sealed is None,
        "envelope": row.envelope.hex(),
        "sealed": row.sealed.hex() if row.sealed else None,
    }
