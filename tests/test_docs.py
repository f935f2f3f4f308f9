"""The manual as it is stored: its links resolve, its reference is current, and its code runs."""

import ast
import asyncio
import re
import runpy
import subprocess
from datetime import date
from functools import cache
from pathlib import Path
from textwrap import dedent
from urllib.parse import unquote, urlsplit

import pytest
from markdown_it import MarkdownIt
from tests.support.clock import move_clock
from tests.support.community_folder import TODAY, day_file, new_office
from tests.support.ledger_harness import genesis_with
from tests.test_architecture import read_sources
from tests.test_folder_layers import LAYERS as FOLDER_LAYERS
from tests.test_office_architecture import RANKS as OFFICE_RANKS
from tests.unit.apps.cli.small_run import call, write_scenario
from tests.unit.community.banking.books import COMMUNITY, document, member
from tools.reference import actions, findings
from tools.reference.pages import PAGES, regenerate_parts

from gridpact import Community
from gridpact.apps.manual.parser import read_page
from gridpact.community.actions.readings import ImportReadings
from gridpact.community.office import Office
from gridpact.core.errors import InputError
from gridpact.node import EmbeddedEngine, SimulatedKeys

ROOT = Path(__file__).resolve().parent.parent
SEED = 20160609
"""Seed of the built-in scenario."""


def examples(page: str, section: str) -> list[str]:
    """The Python code under a heading of a page."""
    text = (ROOT / "docs" / page).read_text(encoding="utf-8")
    _, _, text = text.partition(f"\n{section}\n")
    text = re.split(r"^## ", text, maxsplit=1, flags=re.MULTILINE)[0]
    blocks = re.findall(r"^ *```python\n(.*?)^ *```", text, re.MULTILINE | re.DOTALL)
    return [dedent(code) for code in blocks]


def lines_of(code: str) -> str:
    """Code without its indentation."""
    return "\n".join(line.strip() for line in code.splitlines())


def test_every_page_is_in_the_contents_of_one_book() -> None:
    books = ("study-book.md", "community-book.md", "hosting-book.md", "reference.md")
    texts = ((ROOT / "docs" / name).read_text("utf-8") for name in books)
    lists = "".join(re.findall(r"(?m)^(?:-|\d\.) .*", "".join(texts)))
    paths = (path.relative_to(ROOT / "docs") for path in (ROOT / "docs").rglob("*.md"))
    pages = [path for path in paths if path.parts[0] not in {"adr", "index.md", *books}]
    listed = re.findall(r"\]\(((?!adr/)[\w/-]+\.md)\)", lists)
    assert sorted(map(Path, listed)) == sorted(pages)
    # The file name alone is the topic of `gridpact manual` and the page's name in the site.
    assert len({path.name for path in pages}) == len(pages)


@pytest.mark.parametrize(
    ("page", "section"),
    [
        ("contributing/extending.md", "## A new market"),
        ("contributing/extending.md", "## A new kind of transaction"),
        ("contributing/extending-protocols.md", "## What to write"),
    ],
)
def test_what_is_shown_of_the_source_stands_there(page: str, section: str) -> None:
    source = [lines_of(path.read_text(encoding="utf-8")) for path in (ROOT / "src").rglob("*.py")]
    shown = examples(page, section)
    assert shown
    for code in shown:
        assert any(lines_of(code) in text for text in source), code


