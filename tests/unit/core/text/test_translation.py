"""Messages, catalogues, and the tool that keeps the catalogues in step with the source."""

import pickle
from datetime import UTC, date, datetime
from decimal import Decimal
from pathlib import Path

import pytest
from hatchling.builders.wheel import WheelBuilder
from tools.translations import (
    SOURCE,
    Entry,
    extract_entries,
    find_untranslated,
    merge_catalogue,
    update_catalogue,
)

from gridpact.core.errors import InputError, Problem
from gridpact.core.text import translation
from gridpact.core.text.translation import (
    LOCALE_FOLDER,
    Energy,
    Message,
    Money,
    Translator,
    find_parameter_errors,
    read_catalogue,
)

POLISH = """
msgid "{count} day"
msgid_plural "{count} days"
msgstr[0] "jeden dzień"
msgstr[1] "{count} dni (few)"
msgstr[2] "{count} dni (many)"

# A verb.
msgctxt "button"
msgid "Open"
msgstr "Otwórz"

#, fuzzy
msgid "Total"
msgstr "Razem?"
"""


@pytest.fixture
def locale_folder(tmp_path, monkeypatch):
    monkeypatch.setattr(translation, "LOCALE_FOLDER", tmp_path)
    (tmp_path / "pl.po").write_text(POLISH, encoding="utf-8")
    return tmp_path


def test_shipped_catalogues_match_the_source():
    entries = extract_entries()
    for path in LOCALE_FOLDER.glob("*.po"):
        catalogue = read_catalogue(path)
        expected = merge_catalogue(entries, catalogue)
        assert path.read_text(encoding="utf-8") == expected, "run `make translations`"
        assert list(find_parameter_errors(catalogue)) == []


def test_every_message_has_a_german_text():
    assert find_untranslated(read_catalogue(LOCALE_FOLDER / "de.po")) == []


def test_plurals_follow_the_rules_of_the_language(locale_folder):
    counts = (1, 22, 5, Decimal("1.5"))
    messages = [Message("{count} day", "{count} days", count=count) for count in counts]
    assert list(map(str, messages)) == ["1 day", "22 days", "5 days", "1.5 days"]
    polish = [message.translate("pl") for message in messages]
    assert polish == ["jeden dzień", "22 dni (few)", "5 dni (many)", "1,5 dni (few)"]


def test_missing_and_fuzzy_translations_fall_back_to_english(locale_folder):
    polish = Translator("pl")
    assert polish.gettext("Open", context="button") == "Otwórz"
    assert [polish.gettext("Open"), polish.gettext("Total")] == ["Open", "Total"]


def test_parameters_are_formatted_for_the_reader_and_strings_stay_text():
    message = Message(
        "{kind}|{money}|{energy}|{moment}|{name}",
        kind=Message("Invoice"),
        money=Money(1_500_000_000, "EUR"),
        energy=Energy(1500),
        moment=datetime(2027, 1, 5, 13, 5, tzinfo=UTC),
        name="{kind} %s",
    )
    german = " ".join(message.translate("de", "AT").split())
    assert german == "Rechnung|1,50 €|1,5 kWh|5. Jänner 2027, 13:05|{kind} %s"


@pytest.mark.parametrize(
    ("first", "last", "expected"),
    [
        ("2026-11-03", "2026-11-03", "3. November 2026"),
        ("2026-11-01", "2026-11-30", "November 2026"),
        ("2026-11-01", "2026-12-31", "1. November bis 31. Dezember 2026"),
        ("2025-11-01", "2026-11-30", "1. November 2025 bis 30. November 2026"),
    ],
)
def test_periods_are_as_short_as_is_clear(first, last, expected):
    text = Translator("de").format_period(date.fromisoformat(first), date.fromisoformat(last))
    assert " ".join(text.split()) == expected


def test_a_problem_is_english_and_stays_translatable_in_another_process():
    problem = pickle.loads(pickle.dumps(Problem("a.csv", Message("Total"))))  # noqa: S301
    assert problem == Problem("a.csv", "Total")
    assert str(InputError([problem])) == "a.csv: Total"
    assert problem.message_source.translate("de", "AT") == "Summe"


@pytest.mark.parametrize("text", ["Zapłać", "{kwota}", "{amount", "{amount.real}", "{amount:>9}"])
def test_a_translation_with_other_placeholders_is_rejected(locale_folder, text):
    (locale_folder / "pl.po").write_text(f'msgid "Pay {{amount}}"\nmsgstr "{text}"\n', "utf-8")
    with pytest.raises(InputError, match=r"pl\.po: .* placeholders of 'Pay \{amount\}'"):
        Translator("pl").gettext("Total")


@pytest.mark.parametrize(
    ("name", "content"), [("pl", b"nonsense"), ("pl", b'msgid "\xff"'), ("klingon", b"")]
)
def test_an_unreadable_catalogue_is_rejected(locale_folder, name, content):
    (locale_folder / f"{name}.po").write_bytes(content)
    with pytest.raises(InputError, match="UTF-8 gettext file named after a locale"):
        Translator(name).gettext("Total")


@pytest.mark.parametrize("language", ["fr", "../pl", ""])
def test_an_unknown_language_names_the_known_ones(locale_folder, language):
    with pytest.raises(InputError, match="Choose one of: en, pl"):
        Translator(language).gettext("Total")


@pytest.mark.parametrize(
    ("call", "error"),
    [
        ("Message(f'Pay {amount}')", "must be a string literal"),
        ("translator.gettext('Pay {amount}', sum=1)", r"by name: \['amount'\]"),
        ("Message('One day', 'Days')", r"by name: \['count'\]"),
        ("Message('Pay {}')", "must be a plain name"),
        ("Message('Day'), Message('Day', 'Days', count=1)", "another plural"),
    ],
)
def test_extraction_rejects_calls_that_cannot_be_translated(tmp_path, call, error):
    source = f"from gridpact.core.text.translation import Message\n{call}\n"
    (tmp_path / "module.py").write_text(source, encoding="utf-8")
    with pytest.raises(InputError, match=rf"module\.py:2: .*{error}"):
        extract_entries(tmp_path)


def test_an_update_keeps_translations_and_reports_removals(locale_folder, capsys):
    path = locale_folder / "pl.po"
    entries = [Entry("New", "", "News"), Entry("Open", "button", ""), Entry("Total", "", "")]
    update_catalogue(path, entries)
    catalogue = read_catalogue(path)
    kept = catalogue.get("Open", "button")
    assert (kept.string, kept.user_comments) == ("Otwórz", ["A verb."])
    assert catalogue.get("New").string == ("", "", "")
    assert find_untranslated(catalogue) == ["New", "Total"]
    assert "jeden dzień" in capsys.readouterr().out


def test_the_wheel_contains_the_catalogues():
    files = WheelBuilder(str(SOURCE.parent.parent)).recurse_included_files()
    assert "gridpact/core/text/locale/de.po" in {
        Path(f.distribution_path).as_posix() for f in files
    }
