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
from gridpact.apps.manual.sources import RENAMED_PAGES, manual_pages
from gridpact.core.output_files import FILE_LIST


def test_every_page_is_listed_and_can_be_read():
    listed = CliRunner().invoke(app, ["manual"])
    names = [line.split()[0] for line in listed.stdout.splitlines()]
    assert {"scenario", "meter-files", "results"} <= set(names)
    for name in names:
        page = CliRunner().invoke(app, ["manual", f"docs/{name}.md"])
        assert page.stdout.startswith("# ")
        assert "\n<!--" not in page.stdout


def test_an_unknown_page_names_the_others():
    topic_result = CliRunner().invoke(app, ["manual", "scenarios"])
    assert topic_result.exit_code
    assert "scenario" in str(topic_result.exception)


def test_a_site_takes_the_place_of_an_earlier_one_only(tmp_path: Path, monkeypatch) -> None:
    site, rendered = tmp_path / "manual", {}

    def render_once(*arguments):
        if not rendered:
            rendered.update(site_of(*arguments))
        return rendered

    monkeypatch.setattr("gridpact.apps.manual.site.site_of", render_once)
    for _ in range(2):
        assert call("manual", "--site", site).out == f"open {site / 'index.html'}\n"
    assert set(RELEASED_TOPICS.split()) <= {path.stem for path in site.glob("*.html")}
    (site / "mine.txt").write_text("kept")
    (site / FILE_LIST).unlink()  # as in the sites of earlier releases
    before = {*site.iterdir(), site / FILE_LIST}
    assert (call("manual", "--site", site).code, (site / "mine.txt").read_text()) == (0, "kept")
    assert set(site.iterdir()) == before
    (blog := tmp_path / "blog").mkdir()
    (blog / "index.html").write_text("kept")
    assert call("manual", "--site", blog).code == 2


RELEASED_TOPICS = """
accountant accounts aeps22 agents allowances approvals architecture backups bank-statements
bilateral bilateral-contracts block-orders blocks bookings bookkeeping byzantine-study carbon
carbon-allowances certificates cesdt23 chains change-requests changelog child-chains closing
cometbft commands community community-folder community-json community-page community-settings
comparing contents contract-law contracts-and-requests contracts-austria contracts-germany
corrections country demo-day devices direct-debits dispatch documents dynamic-prices eda elections
energy-requests ethereum extending extending-protocols fault-tolerance faults file-limits findings
first-consortium first-invoices first-market first-steps-for-members first-trades first-validators
flexible-street formats glossary going-live governance green-certificates grid grid-charges
grid-limits grid-operators history home-automation how-it-works http-api index installation
investment invoices keys learning ledger-folder live live-demo logins mailbox market-page
market-studies market-terms markets member-client member-table members meter meter-files
meter-formats meter-settings microgrid-study microgrids monthly-run moving national-scale
neighbour-contracts network office-loss old-backups operating operator-messages orders-csv
output-files outsourcing papers payments permissions personal-data preferences preview prices
public-interface python python-actions python-api python-community python-invoices python-payments
python-transactions
qr-bill quorums readings readme real-settlement requests research results routing runbook
running-a-node savings scenario scores security server serving setup-in-the-browser sharing
simulate-meter-files simulator sources speed standing standing-instructions start-community
start-member start-research start-validators sun23 sweep switching switzerland tax-profile testing
trading trading-agent transactions translating troubleshooting unrecorded-entries upgrading
validator-folder validators vat wang24 witness xiong23
"""


def test_every_topic_is_recorded_as_released():
    """A new page enters the list at once, so that a later move cannot lose its topic."""
    listed = {line.split()[0] for line in call("manual").out.splitlines()}
    assert (listed | set(RENAMED_PAGES)) - set(RELEASED_TOPICS.split()) == set()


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


def test_released_topics_keep_working():
    for topic in RELEASED_TOPICS.split():
        assert call("manual", topic).out.startswith("# "), topic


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
