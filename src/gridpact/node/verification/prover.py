"""Generation of Merkle proofs from a ledger."""

from collections.abc import Callable, Iterator, Mapping, Sequence

from gridpact.core.codec import encode
from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.ledger.kernel import Entry
from gridpact.ledger.kernel.archive import Archive, ArchivePath, archive_key
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.ledger.kernel.proofs import (
    ProofFile,
    ProvedDocument,
    StateClaim,
    TransactionClaim,
    state_proof,
    transaction_proof,
)
from gridpact.ledger.kernel.statemap import MapProof, prove_contents
from gridpact.ledger.kernel.trees import inclusion_proof, leaf_hash, merkle_root
from gridpact.node.engine.local import PACKED_NAMESPACES, ResidentState
from gridpact.node.storage.store import LedgerStore


def prove_state(store: LedgerStore, key: str) -> ProofFile:
    """Prove the value of a key, or its absence; as `prove_states`."""
    return prove_states(store, [key])[0]


def prove_states(
    store: LedgerStore, keys: Sequence[str], resident: ResidentState | None = None
) -> list[ProofFile]:
    """Prove values of keys, or their absence, against the last block that has transactions.

    Later empty blocks change no value, and their own records may not be provable yet.

    Args:
        resident: the state in memory, which saves loading it if it is the stored one.

    Raises:
        InputError: the ledger has no block yet.
        StoreError: the stored state does not match the record's root.
    """
    last = store.last_filled()
    if last is None:
        raise InputError([Problem(str(store.folder), "has no block yet; nothing can be proved")])
    record = store.record(last[0])
    resident = resident or ResidentState()
    entries: Mapping[str, Entry]
    prove: Callable[[bytes], MapProof]
    if (application := resident.application) and application.state_map.root == record.market_root:
        entries = application.state.entries
        root = application.state_map.root
        prove = application.state_map.prove
    else:
        wanted = {*keys, *store.keys_with_prefix(archive_key(""))}
        entries, root, paths = _read_state(store, wanted)
        prove = paths.__getitem__
    if root != record.market_root:
        raise StoreError(
            f"{store.folder}: the stored state is damaged; run `gridpact ledger audit`"
        )
    return [state_proof(record, _build_claim(store, entries, prove, key)) for key in keys]


def _read_state(
    store: LedgerStore, keys: set[str]
) -> tuple[dict[str, Entry], bytes, dict[bytes, MapProof]]:
    """Return the entries of some keys, the state's root, and the proofs of these keys."""
    entries = {}

    def read_contents() -> Iterator[tuple[bytes, bytes]]:
        for key, entry in store.entries(encoded=PACKED_NAMESPACES):
            if key in keys:
                entries[key] = entry
            yield key.encode(), entry.content()

    return entries, *prove_contents(read_contents(), map(str.encode, keys))


def _build_claim(
    store: LedgerStore, entries: Mapping[str, Entry], prove: Callable[[bytes], MapProof], key: str
) -> StateClaim:
    documents = [ProvedDocument(d.salt, d.data) for d in store.documents(key)]
    if (entry := entries.get(key)) is not None:
        path = encode(prove(key.encode()))
        return StateClaim(key, entry.salt, entry.encoded, path, documents)
    if (row := store.find_archived(key)) is None:
        return StateClaim(key, b"", None, encode(prove(key.encode())), documents)
    leaves = [archived.compute_leaf() for archived in store.read_archive(row.period)]
    root = entries.get(archive_key(row.period))
    if not (
        root is not None
        and isinstance(root.value, Archive)
        and root.value.compute_root() == merkle_root(leaves)
        and leaves[row.index : row.index + 1] == [row.compute_leaf()]
    ):
        text = f"the archive of {row.period} is damaged; run `gridpact ledger audit`"
        raise StoreError(f"{store.folder}: {text}")
    path = encode(prove(archive_key(row.period).encode()))
    link = ArchivePath(row.period, root.encoded, row.index, inclusion_proof(leaves, row.index))
    return StateClaim(key, row.salt, row.value, path, documents, link)


def prove_bill(store: LedgerStore, participant: str, day: str) -> ProofFile:
    """Prove a participant's bill of one day with all its lines.

    Args:
        day: YYYY-MM-DD; empty selects the latest bill.

    Raises:
        InputError: there is no such bill; the message lists the available days or participants.
    """
    return _prove_daily(store, "bill", "bill", participant, day)


def prove_carbon(store: LedgerStore, participant: str, day: str) -> ProofFile:
    """Prove a participant's carbon statement of one day with all its lines; as `prove_bill`."""
    return _prove_daily(store, "carbon", "carbon statement", participant, day)


def prove_use(store: LedgerStore, participant: str, day: str) -> ProofFile:
    """Prove a participant's consumption on a day, with its certificates; as `prove_bill`."""
    return _prove_daily(store, "use", "statement of use", participant, day)


def _prove_daily(
    store: LedgerStore, namespace: str, name: str, participant: str, day: str
) -> ProofFile:
    keys = [key.split("/") for key in store.keys_with_prefix(f"{namespace}/")]
    days = sorted(key_day for _, owner, key_day in keys if owner == participant)
    if not days:
        owners = sorted({owner for _, owner, _ in keys})
        shown = ", ".join(owners[:8]) + (", ..." if len(owners) > 8 else "")
        message = f"{participant!r} has no {name}; participants: {shown or 'none'}"
        raise InputError([Problem(f"--{namespace}", message)])
    if day and day not in days:
        message = f"{participant} has no {name} of {day!r}; choose one of {', '.join(days)}"
        raise InputError([Problem("--day", message)])
    return prove_state(store, f"{namespace}/{participant}/{day or days[-1]}")


def prove_transaction(store: LedgerStore, transaction_id: bytes) -> ProofFile:
    """Prove that a transaction is in a block, with its receipt.

    Raises:
        InputError: it is in no block.
    """
    location = store.find_transaction(transaction_id)
    if location is None:
        raise InputError([Problem("--tx", f"{transaction_id.hex()} is not in any block")])
    height, _ = location
    rows = store.transactions(height)
    index = next(i for i, row in enumerate(rows) if row.id == transaction_id)
    receipts = [encode(Receipt(row.id, row.verdict, row.postings_hash)) for row in rows]
    claim = TransactionClaim(
        envelope=rows[index].envelope,
        receipt=receipts[index],
        index=index,
        envelope_path=inclusion_proof([leaf_hash(row.envelope) for row in rows], index),
        receipt_path=inclusion_proof([leaf_hash(receipt) for receipt in receipts], index),
    )
    return transaction_proof(store.record(height), claim)
