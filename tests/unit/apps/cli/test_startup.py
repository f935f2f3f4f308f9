"""A command imports no unnecessary modules and opens no unnecessary files."""

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import call

import gridpact
from gridpact.apps.cli.tree import ROOT
from gridpact.node import LedgerStore

VILLAGE = Path(gridpact.__file__).parent / "data/templates/village/scenario.toml"
MODULES = {" ".join(path): command.path.split(":")[0] for path, command in ROOT.walk()}


def list_imports(*arguments):
    """Run a command in a new interpreter, and return the modules that it imported."""
    code = (
        "import atexit, json, sys\n"
        "from gridpact.apps.cli import main\n"
        "atexit.register(lambda: print(json.dumps(list(sys.modules))))\n"
        "main()\n"
    )
    process = subprocess.run(
        [sys.executable, "-c", code, *map(str, arguments)],
        capture_output=True,
        text=True,
        check=False,
    )
    assert process.returncode == 0, process.stderr
    return set(json.loads(process.stdout.splitlines()[-1]))


def test_version_imports_no_command():
    assert not list_imports("--version") & {*MODULES.values(), "structlog"}


@pytest.mark.parametrize("group", ["", "community", "market", "ledger", "validator", "lab"])
def test_help_imports_no_numerical_library(group):
    imported = list_imports(*group.split(), "--help")
    assert not imported & {"numba", "numpy", "plotly", "polars"}


def test_a_small_run_imports_neither_numba_nor_another_command(tmp_path):
    imported = list_imports("--verbose", "run", "--engine", "memory", "--out", tmp_path / "run")
    assert json.loads((tmp_path / "run/run.json").read_text("utf-8"))["carbon"]
    assert "numba" not in imported
    assert imported & set(MODULES.values()) == {MODULES["run"]}


def test_a_signer_imports_structlog_only_after_it_has_excluded_rich():
    code = "import sys, gridpact.node.signer; sys.exit('structlog' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", code], check=False).returncode == 0


def test_a_command_of_a_group_imports_no_other():
    imported = list_imports("community", "bank", "list", "--help")
    assert imported & set(MODULES.values()) == {MODULES["community bank list"]}


def test_verifying_a_proof_file_imports_no_invoicing_library(tmp_path):
    assert call("run", VILLAGE, "--out", tmp_path / "run").code == 0
    proof = tmp_path / "ada.proof"
    printed = call("ledger", "prove", tmp_path / "run/ledger", "--bill", "ada", "-o", proof).out
    imported = list_imports("verify", proof, "--root", re.findall(r"--root (\w+)", printed)[-1])
    assert not imported & {"gridpact.community.invoicing", "stdnum", "lxml", "numpy"}


def test_a_run_does_not_open_its_ledger_for_each_bill(tmp_path, monkeypatch):
    original, folders = LedgerStore.open, []

    def record_open(folder, **options):
        folders.append(folder)
        return original(folder, **options)

    monkeypatch.setattr(LedgerStore, "open", record_open)
    assert call("run", VILLAGE, "--out", tmp_path / "run").code == 0
    assert len(folders) == 3  # for trading, for the result, and for the reports
