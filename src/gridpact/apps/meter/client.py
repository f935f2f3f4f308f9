"""HTTP client for a community server: market details, public ledger values, transactions."""

from __future__ import annotations

from base64 import b64encode
from typing import TYPE_CHECKING, Annotated, Any, Self, TypeVar

import msgspec
from msgspec import Meta

from gridpact.core.codec import CodecError, Name, WireType, decode
from gridpact.core.errors import GridpactError
from gridpact.core.model import Verdict

if TYPE_CHECKING:
    from collections.abc import Sequence
    from types import TracebackType

Answer = TypeVar("Answer")
MOST = 500
"""Maximum number of transactions per request."""
TIMEOUT_S = 30.0


class ServerError(GridpactError):
    """The server is unreachable or its response is invalid; the request is retried later."""

    def __init__(self, message: str, wait_s: float = 0) -> None:
        super().__init__(message)
        self.wait_s = wait_s
        """Delay before the next attempt, as requested by the server's Retry-After header."""


class Market(msgspec.Struct, frozen=True):
    """The market description returned by the server."""

    name: str
    market: Name
    genesis: Annotated[str, Meta(pattern=r"^[0-9a-f]{64}\Z")]
    currency: str
    slot_length_s: Annotated[int, Meta(ge=1, le=86_400)]
    now_s: float
    speed: float = 1.0
    """Market seconds per real second; above 1 in demonstrations."""


class _Values(msgspec.Struct, frozen=True):
    values: list[bytes | None]


class _Outcome(msgspec.Struct, frozen=True):
    verdict: str


class _Outcomes(msgspec.Struct, frozen=True):
    outcomes: list[_Outcome]


class Server:
    """Client for one server, using a persistent connection."""

    def __init__(self, address: str) -> None:
        import httpx

        self.address = address
        self._client = httpx.AsyncClient(base_url=address, timeout=TIMEOUT_S)

    async def __aenter__(self) -> Self:
        """Return the client; the connection is opened by the first request."""
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        at: TracebackType | None,
    ) -> None:
        """Close the connection."""
        await self._client.aclose()

    async def market(self) -> Market:
        """Fetch the market's name, genesis hash, slot length and current time."""
        return await self._ask("GET", "/api/market", None, Market)

    async def values(self, kind: type[WireType], keys: Sequence[str]) -> list[WireType | None]:
        """Fetch public values of one type in key order, with None for missing keys."""
        found = await self._ask("POST", "/api/ledger/values", {"keys": list(keys)}, _Values)
        if len(found.values) != len(keys):
            raise ServerError(f"{self.address} answered {len(found.values)} of {len(keys)} keys")
        try:
            return [None if one is None else decode(kind, one) for one in found.values]
        except CodecError as error:
            raise ServerError(f"{self.address} sent what is {error}") from error

    async def submit(self, signed: Sequence[tuple[bytes, bytes]]) -> list[Verdict]:
        """Submit transactions with their payloads and wait for the verdict on each."""
        body = {
            "transactions": [
                {"envelope": b64encode(envelope).decode(), "payload": b64encode(payload).decode()}
                for envelope, payload in signed
            ]
        }
        found = await self._ask("POST", "/api/ledger/transactions", body, _Outcomes)
        try:
            verdicts = [Verdict[one.verdict.upper()] for one in found.outcomes]
        except KeyError as error:
            text = f"{self.address} answers {error}, which this version does not know; update it"
            raise ServerError(text) from error
        if len(verdicts) != len(signed):
            raise ServerError(f"{self.address} answered {len(verdicts)} of {len(signed)}")
        return verdicts

    async def _ask(self, method: str, path: str, body: Any, kind: type[Answer]) -> Answer:
        import httpx

        try:
            answer = await self._client.request(method, path, json=body)
        except httpx.HTTPError as error:
            text = f"{self.address} does not answer: {str(error) or type(error).__name__}"
            raise ServerError(text) from error
        if answer.status_code != 200:
            after = answer.headers.get("Retry-After", "")
            wait_s = float(after) if after.isdecimal() else 0.0
            said = " ".join(answer.text.split())[:200]
            raise ServerError(f"{self.address} answers {answer.status_code}: {said}", wait_s)
        try:
            return msgspec.json.decode(answer.content, type=kind)
        except msgspec.MsgspecError as error:
            raise ServerError(f"{self.address} answers otherwise than agreed: {error}") from error
