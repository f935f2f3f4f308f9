"""The help inside the app: its texts fit the pages, and each user finds the right topic."""

import re
from pathlib import Path

import pytest
from lxml import html
from tests.unit.apps.web.conftest import sign_in

from gridpact.apps.manual.sources import manual_pages
from gridpact.apps.web.framework import help_topics as topics
from gridpact.apps.web.framework.help_topics import TOPICS, Audience
from gridpact.apps.web.help.pages import read_article
from gridpact.apps.web.words import Words
from gridpact.core.text.translation import LOCALE_FOLDER, read_catalogue

FOLDER = Path(topics.__file__).parents[1] / "help"
LANGUAGES = sorted({path.parent.name for path in FOLDER.glob("*/*.md")})


def select(name, language, xpath):
    return html.fromstring(read_article(name, Words(language, "")).body).xpath(xpath)


def list_labels(name, language):
    texts = select(name, language, "//strong/text()")
    return [label for text in texts for label in text.split(" → ")]


def list_topic_links(page):
    return set(re.findall(r'href="/help/([^"]+)"', page.text))


@pytest.mark.parametrize("language", ["en", "de"])
def test_each_language_has_every_topic(language):
    assert {path.stem for path in (FOLDER / language).iterdir()} == TOPICS.keys()


@pytest.mark.parametrize("language", sorted(set(LANGUAGES) - {"en"}))
def test_bold_texts_are_labels_of_the_app_and_translations_name_the_same_ones(language):
    translations = {}
    for entry in read_catalogue(LOCALE_FOLDER / f"{language}.po"):
        texts = (entry.id, entry.string) if entry.pluralizable else ([entry.id], [entry.string])
        for english, translated in zip(*texts, strict=False):
            translations.setdefault(english, set()).add(translated)
    wrong = []
    for name in (path.stem for path in (FOLDER / language).iterdir()):
        english, translated = list_labels(name, "en"), set(list_labels(name, language))
        wrong += [
            (name, text) for text in english if not translations.get(text, set()) & translated
        ]
        expected = {text for label in english for text in translations.get(label, ())}
        wrong += [(name, text) for text in translated - expected]
    assert not wrong


def test_links_lead_to_pages(visitor):
    pages = {route.path for route in visitor.app.routes if "GET" in route.methods}
    pages |= {f"/help/{name}" for name in TOPICS}
    for name, topic in TOPICS.items():
        links = {link for code in LANGUAGES for link in select(name, code, "//a/@href")}
        assert {link.partition("#")[0] for link in links} <= pages, name
        assert f"docs/{topic.manual_page}.md" in manual_pages(), name
        for section in topic.sections:
            assert any(f"{route.path}/".startswith(f"{section}/") for route in visitor.app.routes)


@pytest.mark.parametrize(
    ("user", "audience", "page", "topic"),
    [
        ("", Audience.EVERYONE, "/sign-in", "signing-in"),
        ("ada@example.org", Audience.MEMBERS, "/me/invoices", "invoices"),
        ("office", Audience.OFFICE, "/office/payments/reminders", "reminders"),
    ],
)
def test_users_find_their_topics_and_that_of_the_page(visitor, user, audience, page, topic):
    if user:
        sign_in(visitor, user)
    own = {name for name in TOPICS if TOPICS[name].audience in {audience, Audience.EVERYONE}}
    assert list_topic_links(visitor.get("/help")) == own
    assert list_topic_links(visitor.get(page)) == {topic}
    german = visitor.get(f"/help/{topic}", headers={"accept-language": "de"})
    assert read_article(topic, Words("de", "")).title in german.text
    assert ("/manual/" in german.text) == bool(user)


@pytest.mark.parametrize("name", ["nothing", "month.md", "..%2Ftopics.py"])
def test_only_topics_are_served(visitor, name):
    assert visitor.get(f"/help/{name}").status_code == 404


def test_other_languages_get_english_and_switzerland_its_own_terms():
    assert read_article("prices", Words("fr", "FR")) == read_article("prices", Words("en", ""))
    assert "Umsatzsteuer" in read_article("prices", Words("de", "AT")).body
    assert "Umsatzsteuer" not in read_article("prices", Words("de", "CH")).body
