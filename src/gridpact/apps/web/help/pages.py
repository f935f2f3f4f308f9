"""The help's pages. They say nothing about a community, so they need no sign-in."""

from functools import cache
from importlib.resources import files
from typing import Any, NamedTuple

from litestar import Response, get
from litestar.exceptions import NotFoundException
from litestar.params import FromPath
from markupsafe import Markup

from gridpact.apps.web.framework.help_topics import TOPICS, is_available, list_topics
from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.framework.site import Part
from gridpact.apps.web.help.markdown import convert_markdown
from gridpact.apps.web.words import Words


class Article(NamedTuple):
    """A topic's text for one reader."""

    language: str
    title: str
    body: Markup


@cache
def read_article(name: str, words: Words) -> Article:
    """Return a topic in the reader's language, or in English if it has no translation."""
    folder = files("gridpact.apps.web.help")
    language = words.language if (folder / words.language / f"{name}.md").is_file() else "en"
    text = (folder / language / f"{name}.md").read_text(encoding="utf-8")
    return Article(language, *convert_markdown(words.translator.apply_regional_terms(text)))


@get("/help", sync_to_thread=True)
def show_help(request: WebRequest) -> Response[Any]:
    """List the topics for the current user."""
    context = get_context(request)
    articles = {name: read_article(name, context.words) for name in list_topics(context)}
    return render(request, "help/index.html", articles=articles, topics=TOPICS)


@get("/help/{name:str}", sync_to_thread=True)
def show_topic(request: WebRequest, name: FromPath[str]) -> Response[Any]:
    """Show one topic."""
    context = get_context(request)
    if name not in TOPICS or not is_available(context, TOPICS[name]):
        raise NotFoundException
    article = read_article(name, context.words)
    return render(request, "help/topic.html", article=article, topic=TOPICS[name])


HELP = Part([show_help, show_topic])
