"""A target on a WebDAV server (RFC 4918), such as Nextcloud or a network disk.

A large community's month takes thousands of requests, for which `http.client` needs a fraction of
httpx's processor time. It follows no redirect, so the password goes to no other host.
"""

import time
from base64 import b64encode
from collections.abc import Sequence
from contextlib import suppress
from functools import cache
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException, HTTPResponse, HTTPSConnection
from ssl import SSLEOFError
from string import punctuation
from threading import get_ident
from urllib.parse import quote, unquote, urlsplit

from lxml import etree

from gridpact.community.backups.targets import types
from gridpact.community.backups.targets.types import (
    BusyError,
    FullError,
    LoginError,
    Target,
    TargetError,
)
from gridpact.core.text.translation import Message
from gridpact.core.tls import create_tls_context, explain_certificate_error

RESPONSE_BYTES_MAX = 2**26
_LISTING = b'<?xml version="1.0"?><propfind xmlns="DAV:"><prop><resourcetype/></prop></propfind>'
_NO_WEBDAV = Message("This is not the address of a WebDAV folder. Copy it from your provider.")
_SLOW = Message("The server does not answer in time. Try again later.")
_LOGIN = Message(
    "The server rejects the login or does not allow writing. Check the user name and the "
    "password; many providers need an app password. To store a new password, choose the copy "
    "destination again."
)
_FULL = Message("The copy destination is full. Free some space there.")
_MISSING = Message("The server has no such folder. Check the address.")
_REASONS = {404: _MISSING, 405: _NO_WEBDAV, 409: _MISSING, 501: _NO_WEBDAV}
_CLOSED = (ConnectionResetError, ConnectionAbortedError, BrokenPipeError, SSLEOFError)
_get_tls_context = cache(create_tls_context)
"""Loading the trusted certificates takes longer than a small copy, so a process does it once."""


