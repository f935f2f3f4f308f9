"""Commit proofs: stored beside the blocks, exported to a file and verified without the ledger.

Validators sign a block's header, which contains its parent's hash. The commit of a block therefore
proves its parent's hash. With the validators' keys, a verifier obtains a trusted block hash
against which all other proofs can be checked.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Literal

import msgspec

from gridpact.consensus.configuration import Configuration
from gridpact.consensus.engines import ENGINES, protocol_of
from gridpact.consensus.state_machine import Finality, Verifier
from gridpact.core.codec import CodecError, decode, encode
from gridpact.core.errors import InputError, Problem
from gridpact.ledger.kernel.blocks import (
    Header,
    Record,
    header_hash,
    header_of,
    read_record,
    record_hash,
)
from gridpact.ledger.kernel.proofs import ProofError
from gridpact.node.storage.store import LedgerStore


class DecisionFile(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The file that `ledger prove --decision` writes, as JSON with bytes in base64."""

    format: Literal["gridpact-decision"]
    version: Literal[1]
    record: bytes
    """Encoded record of the block that is proved."""
    header: bytes
    """Encoded header of the next block, whose commit is the evidence."""
    proof: bytes
    """The consensus protocol's proof of that commit."""


@dataclass(frozen=True, slots=True)
class TrustAnchor:
    """The facts that a verifier must obtain from a trusted source."""

    chain: bytes
    """Genesis hash."""
    engine: str
    members: Configuration
    keys: Verifier


def prove_decision(store: LedgerStore, height: int) -> DecisionFile:
    """Prove a block's record by the commit of the next block.

    Raises:
        InputError: the block or its successor does not exist, or the engine has no commit proofs.
    """
    tip = store.height()
    if not 0 < height < tip:
        text = f"{height} is not in 1..{tip - 1}: a block is proved by the commit of the next one"
        raise InputError([Problem("--decision", text)])
    if store.record_bytes(height) is None:
        text = f"this ledger began with a later snapshot; ask a validator that has block {height}"
        raise InputError([Problem("--decision", text)])
    record, following = store.record(height), store.record(height + 1)
    proof = store.decision_proof(height + 1)
    if proof:
        proof = protocol_of(following.engine).completed(height + 1, store.next_proof)
    if not proof:
        text = f"{_why_unproved(following.engine)}, so there is no proof of block {height}"
        raise InputError([Problem("--decision", text)])
    return DecisionFile("gridpact-decision", 1, encode(record), encode(header_of(following)), proof)


def prove_state_commit(store: LedgerStore, record: Record) -> DecisionFile:
    """Prove that a block's market state was committed; raises like `prove_decision`.

    An idle ledger ends with an empty block, which has no successor. Its own commit proves its
    parent, whose market state it shares.
    """
    return prove_decision(store, record.height if record.transactions else record.height - 1)


def complete_from(engine: str, proofs: Mapping[int, bytes], height: int) -> bytes:
    """Return a block's commit proof with all earlier membership changes, or b"" if incomplete."""

    def find_next(lowest: int) -> bytes:
        return proofs[min(at for at in proofs if at >= lowest)]

    return protocol_of(engine).completed(height, find_next)


def select_valid_proofs(
    offered: Iterable[tuple[Header, bytes]], trusted: TrustAnchor
) -> dict[int, bytes]:
    """Return a peer's proofs by height, up to the first that is invalid. Empty ones are skipped.

    Args:
        offered: ascending headers with their proofs, which may rely on the proofs before them.
    """
    protocol, valid = protocol_of(trusted.engine), dict[int, bytes]()
    for header, proof in offered:
        if not proof:
            continue
        try:
            complete = complete_from(trusted.engine, valid | {header.height: proof}, header.height)
        except msgspec.MsgspecError, UnicodeDecodeError, RecursionError:
            break
        subject = header_hash(header)
        if not protocol.proves(complete, subject, trusted.chain, trusted.members, trusted.keys):
            break
        valid[header.height] = proof
    return valid


def _why_unproved(engine: str) -> str:
    """Explain why a ledger has no commit proof."""
    if not ENGINES[engine].protocol:
        return f"{engine} leaves no proofs in the ledger"
    if protocol_of(engine).finality is Finality.CRASH:
        return f"the validators of {engine} trust each other and sign no commit proofs"
    return "this validator copied blocks from another validator's ledger, without their proofs"


def decision_bytes(file: DecisionFile) -> bytes:
    """Return the file's bytes."""
    return msgspec.json.format(msgspec.json.encode(file), indent=1) + b"\n"


def check_decision(data: bytes, trusted: TrustAnchor) -> Record:
    """Verify an untrusted proof file and return the record that it proves.

    Raises:
        ProofError: the proof is invalid; the message gives the reason.
    """
    try:
        file = msgspec.json.decode(data, type=DecisionFile)
        record, header = read_record(file.record), decode(Header, file.header)
    except (msgspec.MsgspecError, CodecError, UnicodeDecodeError, RecursionError) as error:
        raise ProofError(f"not a commit proof: {error}") from error
    if record.genesis != trusted.chain:
        raise ProofError(f"the block belongs to another chain, {record.genesis.hex()}")
    if (header.height, header.parent) != (record.height + 1, record_hash(record)):
        raise ProofError("the committed block does not have the proved block as its parent")
    if not ENGINES[trusted.engine].protocol:
        raise ProofError(
            f"commit proofs of {trusted.engine} cannot be verified here; use that engine's own "
            "light client"
        )
    protocol = protocol_of(trusted.engine)
    subject = header_hash(header)
    if not protocol.proves(file.proof, subject, trusted.chain, trusted.members, trusted.keys):
        text = f"the signatures do not form a quorum of {trusted.engine}"
        raise ProofError(f"{text}, according to the validators in the given files")
    return record


def check_state_commit(data: bytes, record: Record, trusted: TrustAnchor) -> None:
    """Verify the file of `prove_state_commit`; raise ProofError unless it covers this block."""
    proved = check_decision(data, trusted)
    signed = decode(Header, msgspec.json.decode(data, type=DecisionFile).header)
    is_empty_child = (
        header_of(record) == signed
        and not record.transactions
        and (record.genesis, record.market_root) == (proved.genesis, proved.market_root)
    )
    if record != proved and not is_empty_child:
        raise ProofError(f"the commit proof is not for this version of block {record.height}")
