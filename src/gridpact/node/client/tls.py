"""The certificates that HTTPS clients trust."""

import os
from ssl import SSLContext


def create_tls_context() -> SSLContext:
    """Trust Mozilla's authorities and the system's, or only those that the environment names."""
    import httpx

    context = httpx.create_ssl_context()
    if not (os.environ.get("SSL_CERT_FILE") or os.environ.get("SSL_CERT_DIR")):
        context.load_default_certs()
    return context
