"""Signing of a party's transactions and requests for a server."""

from collections.abc import Callable
from http import HTTPStatus

import msgspec

from gridpact.apps.client.messages import (
    CHALLENGE_PATH,
    Challenge,
    SignedRequest,
    compute_request_digest,
)
from gridpact.apps.client.server import Market, Server, ServerError
from gridpact.core.codec import Wire
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Party
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.signer.keyfile import SigningKey
from gridpact.node.transactions.signing import Author, TransactionRequest, sign_transaction


class Signer:
    """Signs for one party on one ledger.

    Args:
        find_key: returns the key with a public key, or None; called once the key was replaced.
    """

    def __init__(
        self,
        party: str,
        key: SigningKey,
        market: Market,
        find_key: Callable[[bytes], SigningKey | None] = lambda _: None,
    ) -> None:
        self.party, self.key, self.market, self._find_key = party, key, market, find_key

    def sign(self, nonce: int, kind: Kind, body: Wire, payload: Wire | None) -> tuple[bytes, bytes]:
        """Build and sign a transaction; return its envelope and its sealed payload."""
        transaction = TransactionRequest(Author(self.party, self.key.sign), kind, body, payload)
        return sign_transaction(bytes.fromhex(self.market.genesis), transaction, nonce)

    async def last_nonce(self, server: Server) -> int:
        """Fetch the last nonce that the party has used, and change to its new key if it has one.

        Raises:
            InputError: the party is unknown to the market or registered with a different key.
        """
        (party,) = await server.values(Party, [party_key(self.party)])
        if party is not None and party.public_key != self.key.public:
            self.key = self._find_key(party.public_key) or self.key
        if party is None or party.public_key != self.key.public:
            reason = "does not know" if party is None else "has registered a different key for"
            text = f"{server.address} {reason} {self.party}. Get a new key file from your community"
            raise InputError([Problem("key", text)])
        return party.nonce

    async def fetch[Response](self, server: Server, path: str, kind: type[Response]) -> Response:
        """Fetch the party's own data with a signed request.

        Raises:
            InputError: as `last_nonce`.
        """
        key = self.key
        try:
            return await self.send_signed(server, path, kind)
        except ServerError as error:
            if error.status not in {HTTPStatus.FORBIDDEN, HTTPStatus.BAD_REQUEST}:
                raise
            await self.last_nonce(server)  # reports a wrong key more clearly than the server
            if self.key is key:
                raise
        return await self.send_signed(server, path, kind)

    async def send_signed[Response](
        self, server: Server, path: str, kind: type[Response]
    ) -> Response:
        """Send a request that signs a fresh challenge."""
        challenge = (await server.request("POST", CHALLENGE_PATH, None, Challenge)).challenge
        digest = compute_request_digest(self.market.genesis, path, self.party, challenge)
        request = SignedRequest(self.party, challenge, self.key.sign(digest).hex())
        return await server.request("POST", path, msgspec.to_builtins(request), kind)
