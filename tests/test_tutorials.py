"""Run each tutorial command by command; the browser steps are tested in `services/`."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from tests.support.tutorials import BLOCK, DOCS, follow, runner, shell


@pytest.mark.usefixtures("quick_keys")
def test_first_steps_of_a_community(tmp_path: Path) -> None:
    follow("tutorials/first-invoices.md", tmp_path, runner(tmp_path))


@pytest.mark.studies
def test_first_steps_of_validators(tmp_path: Path) -> None:
    with shell(tmp_path) as run:
        follow("tutorials/first-validators.md", tmp_path, run)


@pytest.mark.studies
def test_first_steps_of_a_researcher(tmp_path: Path) -> None:
    """With a package that is installed beside gridpact, so in processes that begin after that."""
    with shell(tmp_path) as run:
        follow("tutorials/first-market.md", tmp_path, run)


@pytest.mark.studies
def test_the_demo_day_prints_the_documented_figures(tmp_path):
    page = (DOCS / "tutorials/demo-day.md").read_text(encoding="utf-8")
    [excerpt] = [text for kind, _, text in BLOCK.findall(page) if kind == "text"]
    with shell(tmp_path) as run:
        output = " ".join(run("gridpact run --out out/demo").split())
        assert [line for line in excerpt.splitlines() if " ".join(line.split()) not in output] == []
        follow("tutorials/demo-day.md", tmp_path, run)


@pytest.mark.studies
def test_the_commands_of_the_readme(tmp_path):
    with shell(tmp_path) as run:
        follow("../README.md", tmp_path, run)


@pytest.mark.usefixtures("quick_keys")
def test_first_steps_of_a_trading_community(tmp_path):
    run = runner(tmp_path)

    def run_with_check_code(command):
        if "CODE" in command:
            issued = (tmp_path / "sonnfeld/documents/2024-06/issued.json").read_text("utf-8")
            command = command.replace("CODE", re.findall(r'"check_code": "(.+)"', issued)[-1])
        return run(command)

    follow("tutorials/first-trades.md", tmp_path, run_with_check_code)
    issued = (tmp_path / "sonnfeld/documents/2024-06/issued.json").read_text("utf-8")
    assert "Energy bought, from your orders" in issued
