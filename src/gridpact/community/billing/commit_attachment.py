"""The commit proof in a document's PDF, with which a member needs only the validators' keys."""

import time
from contextlib import closing, suppress
from typing import TYPE_CHECKING

from gridpact.core.errors import InputError
from gridpact.ledger.kernel.blocks import read_record
from gridpact.ledger.kernel.proofs import read_proof
from gridpact.node.storage.store import LedgerStore
from gridpact.node.verification.commit_proofs import decision_bytes, prove_state_commit

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from pathlib import Path

COMMIT = "block-{height}.commit.json"
"""The attachment's name. Released checkers would read a `.proof.json` as a bill."""
_POLLS, _POLL_S = 200, 0.05


def attach_commits(proofs: Iterable[bytes], prove: Callable[[bytes], bytes]) -> dict[str, bytes]:
    """Return the attachments for the blocks of some proofs; `prove` is a cached `prove_commit`."""
    records = (read_proof(proof).record for proof in proofs)
    files = {COMMIT.format(height=read_record(record).height): prove(record) for record in records}
    return {name: data for name, data in files.items() if data}


def prove_commit(ledger: Path, encoded_record: bytes) -> bytes:
    """Return the commit proof of a block, or b"" if this ledger has none.

    It has none on Raft and CometBFT, and for a block from before a move or a snapshot.
    """
    record = read_record(encoded_record)
    with closing(LedgerStore.open(ledger, writable=False)) as store:
        if store.record_bytes(record.height) != encoded_record:
            return b""
        # The validators follow a filled block with an empty one, which may be on its way.
        for _ in range(_POLLS):
            if store.height() > record.height or not store.is_unproved():
                break
            time.sleep(_POLL_S)
        with suppress(InputError):
            return decision_bytes(prove_state_commit(store, record))
    return b""
