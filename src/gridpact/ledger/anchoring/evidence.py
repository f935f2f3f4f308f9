"""Verification of signatures by a child chain's validators or by its anchoring party."""

from collections.abc import Callable
from dataclasses import dataclass

from gridpact.consensus.configuration import configuration_of, is_usable
from gridpact.consensus.engines import ENGINES, protocol_of
from gridpact.consensus.pbft.certificates import certifies_keys, rotates_keys
from gridpact.consensus.state_machine import Finality
from gridpact.core.codec import CodecError, decode
from gridpact.core.model import Party
from gridpact.ledger.anchoring.types import AnchorBlocks, ChainValidator, SlaveChain
from gridpact.ledger.kernel.blocks import Header, header_hash
from gridpact.ledger.kernel.envelope import Envelope, signing_digest
from gridpact.ledger.rules.interfaces import Call, rules_version
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.seat_keys import ROTATION_SINCE
from gridpact.ledger.rules.transactions import Kind

CERTIFIED_KEYS_SINCE = 6
"""First version of the rules that accepts proofs from validators that joined a child chain."""


@dataclass(frozen=True, slots=True)
class _Verifier:
    """Implements the consensus `Verifier` with the keys that a chain was registered with."""

    keys: dict[str, bytes]
    signed: Callable[[bytes, bytes, bytes], bool]
    """Signature verifier, called with a public key, the signed data and the signature."""

    def verify(self, sender: str, data: bytes, signature: bytes) -> bool:
        """Return whether `sender` is a registered validator that signed `data`."""
        key = self.keys.get(sender)
        return key is not None and self.verify_key(key, data, signature)

    def verify_key(self, key: bytes, data: bytes, signature: bytes) -> bool:
        """Verify a signature with the key of a validator that joined after the registration."""
        return (len(key), len(signature)) == (32, 64) and self.signed(key, data, signature)


def can_prove(engine: str, validators: list[ChainValidator]) -> bool:
    """Return whether commit proofs of these validators are verifiable, or none are required."""
    if not validators:
        return engine in ENGINES
    if engine not in ENGINES or not ENGINES[engine].protocol:
        return False
    names = [validator.name for validator in validators]
    return (
        protocol_of(engine).finality is not Finality.CRASH
        and names == sorted(set(names))
        and is_usable(configuration_of(0, _weights(validators)))
    )


def attested_block(child: SlaveChain, signed: bytes) -> tuple[int, bytes] | None:
    """Return the height and block hash that signed evidence attests, without verifying it.

    Args:
        child: the registered child chain.
        signed: a block header, which attests the previous block's hash, or an anchor envelope if
            the chain has no registered validators.
    """
    try:
        if child.validators:
            header = decode(Header, signed)
            return header.height - 1, header.parent
        body = decode(AnchorBlocks, decode(Envelope, signed).public)
    except CodecError:
        return None
    return body.height, body.record


def verify_commit(call: Call, chain: bytes, child: SlaveChain, header: bytes, proof: bytes) -> bool:
    """Return whether the child chain's validators committed the block with this header."""
    version = rules_version(call.rules, call.draft)
    if version < CERTIFIED_KEYS_SINCE and certifies_keys(proof):
        return False
    if version < ROTATION_SINCE and rotates_keys(proof):
        return False
    keys = {validator.name: validator.public_key for validator in child.validators}
    members, verifier = (
        configuration_of(0, _weights(child.validators)),
        _Verifier(keys, call.signed),
    )
    subject = header_hash(decode(Header, header))
    return protocol_of(child.engine).proves(proof, subject, chain, members, verifier)


def verify_anchor_envelope(call: Call, chain: bytes, child: SlaveChain, raw: bytes) -> bool:
    """Return whether the anchoring party signed this anchor envelope, committed or not."""
    envelope = decode(Envelope, raw)
    key = call.draft.require(party_key(child.party), Party).public_key
    return (
        (envelope.kind, envelope.sender) == (Kind.ANCHOR, child.party)
        and decode(AnchorBlocks, envelope.public).chain == chain
        and call.signed(key, signing_digest(call.chain, raw), envelope.signature)
    )


def _weights(validators: list[ChainValidator]) -> dict[str, int]:
    return {validator.name: validator.weight for validator in validators}
