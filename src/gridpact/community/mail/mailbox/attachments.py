"""The sender, the date and the attached files of an e-mail."""

import re
import unicodedata
from base64 import b64decode
from contextlib import suppress
from datetime import UTC, datetime
from email import errors, message_from_bytes, policy
from email.utils import getaddresses, parsedate_to_datetime
from typing import TYPE_CHECKING, NamedTuple, cast

from gridpact.community.mail.mailbox.state import ATTACHMENTS_MAX, SkipReason
from gridpact.community.readings.inbox import UNFINISHED

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from email.message import Message

NAME_MAX_BYTES = 180
"""File systems allow 255 bytes, and a digest may be appended twice."""
_DEPTH_MAX = 30
"""Limit of nested parts, since each signed or encoded layer is parsed anew."""
_SMIME = re.compile(r"application/(x-)?pkcs7-mime")
_MIME_ENTITY = re.compile(rb"(?:(?:[\w-]+:|[ \t]).*\n)*?Content-[\w-]+:", re.IGNORECASE)
_EDIFACT = re.compile(rb"\s*(?:UNA.{6}\s*)?UNB\WUNO", re.DOTALL)
"""Some gateways send the message as the e-mail's text."""
_OTHER_TYPES = re.compile(r"(image|audio|video)/|.*(/pdf|vcard|/calendar)$")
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


class MailContents(NamedTuple):
    """The attachments of an e-mail."""

    files: list[Attachment]
    """The files that may have data."""
    ignored: list[str]
    """The types of the others, which are pictures, letters or empty."""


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


def read_contents(data: bytes) -> MailContents:
    """Take the files out of an e-mail, also out of a signed or forwarded one.

    Raises:
        UnreadableMailError: the e-mail is encrypted or damaged, or has too many parts.
    """
    contents = MailContents([], [])
    try:
        message = _parse(data)
        message_id = str(message.get("Message-ID", ""))
        for kind, name, content in _list_files(message):
            if content and not _is_other(kind, name):
                contents.files.append(Attachment(clean_name(name), content, message_id))
            else:
                contents.ignored.append(name_file_type(name, kind))
    except UnreadableMailError:
        raise
    except Exception as error:  # The parser raises many kinds of error for malformed fields.
        raise UnreadableMailError("damaged") from error
    if not data:
        raise UnreadableMailError("damaged")
    if len(contents.files) > ATTACHMENTS_MAX:
        raise UnreadableMailError("too_large")
    return contents


def name_file_type(name: str, kind: str = "") -> str:
    """Return a file's ending, or else its media type. A whole name could be that of a member."""
    match = re.search(r"\.[a-z0-9]{1,5}$", name.lower())
    return match[0] if match else re.sub(r"[^\w/+.-]", "", kind)[:40] or "?"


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


def _parse(data: bytes) -> Message:
    return message_from_bytes(data, policy=policy.default)


def _list_files(message: Message, depth: int = 0) -> Iterator[tuple[str, str, bytes]]:
    """Yield the media type, name and content of every part, except texts and signatures."""
    kind, name = message.get_content_type(), message.get_filename() or ""
    content = message.get_payload(decode=True)
    if kind.endswith("-signature") or (isinstance(content, bytes) and _is_body(message, content)):
        return
    # The last value of a file that was cut off could be read as a smaller number.
    is_cut_off = not _is_other(kind, name) and any(
        isinstance(defect, _CUT_OFF) for defect in message.defects
    )
    if is_cut_off or kind == "message/partial" or depth > _DEPTH_MAX:
        raise UnreadableMailError("damaged")
    if kind == "multipart/encrypted":
        raise UnreadableMailError("encrypted")
    if not isinstance(content, bytes):
        for part in _list_subparts(message):
            yield from _list_files(part, depth + 1)
    elif _SMIME.match(kind) or name.lower().endswith(".p7m"):
        yield from _list_signed_files(message, content, depth)
    elif name.lower().endswith(".eml") and _MIME_ENTITY.match(content):
        yield from _list_files(_parse(content), depth + 1)
    else:
        yield kind, name, content


def _list_subparts(message: Message) -> list[Message]:
    parts = cast("list[Message]", message.get_payload())
    encoding = str(message.get("Content-Transfer-Encoding", "")).strip().lower()
    if message.get_content_maintype() == "message" and encoding == "base64":
        # The standard forbids this, so the parser takes the encoded e-mail for a plain text.
        return [_parse(b64decode(str(part.get_payload()))) for part in parts]
    return parts


def _list_signed_files(part: Message, data: bytes, depth: int) -> Iterator[tuple[str, str, bytes]]:
    # The ASN.1 definitions are slow to import, and most commands never need them.
    from gridpact.community.mail.mailbox.signed_data import extract_signed_content

    kind, name = part.get_content_type(), part.get_filename() or ""
    content, form = extract_signed_content(data), str(part.get_param("smime-type", "")).lower()
    if content is None and _SMIME.match(kind) and form != "certs-only":
        raise UnreadableMailError("damaged" if form == "signed-data" else "encrypted")
    if content is None:
        yield kind, name, data
    elif _MIME_ENTITY.match(content):
        yield from _list_files(_parse(content), depth + 1)
    else:  # A single file was signed, as in readings.xml.p7m.
        yield "", re.sub(r"(?i)\.p7m$", "", name), content


def _is_other(kind: str, name: str) -> bool:
    return bool(_OTHER_TYPES.match(kind)) or name.lower().endswith(_OTHER_ENDINGS)


def _is_body(part: Message, content: bytes) -> bool:
    is_attached = part.get_filename() or part.get_content_disposition() == "attachment"
    is_text = part.get_content_type() in {"text/plain", "text/html"}
    return is_text and not is_attached and not _EDIFACT.match(content)
