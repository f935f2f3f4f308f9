"""Bad inputs yield translatable problems with the right values, for pages in any language."""

import subprocess
import sys
from datetime import date

import pytest

from gridpact.apps.web.reasons import reason
from gridpact.apps.web.words import Words
from gridpact.community.members.table import read_members
from gridpact.community.settings import read_settings
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Plain, select_browser_variant, verbatim
from gridpact.energy.metering.catalogue import load_bundled_profiles
from gridpact.energy.metering.reader import read_meter_files
from gridpact.energy.metering.terms import UNUSED_REASONS
from gridpact.energy.metering.types import ReadOptions

GERMAN, ENGLISH = Words("de", "AT"), Words("en", "AT")
DAY = "Zeit;Bezug kWh\n" + "".join(f"15.12.2026 {n:02}:00;0,5\n" for n in range(24))


def read_meter_file(path):
    return read_meter_files([path], ReadOptions("UTC"))


def list_values(value):
    if not isinstance(value, Message):
        return [value]
    return [item for parameter in value.parameters.values() for item in list_values(parameter)]


@pytest.mark.parametrize(
    ("read", "text", "values"),
    [
        (read_meter_file, DAY.replace("02:00;0,5", "02:00;viel"), ["Bezug kWh", "'viel'"]),
        (read_meter_file, DAY + "15.12.2026 23:00;0,7\n", ["15.12.2026 23:00", "25"]),
        (read_members, "Name;Zählpunkt;von\nAda;AT1;31.02.2026\n", ["von", "'31.02.2026'"]),
        (
            read_members,
            "Name;Zählpunkt;von\nAda;AT1;\nBen;AT1;01.05.2026\n",
            ["Ada", "Ben", Plain(date(2026, 5, 1))],
        ),
        (read_settings, "shared = 12,5\n", ["12", "5"]),
        (read_settings, "name = 5\n", ["name"]),
    ],
)
def test_a_bad_file_yields_a_translatable_problem(tmp_path, read, text, values):
    path = tmp_path / "x.csv"
    path.write_text(text, encoding="utf-8")
    with pytest.raises(InputError) as caught:
        read(path)
    problem = caught.value.problems[0]
    assert set(values) <= set(list_values(select_browser_variant(problem.message_source)))
    assert reason(GERMAN, problem) != reason(ENGLISH, problem)
    assert "--set" not in reason(ENGLISH, problem)


def test_the_reasons_of_bundled_profiles_are_translatable():
    profiles = load_bundled_profiles().values()
    assert {rule.reason for item in profiles for rule in item.columns} <= {"", *UNUSED_REASONS}


def test_a_plain_string_is_marked_as_english():
    assert reason(GERMAN, Problem("x.csv", "<b>")) == '<span lang="en">x.csv: &lt;b&gt;</span>'
    assert reason(ENGLISH, "correct it") == "correct it"


def test_pages_show_neither_flags_nor_the_terminal_text():
    problem = Problem("--date", verbatim("add --set").in_browser(Message("Total")))
    assert (str(problem), reason(GERMAN, problem)) == ("--date: add --set", "Summe")


def test_one_catalogue_adds_a_language(tmp_path):
    catalogue = 'msgid "Total"\nmsgstr "Somme"\n\nmsgid "Is my bill right?"\nmsgstr "Ma facture"\n'
    (tmp_path / "fr.po").write_text(catalogue, encoding="utf-8")
    script = """
import pathlib, sys
from gridpact.core.text import translation
translation.LOCALE_FOLDER = pathlib.Path(sys.argv[1])
from gridpact.apps.web.checker import checker_page
from gridpact.apps.web.reasons import reason
from gridpact.apps.web.words import LANGUAGES, Words, language_for
assert LANGUAGES == {"en": "English", "fr": "fran\\xe7ais"}
assert language_for("fr-CH, en;q=0.5", "en") == "fr"
assert reason(Words("fr", "CH"), translation.Message("Total")) == "Somme"
assert '"title":"Ma facture"' in checker_page()
"""
    subprocess.run([sys.executable, "-c", script, tmp_path], check=True)
