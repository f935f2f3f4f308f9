"""The pages in docs/papers: their commands and modules exist, and their examples run."""

import csv
import json
import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest
import typer

from gridpact.apps.cli import app
from gridpact.apps.cli.lab.study import STUDIES
from gridpact.community.trading.validators import VOTING_POLICIES
from gridpact.consensus.engines import ENGINES
from gridpact.consensus.raft import Profile
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.core.registry import MARKETS
from gridpact.lab.demo_village.presets import PAPERS
from gridpact.lab.faulty_providers import KINDS
from gridpact.lab.simulator.schedule import PROTOCOLS
from gridpact.simulation.scenario.loader import BUILTIN

ROOT = Path(__file__).resolve().parents[2]
MARKET = "Run the paper's market"
KEYS = ("xiong23", "wang24", "sun23", "cesdt23", "aeps22")
CHOICES = {
    "name": (*STUDIES, *KEYS),
    "protocol": PROTOCOLS,
    "--certificates": SCHEMES,
    "--child-engine": ENGINES,
    "--engine": ENGINES,
    "--market": MARKETS,
    "--paper": PAPERS,
    "--penalties": ("ours", "paper"),
    "--profile": [profile.value for profile in Profile],
    "--providers": ("honest", *KINDS),
    "--rule": ("deviations=true",),
    "--voting": VOTING_POLICIES,
}
"""Valid values by parameter. The parser takes any text, and each command checks it only later."""
FREE_VALUE = re.compile(r"[A-Z]+|[\d.]+|out/.+")
"""A placeholder, a number or an output file."""
WITHOUT_OTHER_EXTRAS = """
import sys
sys.modules.update(dict.fromkeys(
    "aiomqtt distributed gymnasium highspy hypothesis pandapower pandas pettingzoo "
    "pvlib pyarrow serial simbench sklearn".split()
))
from gridpact.apps.cli import main
main()
"""
"""The command, without the packages that `make demo` does not install."""


def read_page(key: str) -> str:
    return (ROOT / "docs" / "papers" / f"{key}.md").read_text("utf-8")


def read_example(key: str, heading: str = "Try it") -> str:
    """Return the command under a heading of a page."""
    (line,) = re.findall(rf"## {heading}\n+```\n(.+)\n```", read_page(key))
    return line


def list_commands(key: str) -> list[str]:
    """List a page's commands, and complete those that it gives only as options."""
    page, example = read_page(key), read_example(key)
    commands = [example, read_example(key, MARKET), *re.findall(r"`(gridpact [^`]+)`", page)]
    founding = re.findall(r"\| \[?Yes[^|]*, with (`--[^|]+) \|$", page, re.MULTILINE)
    for options in re.findall(r"`(--[^`]+)`", page):
        is_founding = any(f"`{options}`" in cell for cell in founding)
        start = "gridpact community init FOLDER" if is_founding else example
        commands.append(f"{start} {options}")
    return commands


def find_wrong_words(line: str) -> list[str]:
    """Return the words of a command line that the command tree does not accept."""
    _, *words = shlex.split(line)
    command = typer.main.get_command(app)
    while hasattr(command, "commands"):
        name = words.pop(0) if words else "(no subcommand)"
        command = command.get_command(typer.Context(command), name)
        if command is None or command.hidden:
            return [name]
    options = {name: param for param in command.params for name in param.opts if name[0] == "-"}
    arguments = [param for param in command.params if param.opts[0][0] != "-"]
    wrong = []
    while words:
        word = words.pop(0)
        if word in options:
            if words and not options[word].is_flag and not is_valid(word, value := words.pop(0)):
                wrong.append(value)
        elif word[0] == "-" or not arguments or not is_valid(arguments.pop(0).name, word):
            wrong.append(word)
    return wrong + [argument.name for argument in arguments if argument.required]


def is_valid(parameter: str, value: str) -> bool:
    if parameter in CHOICES:
        return all(choice in CHOICES[parameter] for choice in value.split(","))
    if parameter == "scenario" and value in {"aeps22", *BUILTIN}:
        return True
    return bool(FREE_VALUE.fullmatch(value)) or (ROOT / value).is_file()


