"""The community's address, tax number and account as fields of a form."""

from __future__ import annotations

from typing import TYPE_CHECKING

import msgspec

from gridpact.apps.web.data.jobs import PageError
from gridpact.apps.web.layout import field
from gridpact.apps.web.office.settings.settings_text import with_values
from gridpact.core.text.markup import Html, joined

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from gridpact.apps.web.words import Words
    from gridpact.community.settings import Sender

NAMES = ("street", "post_code", "town", "tax_number", "iban")


def is_complete(sender: Sender) -> bool:
    """Return whether the community's sender details are sufficient for invoices."""
    return bool(
        sender.street and sender.town and sender.iban and (sender.tax_number or sender.vat_id)
    )


def sender_fields(words: Words, sender: Sender) -> Html:
    """Render a form field for each sender detail."""
    return joined(
        *(
            field(words(f"office.sender.{name}"), name, value=getattr(sender, name))
            for name in NAMES
        )
    )


def with_sender(text: str, sender: Sender, typed: Mapping[str, str]) -> str:
    """Return the text of the settings file with the submitted sender details.

    Raises:
        PageError: the IBAN is invalid, or the text has no `sender` table.
    """
    return with_values(text, "sender", _list_changes(sender, typed))


def _list_changes(sender: Sender, typed: Mapping[str, str]) -> Iterator[tuple[str, str]]:
    from stdnum import iban

    for name in NAMES:
        value = typed.get(name, "").strip()
        if value == getattr(sender, name):
            continue
        if name == "iban" and value:
            if not iban.is_valid(value):
                raise PageError("office.sender.no_iban", value)
            value = iban.compact(value)
        yield name, msgspec.json.encode(value).decode()
