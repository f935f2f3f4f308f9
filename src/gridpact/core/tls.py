"""The TLS set-up of all clients that trust certificate authorities, and advice on its errors.

Connections between validators do not use it, because they pin each other's certificates.
"""

import os
import ssl
from contextlib import suppress

from gridpact.core.text.translation import Message

# These are OpenSSL's X509_V_ERR codes, for which `ssl` has no names.
_DATE_ERRORS = {9, 10}
_NAME_ERRORS = {62, 64}


def create_tls_context() -> ssl.SSLContext:
    """Return a context that verifies a server's name and certificate alike on every Python.

    It trusts the system's authorities, whose file and folder `SSL_CERT_FILE` and `SSL_CERT_DIR`
    replace. Without these variables it also trusts Mozilla's, if certifi is installed.
    """
    context = ssl.create_default_context()
    # The strict flag rejects an authority that `openssl req -x509` has made, and so would cut off
    # a server that the user has chosen to trust.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    if not (os.environ.get("SSL_CERT_FILE") or os.environ.get("SSL_CERT_DIR")):
        with suppress(ModuleNotFoundError):
            import certifi

            context.load_verify_locations(certifi.where())
    return context


def explain_certificate_error(error: BaseException) -> Message | None:
    """Return the fault and the remedy if a rejected certificate has caused an error."""
    cause: BaseException | None = error
    # httpx and aiomqtt wrap the error in their own.
    while not isinstance(cause, ssl.SSLCertVerificationError):
        if cause is None:
            return None
        cause = cause.__cause__ or cause.__context__
    reason = cause.verify_message.rstrip(".")
    if cause.verify_code in _DATE_ERRORS:
        return Message(
            "The server's certificate is not valid today ({reason}). Check this machine's date, "
            "or have the certificate renewed.",
            reason=reason,
        )
    if cause.verify_code in _NAME_ERRORS:
        return Message(
            "The server's certificate is for another name ({reason}). Enter the server's name as "
            "its certificate has it.",
            reason=reason,
        )
    return Message(
        "The server's certificate is not trusted ({reason}). If your own authority has issued it, "
        "add that authority to the system's certificates, or set SSL_CERT_FILE to its file.",
        reason=reason,
    )
