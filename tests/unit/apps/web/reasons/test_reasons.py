"""Texts that are English in the source, in the language of the office's pages."""

from __future__ import annotations

import ast
import re
import tomllib
from collections.abc import Iterator
from datetime import date
from functools import cache
from itertools import product
from pathlib import Path
from shutil import copytree, ignore_patterns

import pytest
from litestar.testing import TestClient
from tests.support.community_folder import ADA, BEN, SUN, TABLE, day_file
from tests.unit.apps.web.office_client import clicking, send_files, words_of
from tests.unit.energy.metering.test_senders import EXPECTED, find_sample
from xlsxwriter import Workbook

import gridpact
from gridpact.apps.web import reasons
from gridpact.apps.web.reasons import BETWEEN, reason
from gridpact.apps.web.words import Words
from gridpact.community.office import SETTINGS
from gridpact.community.settings import read_settings
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.markup import tag
from gridpact.core.text.translation import Message
from gridpact.energy.metering.catalogue import load_bundled_profiles
from gridpact.energy.metering.reader import read_meter_files
from gridpact.energy.metering.settings import advise_options
from gridpact.energy.metering.types import ReadOptions
from gridpact.energy.tables import limits

GERMAN = Words("de", "AT")
CATALOGUE = tomllib.loads(Path(reasons.__file__).with_name("de.toml").read_text(encoding="utf-8"))
PROFILE_REASONS = sorted(
    {rule.reason for profile in load_bundled_profiles().values() for rule in profile.columns} - {""}
)
VALUE = re.compile(r"\{\w*\}")
SOURCES = (
    "core/errors.py",
    "core/files.py",
    "community/**/*.py",
    "energy/metering/**/*.py",
    "energy/tables/*.py",
    "simulation/scenario/*.py",
    "markets/sharing/*.py",
    "apps/web/data/jobs.py",
    "apps/web/invitations.py",
)


@cache
def source_texts() -> frozenset[str]:
    """Return all texts of the source with {} for values, whole and in parts."""
    texts: set[str] = set()
    for path in (path for some in SOURCES for path in Path(gridpact.__file__).parent.glob(some)):
        module = ast.parse(path.read_text(encoding="utf-8"))
        scopes = [node for node in ast.walk(module) if isinstance(node, ast.FunctionDef)]
        for scope in (module, *scopes):
            texts.update(texts_in(scope))
    texts |= {text.replace("{}{}", "{}") for text in texts}  # values may be empty
    texts |= set(map(advise_options, texts))
    return frozenset(texts.union(*(text.split(BETWEEN) for text in texts)))


def texts_in(scope: ast.AST) -> Iterator[str]:
    """Yield the texts of a function, also with texts in them that it has put together before."""
    named: dict[str, set[str]] = {}

    def texts(node: ast.AST | None) -> set[str]:
        match node:
            case ast.Constant(value=str(text)):
                return {text}
            case ast.JoinedStr(values=parts):
                return {"".join(some) for some in product(*map(texts, parts))}
            case ast.FormattedValue(value=value):
                return {"{}"} | texts(value)
            case ast.Name(id=name):
                return {"{}"} | named.get(name, set())
            case ast.BinOp(left=left, op=ast.Add(), right=right):
                return {"".join(some) for some in product(texts(left), texts(right))}
            case ast.BinOp(left=left, op=ast.Mult()):
                return {""} | texts(left)
            case ast.IfExp(body=body, orelse=other):
                return texts(body) | texts(other)
            case ast.Subscript(value=ast.Tuple(elts=parts)):
                return set().union(*map(texts, parts))
        return {"{}"}

    for node in ast.walk(scope):
        match node:
            case ast.Assign(targets=[ast.Name(id=name)], value=value):
                named[name] = named.get(name, set()) | texts(value)
            case ast.AugAssign(target=ast.Name(id=name), value=value):
                before = named.get(name, {"{}"})
                named[name] = before | {"".join(some) for some in product(before, texts(value))}
    for node in ast.walk(scope):
        if isinstance(node, ast.Constant | ast.JoinedStr | ast.BinOp):
            yield from texts(node)


def test_each_text_is_in_the_source() -> None:
    known = source_texts()
    gone = [text for text in CATALOGUE["texts"] if VALUE.sub("{}", text) not in known]
    assert gone == [], "reword these in de.toml, too"
    names = {text.strip().replace("_", " ") for text in known} | set(PROFILE_REASONS)
    assert [
        text for terms in CATALOGUE["terms"].values() for text in terms if text not in names
    ] == []


