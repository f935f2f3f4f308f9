"""The check that nothing has changed between a preview and its confirmation."""

from __future__ import annotations

from hashlib import sha256

import msgspec

from gridpact.apps.web.forms import Form
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

OUTDATED = Message(
    "The payments have changed since this page was shown, or this step is done already. "
    "Check the current state before you try again."
)


def digest(content: object) -> str:
    """Hash previewed content for the form's hidden field `preview`."""
    return sha256(msgspec.json.encode(content)).hexdigest()[:32]


def require_previewed(form: Form, content: object, *, optional: bool = False) -> None:
    """Raise InputError unless the form's preview has shown this content.

    Args:
        optional: whether the field may be missing, as in the forms of earlier releases.
    """
    expected = digest(content)
    if form.values.get("preview", expected if optional else "") != expected:
        raise InputError([Problem("", OUTDATED)])
