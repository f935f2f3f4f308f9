"""The checker page as a file: its permissions, and the completeness of its translations."""

import re
from pathlib import Path

import pytest
from litestar.testing import TestClient
from tests.unit.apps.cli.small_run import call

from gridpact.apps.web.checker import checker_page
from gridpact.apps.web.checker.texts import TEXTS

HOME = Path(__file__).parents[5] / "src" / "gridpact" / "apps" / "web" / "checker"


@pytest.mark.parametrize(("documents", "connects"), [("", "'none'"), ("documents/", "'self'")])
def test_nothing_runs_but_its_own_script(documents: str, connects: str) -> None:
    page = checker_page(documents)
    policy = re.search(r'Content-Security-Policy" content="([^"]*)"', page)
    assert policy is not None
    assert "default-src 'none'; script-src 'sha256-" in policy[1]
    assert f"connect-src {connects}" in policy[1]
    assert ("fetch(" in page) == bool(documents)
    assert not re.search(r"https?://", page)


def test_the_command_writes_the_page_for_the_disk(tmp_path: Path) -> None:
    path = tmp_path / "check.html"
    assert call("ledger", "checker", path).code == 0
    assert path.read_text("utf-8") == checker_page()


def test_a_server_shows_the_page_with_the_pages_own_policy(visitor: TestClient) -> None:
    """That of other pages would stop its script."""
    answer = visitor.get("/check?document=2026-0001")
    assert "default-src 'none'; script-src 'sha256-" in answer.text
    assert answer.headers["content-security-policy"] == "frame-ancestors 'none'"


def test_a_server_offers_the_offline_page_as_a_file(visitor: TestClient) -> None:
    answer = visitor.get("/check/offline")
    assert answer.text == checker_page()
    assert answer.headers["content-disposition"].startswith("attachment")


def test_every_translation_key_exists_and_is_used() -> None:
    source = "".join(
        path.read_text("utf-8") for path in [*HOME.glob("scripts/*.js"), HOME / "page.html"]
    )
    said = set(re.findall(r'say\("([\w.-]+)"', source)) | set(
        re.findall(r'data-say="(\w+)"', source)
    )
    assert said <= set(TEXTS)
    reasons = set(re.findall(r'"([a-z][a-z-]+)"', source))
    titles = {key.removesuffix(".title") for key in TEXTS if key.endswith(".title")}
    assert titles <= reasons
