"""The sender, the date and the attached files of an e-mail."""

from __future__ import annotations

import re
import unicodedata
from contextlib import suppress
from datetime import UTC, datetime
from email import errors, message_from_bytes, policy
from email.utils import getaddresses, parsedate_to_datetime
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.mailbox.state import ATTACHMENTS_MAX, SkipReason
from gridpact.community.readings.inbox import UNFINISHED

if TYPE_CHECKING:
    from collections.abc import Sequence
    from email.message import Message

NAME_MAX_BYTES = 180
"""File systems allow 255 bytes, and a digest may be appended twice."""
_ENCRYPTED = re.compile(r"multipart/encrypted|application/(x-)?pkcs7-mime")
_OTHER_TYPES = re.compile(r"(image|audio|video)/|.*(-signature|/pdf|vcard|/calendar)$")
_OTHER_ENDINGS = (".pdf", ".png", ".jpg", ".jpeg", ".gif", ".p7s", ".asc", ".vcf", ".htm", ".html")
"""Logos, signatures and letters have no readings, and would only be held in the inbox."""
_CUT_OFF = (
    errors.CloseBoundaryNotFoundDefect,
    errors.StartBoundaryNotFoundDefect,
    errors.NoBoundaryInMultipartDefect,
    errors.InvalidBase64LengthDefect,
    errors.InvalidBase64PaddingDefect,
)
_DEVICES = re.compile(r"(con|prn|aux|nul|com\d|lpt\d)(\.|$)", re.IGNORECASE)


class UnreadableMailError(Exception):
    """An e-mail whose attachments cannot be taken out."""

    def __init__(self, reason: SkipReason) -> None:
        super().__init__(reason)
        self.reason = reason


class Attachment(NamedTuple):
    """An attached file."""

    name: str
    """A name that is safe to use in the inbox."""
    data: bytes
    message_id: str


def find_listed_sender(header: bytes, senders: Sequence[str]) -> str:
    """Return the From address if it is the only one and is listed, and else an empty text."""
    fields = [str(field) for field in message_from_bytes(header).get_all("From", [])]
    try:
        addresses = [address for _, address in getaddresses(fields) if "@" in address]
    except RecursionError:  # deeply nested comments
        return ""
    if len(addresses) != 1 or not (addresses[0].isascii() and addresses[0].isprintable()):
        return ""
    address = addresses[0].lower()
    return address if is_listed(address, senders) else ""


def is_listed(address: str, senders: Sequence[str]) -> bool:
    """Tell whether a list of senders has an address, given in lower case, or its domain."""
    names = {address, "@" + address.rpartition("@")[2]}
    return any(sender.lower() in names for sender in senders)


def read_sending_time(header: bytes, now: datetime) -> datetime:
    """Return the time in the Date field, or `now` if it is missing or impossible."""
    with suppress(ValueError, OverflowError):
        sent = parsedate_to_datetime(str(message_from_bytes(header)["Date"]))
        sent = sent.replace(tzinfo=sent.tzinfo or UTC).astimezone(now.tzinfo)
        if sent.timestamp() > 0:
            return min(sent, now)
    return now


def list_attachments(data: bytes) -> list[Attachment]:
    """Return the files of an e-mail that may have data, also those of a forwarded one.

    Raises:
        UnreadableMailError: the e-mail is encrypted or damaged, or has too many parts.
    """
    try:
        message = message_from_bytes(data, policy=policy.default)
        parts, message_id = list(message.walk()), str(message.get("Message-ID", ""))
        files = [
            Attachment(clean_name(part.get_filename() or ""), content, message_id)
            for part in filter(_is_data, parts)
            if isinstance(content := part.get_payload(decode=True), bytes) and content
        ]
        is_encrypted = any(_ENCRYPTED.match(part.get_content_type()) for part in parts)
    except Exception as error:  # The parser raises many kinds of error for malformed fields.
        raise UnreadableMailError("damaged") from error
    if is_encrypted:
        raise UnreadableMailError("encrypted")
    # The last value of a file that was cut off could be read as a smaller number.
    if not data or any(isinstance(defect, _CUT_OFF) for part in parts for defect in part.defects):
        raise UnreadableMailError("damaged")
    if len(files) > ATTACHMENTS_MAX:
        raise UnreadableMailError("too_large")
    return files


def clean_name(name: str) -> str:
    """Return a file name without a path, which the inbox does not skip and any system allows.

    Other names stay as they are, since formats and meters can be recognised by them.
    """
    name = unicodedata.normalize("NFC", re.split(r"[/\\]", name)[-1])
    name = re.sub(r"[^\w .,()+=@#&-]", "_", name).strip(". ").lstrip("-. ") or "attachment"
    if len(encoded := name.encode()) > NAME_MAX_BYTES:
        name = (encoded[: NAME_MAX_BYTES - 20] + encoded[-20:]).decode(errors="ignore")
    if name.lower().endswith(UNFINISHED):
        name += "_"
    return f"_{name}" if _DEVICES.match(name) else name


def _is_data(part: Message) -> bool:
    kind, name = part.get_content_type(), (part.get_filename() or "").lower()
    is_body = not name and kind in {"text/plain", "text/html"}
    is_other = _OTHER_TYPES.match(kind) or name.endswith(_OTHER_ENDINGS)
    return not (part.is_multipart() or is_body or is_other)
