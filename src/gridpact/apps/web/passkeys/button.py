"""Buttons that a script shows where passkeys work: under HTTPS or at `localhost`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.apps.web.assets import asset_address
from gridpact.core.text.markup import Html, joined, tag

if TYPE_CHECKING:
    from gridpact.apps.web.words import Words


def passkey_button(words: Words, text: str, address: str, *before: str) -> Html:
    """Render a button that posts the authenticator's response to an address.

    Args:
        words: the page's translations.
        text: label of the button.
        address: target URL; `ADDRESS/options` returns the WebAuthn options.
        before: content above the button, shown only where passkeys work.
    """
    return joined(
        tag(
            "section",
            *before,
            tag("button", text, type="button"),
            tag("p", words("passkey.failed"), class_="problem", role="alert", hidden=True),
            class_="quiet",
            data_passkey=address,
            hidden=True,
        ),
        tag("script", src=asset_address("passkeys.js"), defer=True),
    )
