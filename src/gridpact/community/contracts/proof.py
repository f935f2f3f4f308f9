"""The offline proof of a contract's signatures.

It proves the transactions and not the seller's state entry, which would disclose the seller's other
contracts. Block records link them, so that the hash of the last one's block covers them all.
"""

from itertools import pairwise
from typing import TYPE_CHECKING, Literal, NamedTuple

import msgspec

from gridpact.core.codec import CodecError, decode, encode, sha256
from gridpact.core.model import Verdict
from gridpact.ledger.app.genesis_files import genesis_to_bytes
from gridpact.ledger.app.proof_values import currency_of
from gridpact.ledger.kernel.blocks import read_record, record_hash
from gridpact.ledger.kernel.envelope import Envelope, open_payload
from gridpact.ledger.kernel.proofs import ProofError, ProofFile, check_proof
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.supply.types import EndNotice, PriceNotice, ShareAcceptance, ShareOffer
from gridpact.node.verification.prover import prove_transaction

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.node.storage.store import LedgerStore

ATTACHMENT = "signatures.contract.json"
"""Name of the proof in a contract's PDF."""

Payload = ShareOffer | ShareAcceptance | PriceNotice | EndNotice
_PAYLOADS: dict[int, type[Payload]] = {
    Kind.OFFER_SHARE: ShareOffer,
    Kind.ACCEPT_SHARE: ShareAcceptance,
    Kind.CHANGE_SUPPLY_PRICE: PriceNotice,
    Kind.END_SUPPLY: EndNotice,
}


class StepProof(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The proof of one transaction, with the private payload that its envelope commits to."""

    proof: ProofFile
    sealed: bytes


class ContractProof(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The file in a contract's PDF: JSON with bytes in base64."""

    format: Literal["gridpact-contract"]
    version: Literal[1]
    steps: list[StepProof]
    """The offer, the acceptance and the later changes, in the ledger's order."""
    records: list[bytes]
    """The records of all blocks from the first step to the last."""

    def compute_root(self) -> bytes:
        """Return the hash of the last block, of which the PDF prints the check code."""
        return record_hash(read_record(self.records[-1]))


class Step(NamedTuple):
    """A transaction that the ledger accepted from a party."""

    party: str
    transaction: bytes
    payload: Payload


class VerifiedContract(NamedTuple):
    """The verified content of a contract's proof."""

    root: bytes
    height: int
    currency: str
    acceptance: ShareAcceptance
    steps: list[Step]


def prove_contract(store: LedgerStore, transactions: Sequence[bytes]) -> ContractProof | None:
    """Prove a contract's transactions, or return None if the ledger no longer stores them all."""
    rows = []
    for transaction in transactions:
        location = store.find_transaction(transaction)
        block = store.transactions(location[0]) if location else []
        rows += [row for row in block if row.id == transaction and row.sealed][:1]
    if len(rows) < len(transactions):
        return None
    rows.sort(key=lambda row: row.seq)
    proofs = [prove_transaction(store, row.id) for row in rows]
    proofs[0] = msgspec.structs.replace(
        proofs[0], version=2, genesis=genesis_to_bytes(store.genesis)
    )
    steps = [StepProof(proof, row.sealed or b"") for proof, row in zip(proofs, rows, strict=True)]
    heights = range(rows[0].height, rows[-1].height + 1)
    return ContractProof("gridpact-contract", 1, steps, [encode(store.record(h)) for h in heights])


def verify_contract(data: bytes, digits: str) -> VerifiedContract:
    """Verify a contract's proof.

    Args:
        digits: the block hash or check code in hexadecimal, from a trusted source.

    Raises:
        ProofError: the proof is malformed, or a hash or a step does not match.
    """
    try:
        proof = msgspec.json.decode(data, type=ContractProof)
        records = [read_record(record) for record in proof.records]
        if not records or len(proof.steps) < 2:
            raise ProofError("the proof lacks the offer or its acceptance")
        hashes = {record.height: record_hash(record) for record in records}
        root = hashes[records[-1].height]
        if not root.hex().startswith(digits):
            raise ProofError(f"the proof's block hash {root.hex()} does not begin with {digits}")
        for record, following in pairwise(records):
            if following.parent != record_hash(record):
                raise ProofError(f"block {following.height} does not follow block {record.height}")
        steps = [_verify_step(step, hashes) for step in proof.steps]
    except (msgspec.MsgspecError, CodecError, UnicodeDecodeError, RecursionError) as error:
        raise ProofError(f"not the proof of a contract: {error}") from error
    if not (currency := currency_of(proof.steps[0].proof, records[0])):
        raise ProofError("the proof lacks the genesis file, so its currency is unknown")
    return VerifiedContract(root, records[-1].height, currency, _match_steps(steps), steps)


def _verify_step(step: StepProof, hashes: Mapping[int, bytes]) -> Step:
    height = read_record(step.proof.record).height
    if height not in hashes:
        raise ProofError(f"a transaction is in block {height}, which the proof does not include")
    proved = check_proof(step.proof, hashes[height])
    if proved.transaction is None or proved.receipt is None:
        raise ProofError("a step of the contract has no proof of its transaction")
    envelope, transaction = (
        decode(Envelope, proved.transaction.envelope),
        proved.receipt.transaction,
    )
    # The ledger accepts a step only with its sender's valid signature.
    if proved.receipt.verdict != Verdict.ACCEPTED or envelope.kind not in _PAYLOADS:
        raise ProofError(f"transaction {transaction.hex()} is not an accepted step of a contract")
    if sha256(step.sealed) != envelope.payload_hash:
        raise ProofError(f"the terms differ from those signed in transaction {transaction.hex()}")
    return Step(envelope.sender, transaction, open_payload(_PAYLOADS[envelope.kind], step.sealed))


def _match_steps(steps: Sequence[Step]) -> ShareAcceptance:
    """Check that the proved transactions all concern one contract, and return its acceptance."""
    offer, acceptance, *changes = (step.payload for step in steps)
    if not (
        isinstance(offer, ShareOffer)
        and isinstance(acceptance, ShareAcceptance)
        and (acceptance.seller, acceptance.terms) == (steps[0].party, offer.terms)
    ):
        raise ProofError("the proof does not begin with an offer and its acceptance")
    for change in changes:
        if not (
            isinstance(change, PriceNotice | EndNotice)
            and (change.seller, change.number) == (acceptance.seller, acceptance.number)
        ):
            raise ProofError("the proof includes a change that belongs to another contract")
    return acceptance
