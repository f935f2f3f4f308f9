"""Buttons that a script shows where passkeys work: under HTTPS or at `localhost`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.apps.web.assets import asset_address
from gridpact.core.text.markup import Html, joined, tag

if TYPE_CHECKING:
    from gridpact.apps.web.words import Words


def passkey_button(words: Words, text: str, address: str, *before: str) -> Html:
    """Write a button that sends what the device answers to an address.

    Args:
        words: of the page.
        text: on the button.
        address: `ADDRESS/options` gives what to ask the device.
        before: shown above the button, where passkeys work.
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