def find_missing_modules(page: str) -> list[str]:
    modules = re.findall(r"`([\w/]+(?:/|\.py))`", page)
    assert modules
    return [module for module in modules if not (ROOT / "src/gridpact" / module).exists()]


@pytest.mark.parametrize("key", KEYS)
def test_every_command_and_module_of_a_page_exists(key):
    commands = list_commands(key)
    assert len(commands) > 5
    assert {line: wrong for line in commands if (wrong := find_wrong_words(line))} == {}
    assert find_missing_modules(read_page(key)) == []


@pytest.mark.parametrize("key", KEYS)
def test_the_readme_has_the_command_that_opens_each_page(key):
    command = read_page(key).split("\n\n")[1].strip("`\n ")
    assert find_wrong_words(command) == []
    assert f"`{command}`" in (ROOT / "README.md").read_text("utf-8")


@pytest.mark.parametrize(
    ("line", "wrong"),
    [
        ("gridpact lab simulate raft", "simulate"),
        ("gridpact study tracing", "study"),  # the group is missing
        ("gridpact market clear requests FILE", "requests"),
        ("gridpact lab study carbon", "carbon"),
        ("gridpact run --loud", "--loud"),
        ("gridpact run --market barter", "barter"),
        ("gridpact run examples/papers/none.toml", "examples/papers/none.toml"),
        ("gridpact market outsource FILE --providers honest,lazy", "honest,lazy"),
        ("gridpact community election FOLDER MEMBER", "MEMBER"),
        ("gridpact community election", "folder"),
    ],
)
def test_a_wrong_command_is_found(line, wrong):
    assert find_wrong_words(line) == [wrong]


def test_a_wrong_module_is_found():
    page = "| `consensus/raft/`, `consensus/paxos/` | `core/units.py`, `core/unit.py` |"
    assert find_missing_modules(page) == ["consensus/paxos/", "core/unit.py"]


@pytest.fixture
def try_example(tmp_path):
    """Return a function that runs a page's example as after `make demo`, and returns its JSON."""
    for name in ("examples", "src"):
        (tmp_path / name).symlink_to(ROOT / name)
    (tmp_path / "out").mkdir()

    def run(key):
        _, *words = shlex.split(read_example(key))
        command = [sys.executable, "-c", WITHOUT_OTHER_EXTRAS, *words, "--json"]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout)

    return run


def test_the_defaulting_seller_pays_and_loses_credit(try_example):
    members = try_example("xiong23")["members"]
    assert members["bakery"]["damages_nano"] == -members["wind"]["damages_nano"] == 6_400_000_000
    assert members["wind"]["fines_nano"] == -1_280_000_000
    assert members["solar"]["fine_shares_nano"] == members["dairy"]["fine_shares_nano"] > 0
    credit = {name: totals["credit_micro"] / 1e6 for name, totals in members.items()}
    assert credit == {"wind": 30, "bakery": 75, "solar": 75, "dairy": 75}


def test_the_auction_trades_in_both_stages(try_example, tmp_path):
    try_example("wang24")
    rows = csv.DictReader((tmp_path / "out/trades.csv").read_text("utf-8").splitlines())
    trades = [(row["stage"], row["energy_wh"], row["price_sum_micro_per_kwh"]) for row in rows]
    assert trades == [("1", "3000", "1120000"), ("1", "2000", "1080000"), ("2", "2000", "1100000")]


def test_the_four_buses_get_their_carbon(try_example):
    traced = try_example("sun23")
    assert [round(bus["t_per_mwh"], 2) for bus in traced["buses"]] == [0.17, 0.74, 0.43, 0.24]
    assert traced["allocation"]["residual_ug"] == 0


def test_consumers_and_generators_gain_by_requests(try_example):
    groups = try_example("cesdt23")["groups"]
    for name in ("consumers", "with_generation"):
        assert groups[name]["members"] == 6
        assert groups[name]["cost_nano"] < groups[name]["cost_without_nano"]


def test_four_microgrids_gain_equally(try_example):
    gains = [site["gain"] for site in try_example("aeps22")["microgrids"].values()]
    assert gains == pytest.approx([2275.53] * 4, abs=0.5)
