"""Check what a slave chain's validators, or its anchorer, have signed."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from gridpact.consensus.configuration import configuration_of, is_usable
from gridpact.consensus.engines import ENGINES, protocol_of
from gridpact.consensus.state_machine import Finality
from gridpact.core.codec import CodecError, decode
from gridpact.core.model import Party
from gridpact.ledger.anchoring.types import AnchorBlocks, ChainValidator, SlaveChain
from gridpact.ledger.kernel.blocks import Header, header_hash
from gridpact.ledger.kernel.envelope import Envelope, signing_digest
from gridpact.ledger.rules.interfaces import Call
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.transactions import Kind


@dataclass(frozen=True, slots=True)
class _Verifier:
    """Implements the consensus `Verifier` with the keys that a chain was registered with."""

    keys: dict[str, bytes]
    signed: Callable[[bytes, bytes, bytes], bool]
    """See `Call.signed`."""

    def verify(self, sender: str, data: bytes, signature: bytes) -> bool:
        """See `Verifier.verify`."""
        key = self.keys.get(sender)
        return key is not None and len(signature) == 64 and self.signed(key, data, signature)


def can_prove(engine: str, validators: list[ChainValidator]) -> bool:
    """Tell whether decisions of these validators can be checked, or there are none to check."""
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


def named_by(held: SlaveChain, signed: bytes) -> tuple[int, bytes] | None:
    """Return height and record that a statement names, without checking its signatures.

    Args:
        held: the chain.
        signed: header of a block, which names the record before it; of a chain without validators
            the envelope of an anchor.
    """
    try:
        if held.validators:
            header = decode(Header, signed)
            return header.height - 1, header.parent
        body = decode(AnchorBlocks, decode(Envelope, signed).public)
    except CodecError:
        return None
    return body.height, body.record


def are_decided(call: Call, chain: bytes, held: SlaveChain, header: bytes, proof: bytes) -> bool:
    """Tell whether a chain's validators have decided on the block with this header."""
    keys = {validator.name: validator.public_key for validator in held.validators}
    members, verifier = configuration_of(0, _weights(held.validators)), _Verifier(keys, call.signed)
    subject = header_hash(decode(Header, header))
    return protocol_of(held.engine).proves(proof, subject, chain, members, verifier)


def is_anchorers(call: Call, chain: bytes, held: SlaveChain, raw: bytes) -> bool:
    """Tell whether a chain's anchorer has signed this envelope, which need not be in a block."""
    envelope = decode(Envelope, raw)
    key = call.draft.require(party_key(held.party), Party).public_key
    return (
        (envelope.kind, envelope.sender) == (Kind.ANCHOR, held.party)
        and decode(AnchorBlocks, envelope.public).chain == chain
        and call.signed(key, signing_digest(call.chain, raw), envelope.signature)
    )


def _weights(validators: list[ChainValidator]) -> dict[str, int]:
    return {validator.name: validator.weight for validator in validators}
