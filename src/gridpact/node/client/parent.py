"""HTTP client for the web app beside a parent chain's validator.

It uses `http.client`, because a community's installation may have no HTTP library, and because a
billing command must not wait longer than a fixed time, whatever the server does.
"""

import http.client
import socket
import time
from collections.abc import Iterable
from concurrent.futures import Future
from contextlib import closing, suppress
from threading import Thread
from urllib.parse import urlsplit

import msgspec

from gridpact.core.errors import GridpactError
from gridpact.core.model import Verdict
from gridpact.core.tls import create_tls_context, explain_certificate_error
from gridpact.node.verification.anchor_history import AnchorHistory

TIMEOUT_S = 45.0
RESPONSE_BYTES_MAX = 2**25


class ParentError(GridpactError):
    """The parent chain is unreachable, or did not fulfil a request."""


class HistoryResponse(msgspec.Struct, frozen=True):
    """The anchors of the community that owns a ledger."""

    history: AnchorHistory | None
    """Null if the parent chain has not admitted the ledger."""


class _TransactionResult(msgspec.Struct, frozen=True):
    verdict: str


class _TransactionResults(msgspec.Struct, frozen=True):
    outcomes: tuple[_TransactionResult]


class ParentClient:
    """A client whose requests together take at most `timeout_s`. All raise ParentError.

    Args:
        address: a text for which `is_server_address` holds.
    """

    def __init__(self, address: str, timeout_s: float = TIMEOUT_S) -> None:
        self.address = address
        self._deadline = time.monotonic() + timeout_s

    def fetch_history(self, chains: Iterable[bytes]) -> AnchorHistory | None:
        """Return the history of the community that owns the first admitted one of some ledgers."""
        for chain in chains:
            response = self._request(f"/api/anchors/{chain.hex()}", None, HistoryResponse)
            if response.history is not None:
                return response.history
        return None

    def submit(self, envelope: bytes) -> None:
        """Submit a transaction, and wait until it is accepted and durable."""
        body = msgspec.json.encode({"transactions": [{"envelope": envelope}]})
        [outcome] = self._request("/api/ledger/transactions", body, _TransactionResults).outcomes
        verdict = Verdict.__members__.get(outcome.verdict.upper())
        if verdict != Verdict.ACCEPTED:
            reason = "an unknown reason" if verdict is None else verdict.name
            raise ParentError(f"{self.address} rejected the anchors with {reason}")

    def _request[Response](self, path: str, body: bytes | None, kind: type[Response]) -> Response:
        status, data = self._exchange(path, body)
        if status != http.client.OK:
            hints = {
                404: "it does not serve a parent chain",
                503: "its validator is stopped, or too few of the others run",
            }
            hint = hints.get(status, "tell its administrator")
            raise ParentError(f"{self.address} answered with status {status}; {hint}")
        try:
            return msgspec.json.decode(data, type=kind)
        except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
            raise ParentError(f"{self.address} did not answer as a parent chain does") from error

    def _exchange(self, path: str, body: bytes | None) -> tuple[int, bytes]:
        parts, left_s = urlsplit(self.address), max(0.01, self._deadline - time.monotonic())
        connection = (
            http.client.HTTPSConnection(parts.netloc, timeout=left_s, context=create_tls_context())
            if parts.scheme == "https"
            else http.client.HTTPConnection(parts.netloc, timeout=left_s)
        )
        result: Future[tuple[int, bytes]] = Future()

        def exchange() -> None:
            try:
                with closing(connection):
                    headers = {"content-type": "application/json"} if body else {}
                    connection.request("POST" if body else "GET", path, body, headers)
                    with connection.getresponse() as response:
                        result.set_result((response.status, response.read(RESPONSE_BYTES_MAX)))
            except (OSError, ValueError, http.client.HTTPException) as error:
                result.set_exception(error)

        # A socket's timeout bounds neither the lookup of a name nor a response that trickles in.
        Thread(target=exchange, name="parent", daemon=True).start()
        try:
            return result.result(left_s)
        except (OSError, ValueError, http.client.HTTPException) as error:
            if (open_socket := connection.sock) is not None:
                with suppress(OSError):
                    open_socket.shutdown(socket.SHUT_RDWR)
            if advice := explain_certificate_error(error):
                raise ParentError(f"{self.address}: {advice}") from error
            # The text of other errors can quote the server, and would reach terminals and logs.
            reason = getattr(error, "strerror", None) or type(error).__name__
            raise ParentError(f"{self.address} does not answer: {reason}") from error
