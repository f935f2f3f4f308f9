"""Construction of transactions: nonce tracking, payload sealing and signing."""

from collections import defaultdict

from nacl.bindings import crypto_sign, crypto_sign_BYTES

from gridpact.core.codec import Wire
from gridpact.ledger.kernel.envelope import sealed_payload, signing_digest, unsigned_envelope
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.transactions.keys import SimulatedKeys


class Wallet:
    """Signs for the parties of a simulated population on one chain."""

    def __init__(self, keys: SimulatedKeys, genesis_hash: bytes) -> None:
        self.keys = keys
        self.genesis_hash = genesis_hash
        self._nonces: dict[str, int] = defaultdict(int)

    def next_nonce(self, sender: str) -> int:
        """Return the nonce of the sender's next transaction."""
        return self._nonces[sender] + 1

    def resume(self, sender: str, nonce: int) -> None:
        """Continue after `nonce`, the sender's last nonce on the ledger."""
        self._nonces[sender] = nonce

    def write(
        self,
        sender: str,
        kind: Kind,
        body: Wire,
        payload: Wire | None,
        *,
        expiry_s: int,
        salt: bytes = b"",
    ) -> tuple[bytes, bytes]:
        """Build the sender's next transaction; return its envelope and its sealed payload.

        Args:
            payload: the private part, or None for a kind without one.
            expiry_s: the slot start from which the transaction can no longer be executed.
            salt: the payload's 32-byte salt if an earlier commitment fixed it; by default it is
                derived from the nonce.
        """
        self._nonces[sender] += 1
        nonce = self._nonces[sender]
        sealed = b""
        if payload is not None:
            sealed = sealed_payload(salt or self.salt(sender, nonce), payload)
        unsigned = unsigned_envelope(
            sender=sender, nonce=nonce, kind=int(kind), expiry_s=expiry_s, body=body, sealed=sealed
        )
        return self.signed(sender, unsigned), sealed

    def signed(self, sender: str, unsigned: bytes) -> bytes:
        """Sign an envelope that has zeros in place of its signature."""
        digest = signing_digest(self.genesis_hash, unsigned)
        return unsigned[:-crypto_sign_BYTES] + self.sign(sender, digest)

    def sign(self, sender: str, digest: bytes) -> bytes:
        """Return the sender's signature of a digest."""
        return crypto_sign(digest, self.keys.pair(sender)[1])[:crypto_sign_BYTES]

    def salt(self, sender: str, nonce: int) -> bytes:
        """Return the payload salt of the sender's transaction with this nonce."""
        return self.keys.salt(sender, nonce)
