"""The choice of senders and attachments."""

from base64 import encodebytes
from datetime import UTC, datetime
from email import message_from_bytes, policy
from email.message import EmailMessage

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, pkcs7
from pyasn1.codec.ber import decoder, encoder
from tests.support.mailbox_cases import OPERATOR, build_mail

from gridpact.community.mail.mailbox.attachments import (
    UnreadableMailError,
    find_listed_sender,
    read_contents,
    read_sending_time,
)
from gridpact.community.mail.mailbox.signed_data import _CONTENT_INFO


def sign(content, encoding=Encoding.DER, *options):
    key, day = ec.generate_private_key(ec.SECP256R1()), datetime(2025, 1, 1, tzinfo=UTC)
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "Netz")])
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1, day, day)
    signer = pkcs7.PKCS7SignatureBuilder(content).add_signer(
        builder.sign(key, SHA256()), key, SHA256()
    )
    return signer.sign(encoding, [pkcs7.PKCS7Options.Binary, *options])


def stream(content):
    """Sign as a streaming sender does, with indefinite lengths and the content in pieces."""
    der = sign(b"?")
    signed = decoder.decode(der, asn1Spec=_CONTENT_INFO)[0]["content"]
    tail = encoder.encode(signed["signerInfos"])
    pieces = (content[start : start + 100] for start in range(0, len(content), 100))
    return b"".join(
        [
            bytes.fromhex("3080 06092a864886f70d010702 a080 3080 020101"),
            encoder.encode(signed["digestAlgorithms"]),
            bytes.fromhex("3080 06092a864886f70d010701 a080 2480"),
            *(bytes([4, len(piece)]) + piece for piece in pieces),
            bytes(6) + tail + bytes(6),
        ]
    )


def build_part(kind, content):
    header = f"Content-Type: {kind}\r\nContent-Transfer-Encoding: base64\r\n\r\n"
    return header.encode() + encodebytes(content)


def list_files(mail):
    files, ignored = read_contents(mail)
    return [item[:2] for item in files], ignored


SIGNED, UNNAMED = "application/pkcs7-mime; smime-type=signed-data; name=smime.p7m", "attachment"
MAIL = build_mail(("a.csv", b"1"))
SIGNED_MAIL = build_part(SIGNED, sign(MAIL))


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
    assert list_files(mail.as_bytes()) == ([("Zähler 1.xml.gz", b"1")], [".pdf"])


@pytest.mark.parametrize(
    ("mail", "files", "ignored"),
    [
        (SIGNED_MAIL, [("a.csv", b"1")], []),
        (build_part(SIGNED, stream(MAIL)), [("a.csv", b"1")], []),
        (build_part(SIGNED, sign(SIGNED_MAIL)), [("a.csv", b"1")], []),
        (b"Content-Type: message/rfc822\r\n\r\n" + SIGNED_MAIL, [("a.csv", b"1")], []),
        (build_mail(("smime.p7m", sign(MAIL))), [("a.csv", b"1")], []),
        (build_mail(("b.xml.p7m", sign(b"<a/>"))), [("b.xml", b"<a/>")], []),
        (build_mail(("b.p7m", b"2"), ("c.odd", b"3")), [("b.p7m", b"2"), ("c.odd", b"3")], []),
        (sign(MAIL, Encoding.SMIME, pkcs7.PKCS7Options.DetachedSignature), [("a.csv", b"1")], []),
        (build_part("message/rfc822", MAIL), [("a.csv", b"1")], []),
        (build_mail(("forwarded.eml", MAIL)), [("a.csv", b"1")], []),
        (build_part("text/plain\r\nContent-Disposition: attachment", b"1"), [(UNNAMED, b"1")], []),
        (build_part("text/plain", b"UNB+UNOC:3"), [(UNNAMED, b"UNB+UNOC:3")], []),
        (build_part("image/png", b"12")[:-2], [], ["image/png"]),
        (build_mail(("Ada Moser.PDF", b"1"), ("a.csv", b"")), [], [".pdf", ".csv"]),
    ],
    ids=lambda _: "",
)
def test_every_attachment_is_taken_out_or_named(mail, files, ignored):
    assert list_files(mail) == (files, ignored)


@pytest.mark.parametrize(
    ("mail", "reason"),
    [
        (b"Content-Type: application/pkcs7-mime; name=smime.p7m\r\n\r\nabcd", "encrypted"),
        (b"Content-Type: message/rfc822\r\n\r\n" * 2000, "damaged"),
        (build_part(SIGNED, sign(MAIL)[:-40]), "damaged"),
        (build_part(SIGNED, sign(MAIL[:-20])), "damaged"),
        (build_part(SIGNED, sign(build_part("application/pkcs7-mime", b"?"))), "encrypted"),
        (b"Content-Type: message/partial; id=a; number=2\r\n\r\nabcd", "damaged"),
    ],
    ids=["encrypted", "nested", "cut signature", "cut content", "signed and encrypted", "partial"],
)
def test_an_unreadable_mail_has_a_reason(mail, reason):
    with pytest.raises(UnreadableMailError) as error:
        read_contents(mail)
    assert error.value.reason == reason
