"""Display of the amounts that members receive or owe after readings or terms are corrected."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.apps.web.office.components import bullets, format_count
from gridpact.core.text.markup import Html, tag
from gridpact.core.units import NANO_PER_CURRENCY

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.apps.web.words import Words
    from gridpact.community.periods.corrections import Correction

NANO_PER_CENT = NANO_PER_CURRENCY // 100


def render_corrections(words: Words, changes: Sequence[Correction]) -> Html:
    """Render the list of corrections; empty if there are none."""
    if not changes:
        return Html()
    return tag(
        "section",
        tag("h2", words("office.corrections")),
        bullets(_describe_changes(words, changes)),
    )


def _describe_changes(words: Words, changes: Sequence[Correction]) -> Iterator[str]:
    writing = words.writing
    for change in changes:
        key = "gets" if change.amount_nano > 0 else "owes"
        money = writing.money(round(abs(change.amount_nano) / NANO_PER_CENT))
        first, *others = change.days
        days = format_count(words, "days", len(change.days)) if others else writing.day(first)
        text = words(f"office.correction.{key}", change.member, money, days)
        if change.before_vat:
            text += words("office.correction.before_vat")
        where = "replaces" if change.replaces else "next"
        yield text + words(f"office.correction.{where}", change.replaces)