def test_a_month_of_payments(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("umsaetze.csv").write_text("Datum;Text;Betrag\n16.06.2026;R-2026-1;10,00\n")
    documents = [
        document("R-2026-1", member(1), 4210),
        document("G-2026-1", member(2), 2500, kind="self_billed"),
    ]
    kept: dict[str, object] = {"payments": [], "batches": []}
    (code,) = examples("reference/python-invoices.md", "## Collect and book payments")
    exec(code, {"community": COMMUNITY, "documents": documents, **kept})  # noqa: S102
    printed = capsys.readouterr().out.splitlines()
    assert printed == ["Jörg Groß 2026-06-15 3210", "Ada Lovelace 2026-06-15 -2500"]
    assert "<InstdAmt" in Path("payout.xml").read_text()


def write_month(path: Path, month: int, sun: float = 2.0) -> Path:
    """Write the readings of the first 30 days of a month in 2026."""
    files = (day_file(path.parent, date(2026, month, n), sun=sun) for n in range(1, 31))
    days = [file.read_text("utf-8") for file in files]
    rows = [days[0], *(text.partition("\n")[2] for text in days[1:])]
    path.write_text("\n".join(map(str.strip, rows)), "utf-8")
    return path


def test_a_tenfold_meter_stops_the_billing_from_python(tmp_path, monkeypatch):
    new_office(tmp_path).folder.rename(tmp_path / "sonnfeld")
    monkeypatch.chdir(tmp_path)
    move_clock(TODAY)
    community = Community("sonnfeld")
    community.apply(ImportReadings([write_month(tmp_path / "september.csv", 9)]))
    write_month(tmp_path / "november.csv", 11, sun=20)
    before = Office.open(Path("sonnfeld")).entries
    (code,) = examples("reference/python-community.md", "## Bill a month")
    accepting = code.replace("strict=True", 'accept=["gross_values"]')
    for script, reason in ((code, "strict"), (accepting, "unusual_amount")):
        with pytest.raises(InputError) as raised:
            exec(script, {})  # noqa: S102
        assert reason in [problem.code for problem in raised.value.problems]
    assert Office.open(Path("sonnfeld")).entries == before


def test_billing_a_month_from_python(tmp_path, monkeypatch, capsys):
    office = new_office(tmp_path)
    monkeypatch.chdir(tmp_path)
    move_clock(TODAY)
    write_month(tmp_path / "november.csv", 11)
    office.folder.rename("sonnfeld")
    (code,) = examples("reference/python-community.md", "## Bill a month")
    for _ in range(2):
        exec(code, {})  # noqa: S102
        printed = capsys.readouterr().out.splitlines()
        assert printed[-2:] == ["2026-0001 Ada Moser 2880", "2026-0002 Sun GmbH -2400"]


@cache
def read_anchors(page: Path) -> set[str]:
    sections = read_page("", page.read_text("utf-8"), {"": ""}).sections
    return {section.anchor for section in sections}


def list_dead_links(page: Path) -> list[str]:
    """Return the relative links and images of a page whose file or heading does not exist."""
    html = MarkdownIt("commonmark").enable("table").render(page.read_text("utf-8"))
    dead = []
    for link in re.findall(r'<(?:a|img)\b[^>]* (?:href|src)="([^"]*)"', html):
        url = urlsplit(unquote(link))
        if url.scheme:
            continue
        target = (page.parent / url.path).resolve() if url.path else page
        if not target.exists() or (url.fragment and url.fragment not in read_anchors(target)):
            dead.append(link)
    return dead


def test_every_link_and_anchor_resolves_in_the_stored_files():
    pages = [*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md"), *ROOT.glob("src/**/PROTOCOL.md")]
    assert {page: dead for page in pages if (dead := list_dead_links(page))} == {}


def test_dead_links_are_found(tmp_path):
    (tmp_path / "b.md").write_text("# B\n## `c`, d\n```\n# code\n```\n")
    page = tmp_path / "a.md"
    page.write_text("# A\n[.](#a) [.](b.md#c-d) [.](#b) [.](b.md#code) [.](c.md) ![.](d.png)")
    assert list_dead_links(page) == ["#b", "b.md#code", "c.md", "d.png"]


def test_the_generated_reference_is_up_to_date():
    pages = {path.name: path.read_text("utf-8") for path in PAGES}
    stale = [name for name, text in pages.items() if regenerate_parts(text) != text]
    assert stale == [], "Run `make reference`."


def test_regenerating_replaces_stale_text_and_keeps_the_prose():
    new_part = "Before\n<!-- generated: column-rules -->\nAfter\n"
    page = regenerate_parts(new_part)
    assert re.fullmatch(r"(?s)Before\n.*\| Key \|.*\nAfter\n", page)
    assert regenerate_parts(new_part + page.replace("| Key |", "| Stale |")) == page * 2


def test_the_page_of_actions_is_up_to_date():
    page = (ROOT / "docs/reference/python-actions.md").read_text("utf-8")
    assert page == actions.format_page(), "Run `make reference`."


def test_the_page_of_findings_is_up_to_date():
    page = (ROOT / "docs/reference/findings.md").read_text("utf-8")
    assert page == findings.format_page(), "Run `make reference`."


@pytest.mark.parametrize(
    ("code", "levels"),
    [
        ("files_wait", "warning"),  # a literal
        ("negative_balance", "warning, note"),  # a constant, with a conditional level
        ("period_billed", "stop"),
        ("copy_locked", "stop"),  # through a function of its module
        ("key_busy", "stop"),
        ("payout_held", "warning"),  # a problem that is not raised
        ("no_quorum", "stop"),  # assigned together with its message
        ("weak_plant", "confirm, warning"),  # a key of a dictionary, with levels of its own
        ("night_feed_in", "confirm"),
        ("office_replaced", "stop"),  # composed from a state
    ],
)
def test_each_way_to_create_a_finding_reaches_the_page(code, levels):
    assert f"| `{code}` | {levels} |" in (ROOT / "docs/reference/findings.md").read_text("utf-8")


def test_sending_a_transaction(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """Twice, as the second time the ledger holds a nonce."""

    async def begin() -> None:
        genesis = genesis_with(SimulatedKeys(SEED))
        await (await EmbeddedEngine.create(Path("out/demo/ledger"), genesis)).close()

    monkeypatch.chdir(tmp_path)
    asyncio.run(begin())
    (code,) = examples("reference/python-transactions.md", "## Sending a transaction")
    for _ in range(2):
        exec(code, {})  # noqa: S102 - the page's own
    assert capsys.readouterr().out == "ACCEPTED\n" * 2


def test_writing_translatable_code() -> None:
    (code,) = examples("contributing/translating.md", "## Write translatable code")
    exec(code, {})  # noqa: S102 - the page's own


def test_writing_an_invoice(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    (code,) = examples("reference/python-invoices.md", "## Write an invoice")
    exec(code, {})  # noqa: S102 - the page's own
    assert Path("invoice.pdf").read_bytes().startswith(b"%PDF")


def test_sending_certificates(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """On the ledger of a smaller run, with its names and numbers in place of the example's."""
    run = call(
        "run",
        write_scenario(tmp_path),
        "--certificates",
        "granular",
        "--out",
        tmp_path / "out/green",
    )
    assert run.code == 0, run.err
    monkeypatch.chdir(tmp_path)
    code = (ROOT / "examples" / "certificates.py").read_text(encoding="utf-8")
    for shown, here in {
        "20160609": "7",
        "rural": "local",
        "2016-06-09": "2024-03-09",
        "1465466400": "1709985600",
        "1_783": "860",
        "h0-a-008": "home-1",
        "h0-a-045": "home-3",
        "pv.7": "pv.1",
    }.items():
        assert shown in code
        code = code.replace(shown, here)
    exec(code, {})  # noqa: S102 - the page's own
    assert capsys.readouterr().out.splitlines() == [
        "CORRECT_READING ACCEPTED",
        "ISSUE_CERTIFICATES BEYOND_METERED",
        "ISSUE_CERTIFICATES ACCEPTED",
        "LOCK_CERTIFICATES ACCEPTED",
        "FREE_CERTIFICATES ACCEPTED",
        "TRANSFER_CERTIFICATES ACCEPTED",
    ]


def test_a_contract_of_ones_own(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    assert call("init", "village").code == 0
    run = call("run", "village", "--market", "bilateral", "--out", "out/deals")
    assert run.code == 0, run.err
    example = runpy.run_path(str(ROOT / "examples" / "contract.py"))
    example["publish_offer"]()
    _, offer = call(
        "ledger", "offers", "out/deals", "--time-zone", "Europe/Berlin"
    ).out.splitlines()
    assert offer.split() == ["2024-06-09", "12:00", "1", "ben", "sell", "1.0", "0.20"]
    example["sign_contract"]()
    *sent, deal = capsys.readouterr().out.splitlines()
    assert (len(sent), {line.split()[-1] for line in sent}) == (5, {"ACCEPTED"})
    assert deal == "ada 1000 190000"


def test_the_index_of_decision_records_is_complete():
    folder = ROOT / "docs" / "adr"
    index = (folder / "README.md").read_text(encoding="utf-8")
    listed = set(re.findall(r"\]\(([\w-]+\.md)\)", index))
    assert listed == {path.name for path in folder.glob("*.md")} - {"README.md"}


def test_every_decision_record_that_the_source_names_exists():
    named = set(re.findall(r"\badr/[\w-]+\.md", "".join(read_sources().values())))
    assert "adr/consensus.md" in named
    assert [name for name in named if not (ROOT / "docs" / name).exists()] == []


def list_architecture_paths():
    """Yield the possible locations of each path that docs/architecture.md and its diagrams name."""
    source = ROOT / "src" / "gridpact"
    page = (ROOT / "docs" / "architecture.md").read_text(encoding="utf-8")
    for section in re.split(r"^#+ ", page, flags=re.MULTILINE):
        package = re.match(r"(\w+)/\n", section)
        bases = [ROOT, source, *([source / package[1]] if package else [])]
        for path in re.findall(r"`([^`]*/[^`]*|\w+\.py)`", section):
            yield [base / path for base in bases]
    for picture in re.findall(r"\]\((pictures/[\w-]+\.svg)\)", page):
        svg = (ROOT / "docs" / picture).read_text(encoding="utf-8")
        for path in re.findall(r'class="file"[^>]*>([^<]+)<', svg):
            yield [source / path]


def test_every_path_on_the_architecture_page_exists():
    paths = list(list_architecture_paths())
    assert [ROOT / "src/gridpact/markets/auction/matching.py"] in paths
    assert [options[-1] for options in paths if not any(map(Path.exists, options))] == []


def read_folder_docstring(folder):
    return ast.get_docstring(ast.parse((folder / "__init__.py").read_text(encoding="utf-8")))


def test_every_folder_has_a_docstring_whose_files_exist():
    for path in (ROOT / "src" / "gridpact").rglob("__init__.py"):
        docstring = read_folder_docstring(path.parent)
        assert docstring, path
        names = re.findall(r"`(\w+\.py)`", docstring)
        assert [name for name in names if not (path.parent / name).exists()] == [], path


@pytest.mark.parametrize(
    ("package", "layers"), [*FOLDER_LAYERS.items(), ("community", [*OFFICE_RANKS])]
)
def test_a_layered_package_lists_its_folders_in_the_enforced_order(package, layers):
    folder = ROOT / "src" / "gridpact" / package
    listed = re.findall(r"`(\w+)`", read_folder_docstring(folder))
    assert listed == [name for name in layers if name in listed]
    assert {path.parent.name for path in folder.glob("*/__init__.py")} <= set(listed)


def test_the_diagrams_are_up_to_date():
    diagrams = runpy.run_path(str(ROOT / "tools" / "draw_diagrams.py"))["draw_diagrams"]()
    files = (ROOT / "docs" / "pictures").glob("*.svg")
    stored = {path.name: path.read_text(encoding="utf-8") for path in files}
    assert stored == diagrams, "Run `python tools/draw_diagrams.py` or `make pictures`."


def test_the_make_targets_of_the_readme_exist():
    text = (ROOT / "README.md").read_text(encoding="utf-8")
    documented = set(re.findall(r"(?m)(?:^|`)make ([a-z-]+)", text))
    targets = re.findall(r"(?m)^([a-z-]+):", (ROOT / "Makefile").read_text(encoding="utf-8"))
    assert "test" in documented
    assert documented <= set(targets)


def test_make_help_lists_the_targets():
    command = ["make", "--silent", "--no-print-directory", "help"]
    output = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout
    targets = re.findall(r"(?m)^([a-z-]+):", (ROOT / "Makefile").read_text(encoding="utf-8"))
    assert {line.split()[0] for line in output.splitlines()} == set(targets) - {"test-list"}