def test_each_translation_has_all_values_or_says_which() -> None:
    for text, translation in (CATALOGUE["texts"] | CATALOGUE["others"]).items():
        values = VALUE.findall(text)
        if not re.search(r"\{[0-9]\}", translation):
            assert translation.count("{}") in {0, len(values)}, text
        assert "{" not in translation.format(*map(str, range(len(values)))), text


@pytest.fixture
def office(folder, tmp_path) -> Iterator[TestClient]:
    own = copytree(folder, tmp_path / "c", ignore=ignore_patterns("accounts.sqlite*"))
    with clicking(Path(own)) as client:
        client.headers["accept-language"] = "de"
        yield client


READINGS, MEMBERS = (f"/office/{name}" for name in ("readings", "members"))
DAY = f"Zeit;{ADA};{SUN}\n" + "".join(f"05.12.2026 {n:02}:00;1,000;0,000\n" for n in range(24))


@pytest.mark.parametrize(
    ("page", "text", "said"),
    [
        (READINGS, "", "x.csv:1: hat keine Kopfzeile; in die erste Zeile gehören"),
        (
            READINGS,
            "a;b\n1,5;2,5\n",
            "x.csv: keine Spalte enthält Zeiten; die Spalten sind: 'a, b'",
        ),
        (
            READINGS,
            DAY.replace("02:00;1,000", "02:00;viel"),
            f"x.csv:4: Spalte {ADA}: 'viel' ist keine Zahl; schreiben Sie Ziffern mit Dezimalkomma",
        ),
        (
            READINGS,
            DAY,
            "x.csv: enthält Messwerte für den 5. Dezember 2026, der noch kommt; bitte das Jahr",
        ),
        (MEMBERS, "a;b\n1;2\n", "x.csv: hat keine Spalte mit den Namen der Mitglieder"),
        (
            MEMBERS,
            f"{TABLE}Ben; {BEN};Verbrauch;31.02.2026\n",
            "x.csv:4: von '31.02.2026' ist ungültig; erwartet wird: ein Tag wie 30.11.2026; bitte",
        ),
        (
            MEMBERS,
            f"{TABLE}Ben <b>;{ADA};Verbrauch;01.05.2026\n",
            f"x.csv:4: {ADA}: Ada Moser und Ben <b> haben ihn beide ab 1. Mai 2026, siehe Zeile 2;",
        ),
    ],
)
def test_files_are_rejected_in_german(office, tmp_path, page, text, said) -> None:
    (tmp_path / "x.csv").write_text(text, encoding="utf-8")
    answer = send_files(office, page, tmp_path / "x.csv")
    assert said in words_of(answer)
    assert '<span lang="en">' not in answer.text
    assert "Ben <b>" not in answer.text


def test_skipped_energy_and_amounts_are_shown_in_german(office, tmp_path) -> None:
    said = words_of(send_files(office, READINGS, day_file(tmp_path, date(2026, 12, 2), ben=True)))
    assert f"Spalte {BEN}: 24 kWh werden nicht übernommen" in said
    assert "Energie je Zähler" in said
    assert "Format automatisch erkannt; 3 Zähler (Richtung nicht in der Datei)" in said


def test_the_preview_of_a_member_table_is_in_german(office, tmp_path) -> None:
    path = tmp_path / "x.csv"
    path.write_text(
        "Name;Zählpunkt;Richtung;bis;Tarif;Ort;Status;Hobby\n"
        f"Ada Moser;{ADA};Verbrauch;31.12.2026;Haus;Linz;;\nSun GmbH;{SUN};Erzeugung;;;;;\n"
        f"Ben Kern;{BEN};Verbrauch;;;;angefragt;\n",
        encoding="utf-8",
    )
    said = words_of(send_files(office, MEMBERS, path))
    assert "Neues Mitglied" in said
    assert "Nicht verwendete Spalten: Hobby Tarife zum allgemeinen Preis" in said


@pytest.mark.parametrize(
    ("before", "after", "said"),
    [
        ("shared = 12", "shared = 12,5", "ist ab Spalte 12 nicht lesbar; schreiben Sie 12.5 mit"),
        ("shared = 12", 'shared = "12"', "prices.shared muss eine Zahl sein, nicht Text in Anf"),
        ("shared = 12", "shared = 201", "prices.shared: 201 ist zu hoch; die Grenze ist 200"),
        ("shared = 12", "shared = -1", "prices.shared muss mindestens 0.0 sein; bitte berichtig"),
        ("shared = 12", "", "shared fehlt im Abschnitt prices; bitte berichtigen"),
        ("iban =", "ibann =", "ibann gibt es im Abschnitt sender nicht; bitte berichtigen"),
        ("name =", "nam =", "nam gibt es nicht; bitte berichtigen"),
        ('language = "', 'language = "x', "gibt es keine Übersetzung. Möglich sind: de, en"),
        ('"month"', '"week"', "'week' ist für billing nicht möglich; bitte berichtigen"),
        ('"AT"', '"Österreich"', "country muss aus zwei Großbuchstaben bestehen, wie AT; bitte"),
        ("delivered = 10", "delivered = 13", "Erzeuger würden 13 Cent je kWh erhalten"),
    ],
)
def test_settings_are_rejected_in_german(folder, tmp_path, before, after, said) -> None:
    path = tmp_path / SETTINGS
    path.write_text((folder / SETTINGS).read_text("utf-8").replace(before, after, 1), "utf-8")
    with pytest.raises(InputError) as refused:
        read_settings(path)
    german = reason(GERMAN, refused.value.problems[0])
    assert german.startswith(SETTINGS)
    assert said in german


