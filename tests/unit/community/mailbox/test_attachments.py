"""The choice of senders and attachments."""

from datetime import UTC, datetime
from email import message_from_bytes, policy
from email.message import EmailMessage

import pytest
from tests.support.mailbox_cases import OPERATOR, build_mail

from gridpact.community.mailbox.attachments import (
    UnreadableMailError,
    find_listed_sender,
    list_attachments,
    read_sending_time,
)


@pytest.mark.parametrize(
    ("field", "expected"),
    [
        ("Netz Süd <DATA@netz.example>", OPERATOR),
        ("any@grid.example", "any@grid.example"),
        ("any@sub.grid.example", ""),
        ("any@othergrid.example", ""),
        (f'"{OPERATOR}" <a@b.example>', ""),
        (f"{OPERATOR}.org", ""),
        (f"{OPERATOR}, a@b.example", ""),
        (f"{OPERATOR}\r\nFrom: a@b.example", ""),
        ("", ""),
    ],
)
def test_only_a_single_listed_address_is_accepted(field, expected):
    header = f"From: {field}\r\n\r\n".encode()
    assert find_listed_sender(header, [OPERATOR, "@grid.example"]) == expected


@pytest.mark.parametrize("field", ["", "Date: soon", "Date: 1 Jan 2999 00:00 +0000"])
def test_a_missing_or_future_date_counts_as_now(field):
    now = datetime(2026, 1, 1, tzinfo=UTC)
    assert read_sending_time(f"{field}\r\n\r\n".encode(), now) == now


def test_the_files_of_a_forwarded_mail_are_found():
    mail = EmailMessage()
    mail.set_content("See below.")
    inner = build_mail(("Zähler 1.xml.gz", b"1"), ("letter.pdf", b"2"))
    mail.add_attachment(message_from_bytes(inner, policy=policy.default))
    assert [item[:2] for item in list_attachments(mail.as_bytes())] == [("Zähler 1.xml.gz", b"1")]


@pytest.mark.parametrize(
    ("mail", "reason"),
    [
        (b"Content-Type: application/pkcs7-mime; name=smime.p7m\r\n\r\nabcd", "encrypted"),
        (b"Content-Type: message/rfc822\r\n\r\n" * 2000, "damaged"),
    ],
    ids=["encrypted", "nested"],
)
def test_an_unreadable_mail_has_a_reason(mail, reason):
    with pytest.raises(UnreadableMailError) as error:
        list_attachments(mail)
    assert error.value.reason == reason
