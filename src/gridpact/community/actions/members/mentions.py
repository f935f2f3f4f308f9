"""Erasure of a member's name from the texts that the office has written."""

import re
from functools import partial
from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.community.database.connection import write_database
from gridpact.community.database.correction_reasons import edit_reasons
from gridpact.community.json_lists import write_list
from gridpact.community.members.circulars import edit_circulars
from gridpact.community.views.mail.news import FILE, list_news

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from gridpact.community.member_types import Person


def erase_mentions(folder: Path, person: Person, people: Sequence[Person]) -> None:
    """Replace a member's full name in news, letters to all members and reasons of corrections."""
    if not (words := person.member.name.split()):
        return
    name = r"\s+".join(map(re.escape, words))
    pattern = re.compile(rf"(?<!\w){name}(?!\w)", re.IGNORECASE)
    # With a namesake, a text may be about the member who stays.
    if any(pattern.search(other.member.name) for other in people if other.id != person.id):
        return
    redact = partial(pattern.sub, "…")
    if news := list_news(folder):
        write_list(folder / FILE, [replace(item, text=redact(item.text)) for item in news])
    edit_circulars(folder, redact)
    with write_database(folder) as db:
        edit_reasons(db, redact)
