"""HTTP client for a community server: market details, public ledger values, transactions."""

from base64 import b64encode
from itertools import batched
from typing import TYPE_CHECKING, Annotated, Any, Self

import msgspec
from msgspec import Meta

from gridpact.apps.client.addresses import format_address
from gridpact.apps.client.cancellation import preserve_cancellation
from gridpact.core.codec import CodecError, Name, Wire, decode
from gridpact.core.errors import GridpactError
from gridpact.core.model import Verdict
from gridpact.core.tls import create_tls_context, explain_certificate_error

if TYPE_CHECKING:
    from collections.abc import Sequence
    from types import TracebackType

MAX_BATCH = 500
"""Maximum number of keys or transactions that the server accepts in one request."""
TIMEOUT_S = 30.0
KEEP_ALIVE_S = 2.0
"""Longest idle time of a reused connection. A request fails if the server, which waits for five
seconds, closes the connection at that moment."""


class ServerError(GridpactError):
    """The server is unreachable or its response is invalid; the request is retried later."""

    def __init__(self, message: str, wait_s: float = 0, status: int = 0) -> None:
        super().__init__(message)
        self.wait_s = wait_s
        """Delay before the next attempt, as requested by the server's Retry-After header."""
        self.status = status
        """HTTP status of the response; 0 without one."""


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
    mechanism: str = ""
    start_s: int | None = None
    """Start of the first trading day; None unless it is a real market."""


class _Values(msgspec.Struct, frozen=True):
    values: list[bytes | None]


class _TransactionResult(msgspec.Struct, frozen=True):
    verdict: str


class _TransactionResults(msgspec.Struct, frozen=True):
    outcomes: list[_TransactionResult]


class Server:
    """Client for one server, using a persistent connection."""

    def __init__(self, address: str) -> None:
        import httpx

        self.address = format_address(address)
        """The address for messages, without any login."""
        self._client = httpx.AsyncClient(
            base_url=address,
            timeout=TIMEOUT_S,
            verify=create_tls_context(),
            limits=httpx.Limits(keepalive_expiry=KEEP_ALIVE_S),
        )

    async def __aenter__(self) -> Self:
        """Return the client; the connection is opened by the first request."""
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        """Close the connection."""
        await self._client.aclose()

    async def market(self) -> Market:
        """Fetch the market's name, genesis hash, slot length and current time."""
        return await self.request("GET", "/api/market", None, Market)

    async def values[WireType: Wire](
        self, kind: type[WireType], keys: Sequence[str]
    ) -> list[WireType | None]:
        """Fetch public values of one type in key order, with None for missing keys."""
        try:
            return [
                None if value is None else decode(kind, value)
                for value in await self.encoded_values(keys)
            ]
        except CodecError as error:
            raise ServerError(f"{self.address} returned an invalid value: {error}") from error

    async def encoded_values(self, keys: Sequence[str]) -> list[bytes | None]:
        """Fetch the canonical bytes of public values of any types."""
        encoded: list[bytes | None] = []
        for batch in batched(keys, MAX_BATCH):
            body = {"keys": batch}
            encoded += (await self.request("POST", "/api/ledger/values", body, _Values)).values
        if len(encoded) != len(keys):
            raise ServerError(f"{self.address} returned {len(encoded)} values for {len(keys)} keys")
        return encoded

    async def submit(self, signed: Sequence[tuple[bytes, bytes]]) -> list[Verdict]:
        """Submit transactions with their payloads and wait for the verdict on each."""
        transactions = [
            {"envelope": b64encode(envelope).decode(), "payload": b64encode(payload).decode()}
            for envelope, payload in signed
        ]
        outcomes: list[_TransactionResult] = []
        for batch in batched(transactions, MAX_BATCH):
            body = {"transactions": batch}
            response = await self.request(
                "POST", "/api/ledger/transactions", body, _TransactionResults
            )
            outcomes += response.outcomes
        try:
            verdicts = [Verdict[outcome.verdict.upper()] for outcome in outcomes]
        except KeyError as error:
            text = f"{self.address} returned the unknown verdict {error}. Update gridpact"
            raise ServerError(text) from error
        if len(verdicts) != len(signed):
            text = (
                f"{self.address} returned {len(verdicts)} verdicts for {len(signed)} transactions"
            )
            raise ServerError(text)
        return verdicts

    async def request[Response](
        self, method: str, path: str, body: Any, kind: type[Response]
    ) -> Response:
        """Send a JSON body and decode the response; raise ServerError if there is no valid one."""
        import httpx

        try:
            with preserve_cancellation():
                response = await self._client.request(method, path, json=body)
        except httpx.HTTPError as error:
            if advice := explain_certificate_error(error):
                raise ServerError(f"{self.address}: {advice}") from error
            text = f"{self.address} does not respond: {str(error) or type(error).__name__}"
            raise ServerError(text) from error
        if response.status_code != 200:
            retry_after = response.headers.get("Retry-After", "")
            wait_s = float(retry_after) if retry_after.isdecimal() else 0.0
            detail = _describe_failure(response.text)
            raise ServerError(
                f"{self.address} returned status {response.status_code}: {detail}",
                wait_s,
                response.status_code,
            )
        try:
            return msgspec.json.decode(response.content, type=kind)
        except msgspec.MsgspecError as error:
            raise ServerError(f"{self.address} returned an invalid response: {error}") from error


def _describe_failure(body: str) -> str:
    """Return the messages of an error response on one line, or the start of any other body."""
    try:
        problems = msgspec.json.decode(body)["problems"]
        text = "; ".join(f"{problem['where']}: {problem['message']}" for problem in problems)
    except msgspec.DecodeError, RecursionError, LookupError, TypeError:
        text = body[:200]  # such as a proxy's error page
    # Control characters would reach the terminal and the log.
    return "".join(filter(str.isprintable, " ".join(text.split())))[:500]
