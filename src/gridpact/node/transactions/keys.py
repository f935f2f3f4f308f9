"""Keys of simulated members, derived from the scenario's seed and marked as unsafe."""

from nacl.bindings import crypto_sign_seed_keypair

from gridpact.core.codec import tagged_hash


class SimulatedKeys:
    """Keys and secrets of a simulated population, held in memory only.

    UNSAFE by design: anyone who knows the scenario's seed can sign for every member. Real
    participants need real keys, which this class never handles.
    """

    def __init__(self, seed: int) -> None:
        self._root = tagged_hash(b"gridpact/simulated-keys/unsafe", str(seed).encode())
        self._pairs: dict[str, tuple[bytes, bytes]] = {}

    def pair(self, party: str) -> tuple[bytes, bytes]:
        """Return public and signing key of a party."""
        pair = self._pairs.get(party)
        if pair is None:
            seed = tagged_hash(b"gridpact/simulated-key", self._root + party.encode())
            pair = self._pairs[party] = crypto_sign_seed_keypair(seed)
        return pair

    def secret(self, party: str) -> bytes:
        """Return the secret that a member registers with."""
        return tagged_hash(b"gridpact/simulated-secret", self._root + party.encode())

    def salt(self, party: str, nonce: int) -> bytes:
        """Return the payload salt of a party's transaction."""
        return tagged_hash(b"gridpact/simulated-salt", self._root + f"{party}/{nonce}".encode())
