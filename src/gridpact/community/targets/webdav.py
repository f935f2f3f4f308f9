"""A target on a WebDAV server (RFC 4918), such as Nextcloud or a network disk."""

from __future__ import annotations

import time
from functools import cache
from http import HTTPStatus
from urllib.parse import unquote, urlsplit

import httpx
from lxml import etree

from gridpact.community.targets import types
from gridpact.community.targets.types import Target, TargetError
from gridpact.core.text.translation import Message

RESPONSE_BYTES_MAX = 2**26
_LISTING = b'<?xml version="1.0"?><propfind xmlns="DAV:"><prop><resourcetype/></prop></propfind>'
_NO_WEBDAV = Message("This is not the address of a WebDAV folder. Copy it from your provider.")
_SLOW = Message("The server does not answer in time. Try again later.")
_LOGIN = Message(
    "The server rejects the login or does not allow writing. Check the user name and the password; "
    "many providers need an app password."
)
_FULL = Message("The target is full. Free some space there.")
_MISSING = Message("The server has no such folder. Check the address.")
_REASONS = {401: _LOGIN, 403: _LOGIN, 404: _MISSING, 405: _NO_WEBDAV, 409: _MISSING}
_REASONS |= {413: _FULL, 501: _NO_WEBDAV, 507: _FULL}
_get_tls_context = cache(httpx.create_ssl_context)
"""Loading the trusted certificates takes longer than a small copy, so a process does it once."""


class WebDavStorage:
    """The files under a URL; see `Storage`. Several threads may use it at once."""

    def __init__(self, target: Target) -> None:
        self._target = target
        login = (target.user, target.password) if target.user else None
        # Redirects are not followed, so that the password goes to no other host.
        self._client = httpx.Client(auth=login, timeout=types.TIMEOUT_S, verify=_get_tls_context())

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
            self._request("MKCOL", f"{folder}/".lstrip("/"))

    def read(self, path: str) -> bytes | None:
        """Return the content of a file, or None if there is no such file."""
        return self._request("GET", path, tolerated=404)

    def write(self, path: str, data: bytes) -> None:
        """Create a file."""
        self._request("PUT", path, data)

    def sync(self, folder: str) -> None:
        """Do nothing, since a server answers only once it has stored a file."""

    def delete(self, path: str) -> None:
        """Delete a file, if it exists."""
        self._request("DELETE", path, tolerated=404)

    def close(self) -> None:
        """Close the connections."""
        self._client.close()

    def _request(
        self,
        method: str,
        path: str,
        data: bytes | None = None,
        headers: dict[str, str] | None = None,
        tolerated: int = 0,
    ) -> bytes | None:
        """Return the response's body, or None if its status is the tolerated one."""
        url = f"{self._target.address}/{path}"
        try:
            try:
                response, body = self._send(method, url, data, headers)
            except (httpx.RemoteProtocolError, httpx.ReadError, httpx.WriteError):
                # A server may close an idle connection just when it is used again.
                response, body = self._send(method, url, data, headers)
        except httpx.TimeoutException as error:
            raise TargetError(_SLOW) from error
        except (httpx.HTTPError, httpx.InvalidURL, UnicodeError) as error:
            text = Message(
                "The server cannot be reached ({reason}). Check the address and the network.",
                reason=str(error),
            )
            raise TargetError(text) from error
        if response.is_success:
            return body
        if response.status_code == tolerated:
            return None
        raise TargetError(_explain_status(response))

    def _send(
        self, method: str, url: str, data: bytes | None, headers: dict[str, str] | None
    ) -> tuple[httpx.Response, bytes]:
        body, deadline = bytearray(), time.monotonic() + 4 * types.TIMEOUT_S
        with self._client.stream(method, url, content=data, headers=headers) as response:
            for chunk in response.iter_bytes():
                body += chunk
                if time.monotonic() > deadline:  # The client's timeout only limits each pause.
                    raise TargetError(_SLOW)
                if len(body) > RESPONSE_BYTES_MAX:
                    raise TargetError(_NO_WEBDAV)
        return response, bytes(body)


def _explain_status(response: httpx.Response) -> Message:
    if response.has_redirect_location:
        return Message(
            "The server redirects to {address}. Enter the address under which it answers itself.",
            address=response.headers["location"],
        )
    if (
        response.status_code == HTTPStatus.INTERNAL_SERVER_ERROR
        and response.request.method == "PUT"
    ):
        return Message("The server could not store a file. Check that it has free space.")
    return _REASONS.get(response.status_code) or Message(
        "The server answers with the error {status}. Try again later.",
        status=str(response.status_code),
    )
