"""The parts of the Ethereum study that run without a virtual machine."""

from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import call

from gridpact.papers.wang24.auction.year import load_year
from gridpact.papers.wang24.ethereum.day import honest_day
from gridpact.papers.wang24.ethereum.evm_client import SETTING
from gridpact.papers.wang24.ethereum.gas import Gas
from gridpact.papers.wang24.ethereum.study import Comparison, LedgerDay, study_of

SUNNY = 160
"""A day of the year."""


def test_without_the_environment_the_command_says_how_to_get_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(SETTING, str(tmp_path))
    done = call("lab", "study", "ethereum", "--out", tmp_path / "out")
    assert done.code == 2
    assert "make ethereum" in done.err
    assert not (tmp_path / "out").exists()


def test_a_year_is_the_gas_of_all_its_slots() -> None:
    gas = Gas(100, 90, order=50_000, order_of_day=20_000, clearing=2_000_000, settlement=1_000_000)
    compared = [Comparison("trades", "a node", 1_000, 0)]
    study = study_of(compared, honest_day(load_year(), SUNNY), [gas], LedgerDay(10.0, 0.5))
    *_, costs, ledger = study.tables
    hours, quarters = costs.rows
    # 8,760 x 8,000,000 gas, or x 5,000,000 if a day's orders share one transaction.
    assert hours[1:] == ("70", "44")
    assert quarters[1:] == ("280", "175")
    assert ledger.rows[0][1:] == ("1.01", "0.18")
    assert costs.title in study.html