class WebDavStorage:
    """The files under a URL; see `Storage`. Several threads may use it at once."""

    def __init__(self, target: Target, long_pauses_s: Sequence[float] = ()) -> None:
        self._pauses_s = (*types.SHORT_PAUSES_S, *long_pauses_s)
        self._is_rejected = False
        self._url = urlsplit(target.address)
        login = b64encode(f"{target.user}:{target.password}".encode()).decode()
        self._headers = {"user-agent": "gridpact"}
        if target.user:
            self._headers["authorization"] = f"Basic {login}"
        self._connections: dict[int, HTTPConnection] = {}
        """The open connection of each thread."""

    def list_names(self, folder: str) -> list[str] | None:
        """Return the names in a folder, or None if there is no such folder."""
        headers = {"depth": "1", "content-type": "application/xml"}
        path = f"{folder}/".lstrip("/")
        if (body := self._request("PROPFIND", path, _LISTING, headers, tolerated=404)) is None:
            return None
        try:
            root = etree.fromstring(body, etree.XMLParser(resolve_entities=False, no_network=True))
        except etree.XMLSyntaxError as error:
            raise TargetError(_NO_WEBDAV) from error
        if root.tag != "{DAV:}multistatus":
            raise TargetError(_NO_WEBDAV)
        links = (item.text or "" for item in root.iterfind("{DAV:}response/{DAV:}href"))
        paths = sorted((unquote(urlsplit(link).path).rstrip("/") for link in links), key=len)
        return [path.rpartition("/")[2] for path in paths[1:]]  # The shortest is the folder itself.

    def make_folder(self, folder: str) -> None:
        """Create a folder in an existing one, unless it exists."""
        if self.list_names(folder) is None:
            # A repeated request gets 405 if only the answer to the first one has failed.
            body = self._request("MKCOL", f"{folder}/".lstrip("/"), tolerated=405)
            if body is None and self.list_names(folder) is None:
                raise TargetError(_NO_WEBDAV)

    def read(self, path: str) -> bytes | None:
        """Return the content of a file, or None if there is no such file."""
        return self._request("GET", path, tolerated=404)

    def write(self, path: str, data: bytes) -> None:
        """Create a file."""
        self._request("PUT", path, data)

    def sync(self, folder: str) -> None:
        """Do nothing, since a server answers only once it has stored a file."""

    def delete(self, path: str) -> None:
        """Delete a file, if it exists, without leaving it in Nextcloud's trash bin."""
        self._request("DELETE", path, headers={"X-NC-Skip-Trashbin": "true"}, tolerated=404)

    def close(self) -> None:
        """Close the connections."""
        while self._connections:
            self._connections.popitem()[1].close()

    def _request(
        self,
        method: str,
        path: str,
        data: bytes | None = None,
        headers: dict[str, str] | None = None,
        tolerated: int = 0,
    ) -> bytes | None:
        """Return the response's body, or None if its status is the tolerated one."""
        # An address may be typed with spaces and umlauts, or be copied with its escapes.
        path = quote(f"{self._url.path}/{path}", safe=punctuation)
        headers = self._headers | (headers or {})
        for pause_s in self._pauses_s:
            with suppress(BusyError):
                return self._request_once(method, path, data, headers, tolerated)
            time.sleep(pause_s)
        return self._request_once(method, path, data, headers, tolerated)

    def _request_once(
        self, method: str, path: str, data: bytes | None, headers: dict[str, str], tolerated: int
    ) -> bytes | None:
        if self._is_rejected:  # Each queued upload would count as another failed login.
            raise LoginError(_LOGIN)
        try:
            response, body = self._send(method, path, data, headers)
        except TimeoutError as error:
            raise TargetError(_SLOW) from error
        except (OSError, HTTPException, UnicodeError) as error:
            text = explain_certificate_error(error) or Message(
                "The server cannot be reached ({reason}). Check the address and the network.",
                reason=str(error),
            )
            # A server may close an idle connection just when it is used again.
            raise (BusyError if isinstance(error, _CLOSED) else TargetError)(text) from error
        if HTTPStatus.OK <= response.status < HTTPStatus.MULTIPLE_CHOICES:
            return body
        if response.status == tolerated:
            return None
        if response.status == HTTPStatus.UNAUTHORIZED:
            self._is_rejected = True
        raise _build_error(method, response)

    def _send(
        self, method: str, path: str, data: bytes | None, headers: dict[str, str]
    ) -> tuple[HTTPResponse, bytes]:
        body, deadline = bytearray(), time.monotonic() + 4 * types.TIMEOUT_S
        connection = self._connections.pop(get_ident(), None) or self._connect()
        try:
            if connection.sock is None:
                connection.connect()
            connection.sock.settimeout(types.TIMEOUT_S)
            with suppress(*_CLOSED):  # A server may reject an upload before it has read all of it.
                connection.request(method, path, data, headers)
            with connection.getresponse() as response:
                while chunk := response.read1(2**16):
                    body += chunk
                    if time.monotonic() > deadline:  # The socket's timeout only limits each pause.
                        raise TargetError(_SLOW)
                    if len(body) > RESPONSE_BYTES_MAX:
                        raise TargetError(_NO_WEBDAV)
                if response.length:  # Half a part would count as damaged, and be deleted.
                    raise ConnectionResetError("the answer is incomplete")
        except BaseException:
            connection.close()
            raise
        self._connections[get_ident()] = connection
        return response, bytes(body)

    def _connect(self) -> HTTPConnection:
        if self._url.scheme == "http":
            return HTTPConnection(self._url.netloc, timeout=types.TIMEOUT_S)
        context = _get_tls_context()
        return HTTPSConnection(self._url.netloc, timeout=types.TIMEOUT_S, context=context)


def _build_error(method: str, response: HTTPResponse) -> TargetError:
    status, reason = response.status, _explain_status(method, response)
    if status in {401, 403}:
        return LoginError(_LOGIN)
    if status in {413, 507}:
        return FullError(_FULL)
    if status in {408, 423, 429} or (status >= 500 and status not in _REASONS):
        seconds = response.getheader("retry-after", "")[:9]
        return BusyError(reason, int(seconds) if seconds.isdecimal() else 0)
    return TargetError(reason)


def _explain_status(method: str, response: HTTPResponse) -> Message:
    if response.status < HTTPStatus.BAD_REQUEST and (address := response.getheader("location")):
        return Message(
            "The server redirects to {address}. Enter the address under which it answers itself.",
            address=address,
        )
    if response.status == HTTPStatus.INTERNAL_SERVER_ERROR and method == "PUT":
        return Message("The server could not store a file. Check that it has free space.")
    return _REASONS.get(response.status) or Message(
        "The server answers with the error {status}. Try again later.",
        status=str(response.status),
    )
