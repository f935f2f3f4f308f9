"""Keep the passwords that an address may contain out of messages."""

import html
import json
import re
from base64 import b64encode
from collections.abc import Iterator
from urllib.parse import quote, unquote, unquote_plus

HIDDEN = "***"
_ADDRESS = re.compile(r"(\w+://)?(?:[^/?#]*@)?([^?#]*)(.*)", re.DOTALL)
_LOGIN = re.compile(r"(?:\w+://)?+([^:]*):(.*)@", re.DOTALL)
_SECRET_PARAMETER = re.compile(
    r"[?&][^=&]*(?:pass|pw|key|token|secret|auth)[^=&]*=([^&]*)", re.IGNORECASE
)


def format_address(address: str) -> str:
    """Return an address without its login and its query.

    >>> format_address("http://admin:secret@meter/cm?password=secret")
    'http://meter/cm'
    """
    scheme, place, query = _ADDRESS.findall(address)[0]
    # If a password has an unescaped / or ?, a part of it looks like the host.
    is_ambiguous = _LOGIN.match(address) and "@" in place + query
    return f"{scheme}{HIDDEN if is_ambiguous else place}"


def hide_passwords(text: str, address: str) -> str:
    """Hide an address's passwords in a text that may quote them, such as a device's error."""
    text = text.replace(address, format_address(address))
    forms = {
        form
        for written in _find_passwords(address)
        for plain in (written, unquote(written), unquote_plus(written))
        for form in (plain, quote(plain), html.escape(plain), json.dumps(plain)[1:-1])
    }
    # The longest comes first, because one form may contain another.
    for form in sorted(filter(None, forms), key=len, reverse=True):
        text = text.replace(form, HIDDEN)
    return text


def cut_at_login(problem: str) -> str:
    """End a stored problem before a login or query, which versions up to 0.6.0 included."""
    # The request's address comes first. What follows "failed" may be an example of a login.
    subject = problem.partition(" failed: ")[0]
    if address := re.search(r"\w+://[^/\n]*@|\w+://\S*\?|\S+:\S*@", subject):
        return f"{problem[: address.start()]}[hidden, because it may contain a password]"
    return problem


def _find_passwords(address: str) -> Iterator[str]:
    yield from _SECRET_PARAMETER.findall(address)
    # The login ends at the last @ of the host's part, unless that has none.
    authority = re.match(r"(?:\w+://)?+[^/?#]*@", address)
    if login := _LOGIN.match(authority[0] if authority else address):
        user, password = login.groups()
        yield password
        yield re.split("[/?#]", password)[0]  # URL parsers report this part as an invalid port.
        yield b64encode(unquote(f"{user}:{password}").encode()).decode()  # as in a basic login
