"""Run the tutorials of a sharing and of a trading community, command by command."""

import re
from pathlib import Path

import pytest
from tests.support.tutorials import follow, runner


@pytest.mark.usefixtures("quick_keys")
def test_first_steps_of_a_community(tmp_path: Path) -> None:
    follow("tutorials/first-invoices.md", tmp_path, runner(tmp_path))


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
