"""Reading the manual from the command line, and writing it for a browser."""

import shutil
import sys
import tomllib
from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import call
from typer.testing import CliRunner

import gridpact
from gridpact.apps.cli import app
from gridpact.apps.manual.site import site_of
from gridpact.apps.manual.sources import manual_pages
from gridpact.core.output_files import FILE_LIST


def test_every_page_is_listed_and_can_be_read():
    listed = CliRunner().invoke(app, ["manual"])
    names = [line.split()[0] for line in listed.stdout.splitlines()]
    assert {"scenario", "meter-files", "results"} <= set(names)
    for name in names:
        page = CliRunner().invoke(app, ["manual", f"docs/{name}.md"])
        assert page.stdout.startswith("# ")
        assert "\n<!--" not in page.stdout


def test_the_list_has_every_page_under_its_book():
    lines = call("manual").out.splitlines()
    books = [line.split()[0] for line in lines if not line.startswith(" ")]
    assert books == ["study-book", "community-book", "hosting-book", "reference"]
    names = [line.split()[0] for line in lines]
    assert names.index("community-book") < names.index("vat") < names.index("hosting-book")
    pages = [path for source, path in manual_pages().items() if source.startswith("docs/")]
    topics = {path.stem for path in pages if path.suffix == ".md" and path.parent.name != "adr"}
    assert sorted(names) == sorted(topics - {"index"} | {"changelog"})


@pytest.mark.parametrize(
    ("typed", "nearest"),
    [("scenarios", "scenario"), ("qr-bill", "switzerland"), ("bilateral", "bilateral-contracts")],
)
def test_an_unknown_topic_names_the_nearest_ones(typed, nearest):
    result = call("manual", typed)
    assert result.code == 2
    assert nearest in result.err
    assert "glossary" not in result.err


@pytest.mark.parametrize("typed", ["zzzz", "", "(*"])
def test_a_topic_that_is_near_none_names_none(typed):
    result = call("manual", typed)
    assert result.code == 2
    assert "nearest" not in result.err


def test_a_site_takes_the_place_of_an_earlier_one_only(tmp_path: Path, monkeypatch) -> None:
    site, rendered = tmp_path / "manual", {}

    def render_once(*arguments):
        if not rendered:
            rendered.update(site_of(*arguments))
        return rendered

    monkeypatch.setattr("gridpact.apps.manual.site.site_of", render_once)
    for _ in range(2):
        assert call("manual", "--site", site).out == f"open {site / 'index.html'}\n"
    assert (site / "study-book.html").is_file()
    (site / "mine.txt").write_text("kept")
    (site / FILE_LIST).unlink()  # as in the sites of earlier releases
    before = {*site.iterdir(), site / FILE_LIST}
    assert (call("manual", "--site", site).code, (site / "mine.txt").read_text()) == (0, "kept")
    assert set(site.iterdir()) == before
    (blog := tmp_path / "blog").mkdir()
    (blog / "index.html").write_text("kept")
    assert call("manual", "--site", blog).code == 2


def test_an_installed_manual_has_each_page_of_the_checkout_once(tmp_path, monkeypatch):
    checkout = {source: path.read_bytes() for source, path in manual_pages().items()}
    root = Path(__file__).parents[4]
    project = tomllib.loads((root / "pyproject.toml").read_text("utf-8"))
    included = project["tool"]["hatch"]["build"]["targets"]["wheel"]["force-include"]
    for source, target in included.items():
        copy = shutil.copytree if (root / source).is_dir() else shutil.copy
        copy(root / source, tmp_path / target)
    monkeypatch.setattr("gridpact.apps.manual.sources._SHIPPED", tmp_path / "gridpact/manual")
    installed = manual_pages()
    assert installed["CHANGELOG.md"].is_relative_to(tmp_path)
    assert {source: path.read_bytes() for source, path in installed.items()} == checkout


@pytest.mark.parametrize(
    ("topic", "line"),
    [
        ("commands", "### `gridpact community init`"),
        ("commands", "| `--site` | Write all pages for a browser into this folder. |"),
        (
            "community-settings",
            "| `fees.NAME.text` | Description on the invoice. | text | required",
        ),
        ("meter-settings", "| integer (≥ 1, ≤ 65,535) | `1883` |"),
        ("python-api", "    *,\n    out: str | Path | None = None,\n"),
        ("python-api", "- `days`: overrides the scenario's number of days."),
        ("tax-profile", "| `vat.NAME.buyers.NAME.percent` |"),
        ("ledger-folder", "| `bill` | owned | `Bill`: "),
        ("http-api", "| `transactions[].envelope` |"),
    ],
)
def test_reference_is_generated_from_the_code(topic, line):
    assert line in call("manual", topic).out


@pytest.mark.parametrize("topic", ["commands", "community-settings", "meter-settings"])
def test_every_option_and_setting_has_a_description(topic):
    lines = call("manual", topic).out.splitlines()
    assert [
        line for line in lines if line.startswith("| `") and not line.split("|")[2].strip()
    ] == []
    # A table without any description has no such column.
    headers = [line for line in lines if line.startswith(("| Key |", "| Argument or option |"))]
    assert headers
    assert all("| Meaning |" in header for header in headers)


def test_http_reference_has_every_api_route():
    """If this fails, add the new route's part to tools/reference/http_api.py."""
    modules = (Path(gridpact.__file__).parent / "apps" / "web").rglob("*.py")
    routes = sum(path.read_text("utf-8").count("include_in_schema=True") for path in modules)
    assert call("manual", "http-api").out.count("\n## ") == routes > 0


def test_a_generated_page_needs_no_extra(monkeypatch):
    monkeypatch.delitem(sys.modules, "gridpact.apps.web.api.ledger", raising=False)
    monkeypatch.setitem(sys.modules, "litestar", None)
    assert "## `GET /api/market`" in call("manual", "http-api").out