def test_the_description_of_each_bundled_format_is_translated() -> None:
    assert set(PROFILE_REASONS) <= CATALOGUE["terms"]["why"].keys()
    for name, expected in EXPECTED.items():
        data = read_meter_files([find_sample(name)], ReadOptions(expected["zone"]))
        for text in (data.formats[0].description, *data.notes):
            german = reason(GERMAN, text)
            assert "<span" not in german
            assert not any(f"({why})" in german for why in PROFILE_REASONS)


def test_the_reader_keeps_size_limits_translatable(tmp_path, monkeypatch) -> None:
    with Workbook(tmp_path / "x.xlsx") as book:
        book.add_worksheet().write("XFD1000000", 1)
    for bytes_max, expected in ((10**6, "Zelle XFD1000000"), (100, "Bytes, möglich sind 100;")):
        monkeypatch.setattr(limits, "BYTES_MAX", bytes_max)
        with pytest.raises(InputError) as caught:
            read_meter_files([tmp_path / "x.xlsx"], ReadOptions("UTC"))
        assert expected in reason(GERMAN, caught.value.problems[0])


def test_a_text_without_a_translation_is_marked() -> None:
    marked = '<span lang="en">x.csv: has &lt;b&gt; fleas; correct it</span>'
    assert reason(GERMAN, Problem("x.csv", "has <b> fleas; correct it")) == marked
    assert reason(Words("en", "AT"), "correct it") == "correct it"


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("columns that are not used: a; b", "Nicht verwendete Spalten: a; b"),
        ("2026-11-03 waits for readings of Ada", "3. November 2026: Es fehlen Messwerte von Ada"),
        (
            (
                "A pays 9.5; B C pays 8 ct/kWh, while others get up to 11.5: "
                "the community pays the difference"
            ),
            "A zahlt 9,5; B C zahlt 8 ct/kWh, während andere bis zu 11,5 bekommen: Die Gemeinsch",
        ),
        (
            (
                "this is a register that was reset at 12:00 (meter replaced?): "
                "add --set values=total, which counts 5 kWh in all"
            ),
            "Das ist ein Zählerstand, der bei 12:00 neu beginnt (Zählertausch?): wählen Sie",
        ),
        ("2026-31-11 waits for readings of Ada", '<span lang="en">2026-31-11 waits'),
    ],
)
def test_values_are_written_as_in_german(text, said) -> None:
    assert reason(GERMAN, text).replace("\N{NO-BREAK SPACE}", " ").startswith(said)


def test_a_problem_with_a_message_is_translated_without_the_patterns() -> None:
    message = Message("{iban} is not a valid IBAN; check its digits", iban="<b>; x")
    problem = Problem("document Ada, buyer.iban", message)
    german = reason(GERMAN, problem)
    assert german == "Dokument für Ada, buyer.iban: <b>; x ist keine IBAN: bitte die Ziffern prüfen"
    assert "<b>" not in tag("p", german)
    assert reason(Words("en", "AT"), problem) == str(problem)
    assert reason(GERMAN, Message("Total")) == "Summe"


def test_pages_show_the_browser_variant_of_a_message() -> None:
    remedy = Message("add --set columns.NAME=export").in_browser(Message("Map columns"))
    problem = Problem("--date", Message("Correction: {description}", description=remedy))
    assert reason(Words("en", "AT"), problem) == "Correction: Map columns"
    assert reason(GERMAN, problem) == "Korrektur: Spalten zuordnen"
    assert str(problem) == "--date: Correction: add --set columns.NAME=export"


@pytest.mark.parametrize("language", ["de", "en"])
def test_pages_replace_advice_about_flags(language) -> None:
    advice = [text for text in CATALOGUE["texts"] if re.search(" --[a-z]|`gridpact", text)]
    assert advice
    for text in advice:
        shown = reason(Words(language, "AT"), "correct it; " + VALUE.sub("7", text))
        assert not re.search("--|gridpact|<span", shown)
