"""Read-only access to a folder of an IMAP server (RFC 3501), over TLS with a verified name."""

import re
from base64 import b64encode
from contextlib import contextmanager, suppress
from imaplib import IMAP4, IMAP4_SSL
from ssl import SSLError
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.mail.mailbox.state import Failure, FailureCode
from gridpact.core.tls import create_tls_context

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.settings import Mailbox

TIMEOUT_S = 20
"""Less than `LOCK_WAIT_S`, because a command holds the community's lock while it fetches."""
_DETAIL_MAX = 200


class MailboxError(Exception):
    """The mailbox cannot be read at present."""

    def __init__(self, code: FailureCode, detail: object = "") -> None:
        super().__init__(code)
        text = detail.decode(errors="replace") if isinstance(detail, bytes) else str(detail)
        self.failure = Failure(code, "".join(filter(str.isprintable, text))[:_DETAIL_MAX])


class Envelope(NamedTuple):
    """The facts about a message that decide whether it is downloaded."""

    uid: int
    size: int
    header: bytes
    """The header fields From and Date."""


class RemoteFolder:
    """An open folder. Nothing in it is changed, not even the marks of read messages."""

    def __init__(self, connection: IMAP4, uid_validity: int) -> None:
        self._connection = connection
        self.uid_validity = uid_validity
        """A number that the server changes whenever earlier UIDs lose their meaning."""

    def list_uids(self, first: int) -> list[int]:
        """Return the UIDs from `first` on, in the order of arrival."""
        lines = self._request("SEARCH", "UID", f"{first}:*")
        uids = (int(word) for line in lines if isinstance(line, bytes) for word in line.split())
        # A range that ends in * includes the last message even if its UID is below the start.
        return sorted(uid for uid in uids if uid >= first)

    def read_envelopes(self, uids: Sequence[int]) -> list[Envelope]:
        """Return the envelopes of those messages that still exist."""
        items = self._fetch(uids, "RFC822.SIZE BODY.PEEK[HEADER.FIELDS (FROM DATE)]")
        return sorted(
            Envelope(uid, _find_number(b"RFC822.SIZE", text), data) for uid, text, data in items
        )

    def read_message(self, uid: int) -> bytes:
        """Return a whole message; it is empty if the server does not have it any more."""
        return b"".join(data for _, _, data in self._fetch([uid], "BODY.PEEK[]"))

    def _fetch(self, uids: Sequence[int], items: str) -> Iterator[tuple[int, bytes, bytes]]:
        """Yield each message's UID, the text of its response, and the requested section."""
        parts = self._request("FETCH", ",".join(map(str, uids)), f"(UID {items})")
        # imaplib gives the text up to a section with that section, and then the remaining text.
        for part, rest in zip(parts, [*parts[1:], b""], strict=True):
            if isinstance(part, tuple):
                text = part[0] + (rest if isinstance(rest, bytes) else b"")
                yield _find_number(b"UID", text), text, part[1]

    def _request(self, command: str, *arguments: str) -> list[bytes | tuple[bytes, bytes] | None]:
        status, parts = self._connection.uid(command, *arguments)
        if status != "OK":
            raise MailboxError("mailbox_unreachable", parts[-1])
        return parts


@contextmanager
def open_mailbox(mailbox: Mailbox, password: str) -> Iterator[RemoteFolder]:
    """Sign in and open the folder. Any failure of the connection raises MailboxError."""
    try:
        # The default context of imaplib would accept any certificate.
        connection = IMAP4_SSL(
            mailbox.server, mailbox.port, ssl_context=create_tls_context(), timeout=TIMEOUT_S
        )
    except (IMAP4.error, OSError, UnicodeError) as error:
        is_tls = isinstance(error, SSLError)
        raise MailboxError(
            "mailbox_untrusted" if is_tls else "mailbox_unreachable", error
        ) from error
    try:
        _log_in(connection, mailbox.user, password)
        status, answer = connection.select(_quote(encode_folder(mailbox.folder)), readonly=True)
        validity = connection.response("UIDVALIDITY")[1][-1]
        if status != "OK" or not validity:
            raise MailboxError("mailbox_folder_missing", answer[-1])
        yield RemoteFolder(connection, int(validity))
        with suppress(IMAP4.error, OSError):
            connection.logout()
    except (IMAP4.error, OSError) as error:
        raise MailboxError("mailbox_unreachable", error) from error
    finally:
        with suppress(OSError):
            connection.shutdown()


def encode_folder(name: str) -> str:
    """Return a folder's name in the modified UTF-7 of RFC 3501, section 5.1.3."""

    def encode(match: re.Match[str]) -> str:
        return f"&{b64encode(match[0].encode('utf-16-be'), b'+,').decode().rstrip('=')}-"

    return re.sub(r"[^ -~]+", encode, name.replace("&", "&-"))


def _log_in(connection: IMAP4, user: str, password: str) -> None:
    text, has_plain = user + password, "AUTH=PLAIN" in connection.capabilities
    # RFC 3501 forbids sending the password to such a server.
    if "LOGINDISABLED" in connection.capabilities and not has_plain:
        raise MailboxError("mailbox_login_failed", "LOGINDISABLED")
    try:
        if text.isascii() and text.isprintable() and not has_plain:
            connection.login(_quote(user), password)
        else:  # Only this mechanism (RFC 4616) carries any character.
            response = f"\0{user}\0{password}".encode(errors="surrogateescape")
            connection.authenticate("PLAIN", lambda _: response)
    except IMAP4.abort:
        raise
    except IMAP4.error as error:
        raise MailboxError("mailbox_login_failed", error.args[0]) from error


def _quote(text: str) -> str:
    return '"' + re.sub(r'(["\\])', r"\\\1", text) + '"'


def _find_number(name: bytes, text: bytes) -> int:
    if match := re.search(rb"[( ]" + re.escape(name) + rb" (\d{1,18})", text, re.IGNORECASE):
        return int(match[1])
    raise MailboxError("mailbox_unreachable", text)
