"""In-memory child chains: block hashes and the commit certificates that prove them."""

from collections.abc import Sequence
from hashlib import sha256

import msgspec
from nacl.bindings import crypto_sign
from tests.support.ledger_harness import Bench, Signed

from gridpact.consensus.frames import build_signed_bytes
from gridpact.consensus.pbft.messages import Certificate, Commit, Proof
from gridpact.core.codec import encode
from gridpact.core.model import Role
from gridpact.ledger.anchoring.instructions import InstructNodes, NotePackage, NoteShare
from gridpact.ledger.anchoring.transactions import chain_key
from gridpact.ledger.anchoring.types import (
    AnchorBlocks,
    AnchorPayload,
    ChainValidator,
    ForkPayload,
    RegisterChain,
    ReportFork,
    ReturnDeposit,
    SlaveChain,
)
from gridpact.ledger.kernel.blocks import Header, header_hash
from gridpact.ledger.rules.transactions import Kind
from gridpact.node import SimulatedKeys

ANCHORER = "south"
"""The community's substation, which has an account."""
SLAVE_KEYS = SimulatedKeys(11)
DECIDING = ("a", "b", "c", "d")
VALIDATORS = [ChainValidator(name, 1, SLAVE_KEYS.pair(name)[0]) for name in DECIDING]
PLAIN, PROVED = b"\x01" * 32, b"\x02" * 32
"""Genesis hashes of a chain without commit proofs, and of a chain with them."""
CHAIN_BODIES = {
    Kind.REGISTER_CHAIN: (RegisterChain(PLAIN, "village", "pbft", VALIDATORS[:1], 5, 7), None),
    Kind.ANCHOR: (
        AnchorBlocks(PLAIN, 3, b"\x03" * 32, 5, b"\x05" * 32),
        AnchorPayload([b"\x04" * 32, b"\x05" * 32], b"\x06", b"\x07"),
    ),
    Kind.CHAIN_FORK: (ReportFork(PLAIN, 7), ForkPayload(b"\x06", b"\x07")),
    Kind.INSTRUCTION: (InstructNodes(PLAIN, "gridco", 3, ["ann", "bob"], "eve"), None),
    Kind.NODE_PART: (NotePackage(ANCHORER, 1, b"\x08" * 32), None),
    Kind.CHAIN_PACKAGE: (NotePackage(ANCHORER, 1, b"\x09" * 32), None),
    Kind.CHAIN_SHARE: (NoteShare(1, b"\x0a" * 32), None),
    Kind.CHAIN_DEPOSIT: (ReturnDeposit(PLAIN), None),
}
"""One valid body and payload for each transaction kind."""


def record(chain: bytes, height: int, branch: str = "") -> bytes:
    """Return the block hash at a height; height 0 is the genesis."""
    return sha256(chain + f"{height}{branch}".encode()).digest() if height else chain


def decision(
    chain: bytes, height: int, of: bytes, signers: Sequence[str] = DECIDING[:3]
) -> tuple[bytes, bytes]:
    """Return the next block's header and a commit certificate signed by these validators."""
    header = Header(1, height + 1, 0, of, 0, bytes(32))
    digest, subject = bytes(32), header_hash(header)
    body = msgspec.msgpack.encode(Commit(0, height + 1, digest, subject))
    signatures = [
        (
            name,
            crypto_sign(build_signed_bytes(chain, name, "a", body), SLAVE_KEYS.pair(name)[1])[:64],
        )
        for name in signers
    ]
    certificate = Certificate(0, height + 1, digest, subject, "a", signatures)
    return encode(header), msgspec.msgpack.encode(Proof(certificate, []))


class ChainBench(Bench):
    """A parent chain on which one substation registered two child chains, with 100 nano each."""

    def __init__(self) -> None:
        super().__init__()
        self.accept(
            self.register(ANCHORER),
            self.grant(ANCHORER, Role.SUBSTATION),
            self.deposit(ANCHORER, 250),
        )
        self.open()
        self.accept(registration(self, PLAIN), registration(self, PROVED, VALIDATORS))
        self.barrier()

    def barrier(self) -> None:
        """Apply deferred transactions by opening a slot."""
        self.open(first_s=1_699_999_200 + 900 * self.application.phase)

    def chain(self, chain: bytes) -> SlaveChain:
        return self.value(chain_key(chain), SlaveChain)


def registration(
    bench: Bench,
    chain: bytes,
    validators: Sequence[ChainValidator] = (),
    *,
    engine: str = "pbft",
    deposit_nano: int = 100,
    sender: str = ANCHORER,
) -> Signed:
    body = RegisterChain(chain, "village", engine, list(validators), deposit_nano, 0)
    return bench.write(sender, Kind.REGISTER_CHAIN, body)


def anchor(
    bench: Bench,
    chain: bytes,
    after: int,
    height: int,
    *,
    branch: str = "",
    parent: bytes = b"",
    proof: tuple[bytes, bytes] | None = None,
    records: Sequence[bytes] | None = None,
) -> Signed:
    """Sign an anchor for blocks `after` + 1 to `height`; the last block may be on a branch."""
    last = record(chain, height, branch)
    between = [record(chain, place) for place in range(after + 1, height)]
    if proof is None:
        proof = decision(chain, height, last) if chain == PROVED else (b"", b"")
    body = AnchorBlocks(chain, after, parent or record(chain, after), height, last)
    payload = AnchorPayload([*between, last] if records is None else list(records), *proof)
    return bench.write(ANCHORER, Kind.ANCHOR, body, payload)


def fork(
    bench: Bench, chain: bytes, shown: bytes, proof: bytes = b"", sender: str = "auditor"
) -> Signed:
    return bench.write(sender, Kind.CHAIN_FORK, ReportFork(chain, 0), ForkPayload(shown, proof))
