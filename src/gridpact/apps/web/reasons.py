"""Errors, hints and warnings in the reader's language."""

from typing import TYPE_CHECKING

from gridpact.core.errors import Problem, Translatable
from gridpact.core.text.markup import tag
from gridpact.core.text.translation import SOURCE_LANGUAGE, Message, select_browser_variant

if TYPE_CHECKING:
    from gridpact.apps.web.words import Words

__all__ = ["reason"]


def reason(words: Words, said: Problem | Translatable | str) -> str:
    """Translate a problem or a message for a page. A plain string is marked up as English."""
    problem = said if isinstance(said, Problem) else Problem("", said)
    is_plain = isinstance(problem.message_source, str)
    language = SOURCE_LANGUAGE if is_plain else words.language
    where, text = (
        _translate(source, language, words.country)
        for source in (problem.where_source, problem.message_source)
    )
    # Pages have no flags, such as the `--date` at which the commands locate a problem.
    if where and not where.startswith("--"):
        text = f"{where}: {text}"
    return tag("span", text, lang=language) if text and language != words.language else text


def _translate(source: str | Translatable, language: str, country: str) -> str:
    if isinstance(source, Message):
        source = select_browser_variant(source)
    return source if isinstance(source, str) else source.translate(language, country)
