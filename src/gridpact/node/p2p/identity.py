"""TLS identities of validators: one Ed25519 key each, with a pinned certificate.

There is no certificate authority. A certificate is valid if it is byte for byte the one pinned for
a member, so its names, dates and key usages are never examined.
"""

import os
import ssl
import tempfile
from collections.abc import Sequence
from datetime import UTC, datetime
from pathlib import Path

import msgspec

from gridpact.core.codec import Name
from gridpact.core.errors import InputError, Problem, install

_VALID_FROM = datetime(2000, 1, 1, tzinfo=UTC)
_VALID_TO = datetime(9999, 12, 31, 23, 59, 59, tzinfo=UTC)
"""X.509's notation for no expiry; a certificate is revoked by unpinning it."""


class Member(msgspec.Struct, frozen=True):
    """A validator's public identity and address."""

    name: Name
    """Party id."""
    host: str
    """Host at which peers reach the validator."""
    port: int
    certificate: str
    """The validator's only certificate, in PEM form."""

    def fingerprint(self) -> bytes:
        """Return the certificate's DER bytes, by which certificates are compared.

        Raises:
            InputError: the text is not one certificate in PEM form.
        """
        try:
            der = ssl.PEM_cert_to_DER_cert(self.certificate)
            again = ssl.DER_cert_to_PEM_cert(der)
        except ValueError as error:
            raise InputError(
                [Problem(self.name, f"not a certificate in PEM format: {error}")]
            ) from None
        if again.split() != self.certificate.split():
            raise InputError([Problem(self.name, "expected exactly one certificate in PEM format")])
        return der


def make_identity(name: str) -> tuple[bytes, str]:
    """Make a private key and its self-signed certificate, both PEM.

    Raises:
        InputError: the package `cryptography` is not installed.
    """
    try:
        from cryptography import x509
        from cryptography.hazmat.primitives import serialization
        from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
    except ImportError as error:
        text = f"generating TLS keys needs cryptography; {install('node')}"
        raise InputError([Problem(name, text)]) from error
    key = Ed25519PrivateKey.generate()
    subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])
    builder = x509.CertificateBuilder(
        issuer_name=subject,
        subject_name=subject,
        public_key=key.public_key(),
        serial_number=x509.random_serial_number(),
        not_valid_before=_VALID_FROM,
        not_valid_after=_VALID_TO,
    ).add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
    pem = serialization.Encoding.PEM
    private = key.private_bytes(
        pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    return private, builder.sign(key, None).public_bytes(pem).decode()


def write_key(path: Path, key: bytes) -> None:
    """Write a new key file that only its owner can read; raise OSError on failure."""
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    with open(descriptor, "wb") as file:  # noqa: PTH123  (a descriptor, made with its mode)
        file.write(key)
        file.flush()
        os.fsync(file.fileno())


def server_context(own: Member, key: Path, peers: Sequence[Member]) -> ssl.SSLContext:
    """Return the TLS 1.3 server context, which requires a client certificate from `peers`.

    Raises:
        InputError: the key is unreadable, readable by others or does not match the certificate.
    """
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.num_tickets = 0  # without resumption, every connection presents its certificate
    return _configure_context(context, own, key, peers)


def client_context(own: Member, key: Path, peers: Sequence[Member]) -> ssl.SSLContext:
    """Return the TLS 1.3 client context, with the checks and errors of `server_context`."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False  # addresses change; the pinned certificate is the name
    return _configure_context(context, own, key, peers)


def _configure_context(
    context: ssl.SSLContext, own: Member, key: Path, peers: Sequence[Member]
) -> ssl.SSLContext:
    context.minimum_version = context.maximum_version = ssl.TLSVersion.TLSv1_3
    context.verify_mode = ssl.CERT_REQUIRED
    # Match pinned certificates exactly. By subject, one would hide another with the same name.
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    own.fingerprint()
    if peers:
        pin(context, peers)
    try:
        if os.name != "nt" and (mode := key.stat().st_mode & 0o777) & 0o077:
            text = f"others can read this private key (mode {mode:o}); chmod 600 it"
            raise InputError([Problem(str(key), text)])
        with tempfile.TemporaryDirectory() as folder:  # OpenSSL takes certificates from files
            certificate = Path(folder) / "certificate.pem"
            certificate.write_text(own.certificate, encoding="ascii")
            context.load_cert_chain(certificate, key, password=_no_password)
    except OSError as error:
        text = f"cannot load the private key of {own.name}'s certificate: {error.strerror or error}"
        raise InputError([Problem(str(key), text)]) from None
    return context


def pin(context: ssl.SSLContext, peers: Sequence[Member]) -> None:
    """Trust the certificates of these peers too; raise InputError if one is invalid."""
    pins = b"".join(peer.fingerprint() for peer in peers)
    try:
        context.load_verify_locations(cadata=pins)
    except ssl.SSLError as error:
        names = ", ".join(peer.name for peer in peers)
        text = f"a certificate cannot be read: {error.reason}"
        raise InputError([Problem(names, text)]) from None


def _no_password() -> str:
    """Return an empty password, so that OpenSSL does not prompt on the terminal."""
    return ""
