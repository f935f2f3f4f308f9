"""The text of circulars and invitations, and one PDF with a letter for each recipient."""

import io
import json
from collections.abc import Sequence
from datetime import date
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.billing.documents import community_of
from gridpact.community.invoicing.labels import REHEARSAL, mark_rehearsal
from gridpact.community.invoicing.pdf import format_address
from gridpact.community.typesetting import typeset
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Translator

if TYPE_CHECKING:
    from gridpact.community.invoicing.types import Party
    from gridpact.community.members.circulars import Circular
    from gridpact.community.office import Office


class Link(NamedTuple):
    """An address in a letter, which paper also shows as a QR code."""

    url: str


class MemberLetter(NamedTuple):
    """The paragraphs of a letter to one recipient."""

    recipient: Party
    parts: Sequence[Message | str | Link]


def compose_circular(circular: Circular, recipient: Party) -> MemberLetter:
    """Return a circular with its greeting. The office's own text includes the closing."""
    greeting = Message("Hello {name},", name=recipient.name)
    return MemberLetter(recipient, [greeting, *circular.text.split("\n\n")])


def compose_invitation(
    office: Office, recipient: Party, sign_in_name: str, url: str, last_day: date
) -> MemberLetter:
    """Return a member's invitation to the web app."""
    name = office.settings.name
    parts: list[Message | str | Link] = [
        Message("Hello {name},", name=recipient.name),
        Message(
            "{community} invites you to its web app. It shows your energy and your invoices, also "
            "on a phone. Open this link, and choose a password:",
            community=name,
        ),
        Link(url),
        Message("Sign-in name: {name}", name=sign_in_name),
        Message(
            "The link works once, until {day}. Keep it to yourself: whoever has it can see your "
            "data.",
            day=last_day,
        ),
        name,
    ]
    return MemberLetter(recipient, parts)


def get_translator(office: Office) -> Translator:
    """Return the translator for the language of the community's letters."""
    return Translator(office.settings.language, office.settings.country)


def format_email(office: Office, letter: MemberLetter) -> str:
    """Return a letter as the text of an e-mail."""
    render = get_translator(office).render
    texts = (part.url if isinstance(part, Link) else render(part) for part in letter.parts)
    return "\n\n".join(texts) + "\n"


def write_letters(office: Office, title: str, day: date, letters: Sequence[MemberLetter]) -> bytes:
    """Return one PDF in which each letter begins on a new page, for window envelopes.

    Raises:
        InputError: no installed font has one of the characters.
    """
    import typst

    community, translator = community_of(office), get_translator(office)
    notice = [REHEARSAL] if office.is_rehearsal else []
    mailing = {
        "language": office.settings.language.partition("_")[0],
        "title": mark_rehearsal(title, translator, is_rehearsal=office.is_rehearsal),
        "issued": translator.render(day),
        "community": community.name,
        "sender": format_address(community),
        "contact": [community.email] if community.email else [],
        "letters": [
            {
                "recipient": format_address(letter.recipient, community.country),
                "parts": [
                    _draw_link(part) if isinstance(part, Link) else translator.render(part)
                    for part in (*notice, *letter.parts)
                ],
            }
            for letter in letters
        ],
    }
    try:
        return typeset(Path(__file__).with_suffix(".typ"), {"mailing": json.dumps(mailing)}, day)
    except typst.TypstError as error:
        text = Message(
            "The PDF cannot be written: {reason}. Change the text, or install a font that has it.",
            reason=error.message,
        )
        raise InputError([Problem("", text)]) from error


def _draw_link(link: Link) -> dict[str, str]:
    import segno

    picture = io.BytesIO()
    segno.make_qr(link.url, error="m").save(picture, kind="svg", border=0)
    return {"url": link.url, "code": picture.getvalue().decode()}
