"""`gridpact community` as a treasurer uses it."""

import re
from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import call

from gridpact.core.output_files import FILE_LIST

MEMBERS = "Name;Zählpunkt;Tarif\n<b>Ada</b> & Co;ada;Haushalt\n=SUM(A1);sun;\n"


@pytest.fixture
def files(tmp_path: Path) -> tuple[Path, Path]:
    rows = [f"2025-06-01 {hour:02d}:00;{2 + hour % 3};{hour % 5}" for hour in range(24)]
    (tmp_path / "june.csv").write_text("\n".join(["Zeit;ada Bezug kWh;sun Einspeisung kWh", *rows]))
    (tmp_path / "members.csv").write_text(MEMBERS)
    return tmp_path / "members.csv", tmp_path / "june.csv"


def test_pages_hold_what_the_table_says_as_text(files: tuple[Path, Path], tmp_path: Path) -> None:
    out = tmp_path / "out"
    done = call("community", "try", *files, "--out", out, "--price", "Haushalt=0.1")
    assert done.code == 0, done.err
    assert (out / "b-ada-b-co-rechnung.pdf").read_bytes().startswith(b"%PDF")
    page = (out / "wer-gewinnt.html").read_text()
    assert '<a href="b-ada-b-co-rechnung.pdf">&lt;b&gt;Ada&lt;/b&gt; &amp; Co</a>' in page
    assert '<html lang="de">' in page
    table = (out / "wer-gewinnt.csv").read_text("utf-8-sig")
    assert "'=SUM(A1);" in table
    assert re.search(r"Summe;\d+,\d\d;", table)


def test_a_preview_replaces_an_earlier_one_only(files: tuple[Path, Path], tmp_path: Path) -> None:
    out = tmp_path / "out"
    arguments = ("community", "try", *files, "--out", out, "--json")
    first = call(*arguments, "--language", "en")
    assert first.json["members"][0]["allocated_wh"] > 0
    assert (out / "who-gained.html").exists()
    earlier = set(out.iterdir()) - {out / FILE_LIST}
    assert {path.stat().st_mode & 0o777 for path in earlier} == {0o600}
    (out / "phone-invoice.pdf").touch()
    assert call(*arguments).code == 0
    assert not earlier & set(out.iterdir())
    assert (out / "phone-invoice.pdf").exists()
    (out / "members.csv").write_text(MEMBERS)
    assert (call(*arguments).code, (out / "members.csv").read_text()) == (0, MEMBERS)


def test_a_preview_without_a_file_list_loses_no_pdf(files, tmp_path: Path) -> None:
    arguments = ("community", "try", *files, "--out", out := tmp_path / "out")
    assert call(*arguments, "--language", "en").code == 0
    (out / FILE_LIST).unlink()
    (out / "phone-invoice.pdf").touch()
    earlier = {path.name for path in out.glob("*.pdf")}
    pages = call(*arguments, "--json").json["pages"]
    assert {path.name for path in out.iterdir()} >= {*earlier, *pages, FILE_LIST}


@pytest.mark.parametrize("name", ["phone-invoice.pdf", "who-gained.csv"])
def test_a_pdf_or_a_table_is_no_earlier_preview(files, tmp_path: Path, name: str) -> None:
    (out := tmp_path / "out").mkdir()
    (out / name).touch()
    assert call("community", "try", *files, "--out", out).code == 2
    assert [path.name for path in out.iterdir()] == [name]


def test_a_folder_stands_for_its_meter_files(files: tuple[Path, Path], tmp_path: Path) -> None:
    """The member table may lie among them, and so may files that are open in a spreadsheet."""
    (tmp_path / "~$june.xlsx").write_bytes(b"open")
    (tmp_path / "notes.md").write_text("call Ada")
    named, found = (
        call("community", "try", files[0], path, "--out", tmp_path / "out", "--json")
        for path in (files[1], tmp_path)
    )
    assert (found.code, found.json) == (0, named.json)
    (tmp_path / "empty").mkdir()
    refused = call("community", "try", files[0], tmp_path / "empty", "--out", tmp_path / "none")
    assert (refused.code, (tmp_path / "none").exists()) == (2, False)
    assert "empty: has no meter files; allowed: .csv," in refused.err


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        (
            ("--price", "12"),
            "'12' is not a valid price; allowed: EUR per kWh, such as 0.12, or cents, such as 12ct",
        ),
        (
            ("--fee", "12000"),
            "'12000' is not a valid fee; allowed: 0 to 1000 EUR per month, such as 1.50",
        ),
        (("--language", "fr"), "'fr' is not one of 'de', 'en'"),
        (("--key", "fair"), "'fair' is not one of: dynamic, static"),
        (("--key", "static"), "static splits by shares"),
        (("--time-zone", "Mars/Base"), "'Mars/Base' is not a known time zone"),
    ],
)
def test_wrong_arguments_are_named(
    files: tuple[Path, Path], tmp_path: Path, arguments: tuple[str, str], words: str
) -> None:
    done = call("community", "try", *files, "--out", tmp_path / "out", *arguments)
    assert done.code == 2
    assert words in done.err
    assert not (tmp_path / "out").exists()
