"""The tree of commands: what is visible, suggestions and shell completion."""

import ast
import os
import re
import subprocess
import sys
from pathlib import Path
from zipfile import ZipFile

import pytest
from tests.unit.apps.cli.small_run import call
from tools.reference.commands import describe_commands
from typer.main import get_command

from gridpact.apps.cli import app
from gridpact.apps.cli.tree import ROOT

REPOSITORY = Path(__file__).parents[4]
GROUPS = ["", "community", "community bank", "market", "ledger", "validator", "lab"]


def find(words):
    command = get_command(app)
    for word in words.split():
        command = command.get_command(None, word)
    return command


def list_visible(words):
    group = find(words)
    return [name for name in group.list_commands(None) if not group.get_command(None, name).hidden]


def test_at_most_eighteen_commands_are_visible():
    assert len(list_visible("")) <= 18
    assert list_visible("community")[:2] == ["try", "init"]


def test_only_the_packages_update_is_hidden():
    hidden = [
        f"{group} {name}"
        for group in (*GROUPS, "server")
        for name in set(find(group).list_commands(None)) - set(list_visible(group))
    ]
    assert hidden == ["server update"]


def test_the_help_of_community_begins_with_the_commands_of_a_month():
    introduction = " ".join(call("community", "--help").out.partition("Options")[0].split())
    for name in ("import", "status", "run", "bank import"):
        assert f" {name} " in introduction
        assert not find(f"community {name}").hidden


@pytest.mark.parametrize("group", GROUPS)
def test_each_summary_fits_on_one_line_of_80_columns(group):
    names = list_visible(group)
    longest = max(len(find(f"{group} {name}").short_help) for name in names)
    assert max(map(len, names)) + longest + len("│    │") <= 80


@pytest.mark.parametrize(
    ("typed", "suggested"),
    [
        ("audti", "ledger audit"),
        ("comunity", "community"),
        ("backup", "community backup"),
        ("audit", "ledger audit"),
        ("load", "lab load-test"),
        ("community refund", "bank refund"),
    ],
)
def test_a_mistyped_command_gets_visible_suggestions(typed, suggested):
    result = call(*typed.split())
    assert result.code == 2
    _, *suggestions = re.findall(r"'([^']+)'", " ".join(result.err.split("Error")[1].split()))
    assert suggestions[0] == suggested


@pytest.mark.parametrize("name", ["usb", "usb/sonnfeld-1", "backup.zip"])
def test_a_backup_given_as_a_snapshot_leads_to_the_page_on_backups(tmp_path, name):
    (tmp_path / "usb/sonnfeld-1").mkdir(parents=True)
    (tmp_path / "usb/sonnfeld-1/community.toml").touch()
    with ZipFile(tmp_path / "backup.zip", "w") as archive:
        archive.writestr("sonnfeld/community.toml", "")
    for more in ([], ["new"]):
        result = call("ledger", "from-snapshot", name, *more, cwd=tmp_path)
        assert result.code == 2
        assert "gridpact manual backups" in " ".join(result.err.split())
    assert not (tmp_path / "new").exists()


def test_the_reference_describes_every_visible_command():
    blocks = describe_commands(get_command(app))
    headings = {block.split("`")[1] for block in blocks if re.match("#+ `", block)}
    assert headings >= {" ".join(["gridpact", *path]) for path, _ in ROOT.walk()}


def complete(shell, line):
    """Ask for completions as a shell's script does; return them and the imported modules."""
    code = (
        "import atexit, sys\n"
        "from gridpact.apps.cli import app\n"
        "atexit.register(lambda: print(*sys.modules, file=sys.stderr))\n"
        "app(prog_name='gridpact')\n"
    )
    line = f"gridpact {line}"
    environment = os.environ | {
        "_GRIDPACT_COMPLETE": f"complete_{shell}",
        "COMP_WORDS": line,
        "COMP_CWORD": str(line.count(" ")),
        "_TYPER_COMPLETE_ARGS": line,
        "_TYPER_COMPLETE_FISH_ACTION": "get-args",
    }
    process = subprocess.run(
        [sys.executable, "-c", code], env=environment, capture_output=True, text=True, check=True
    )
    pattern = r'"([\w-]+)":"' if shell == "zsh" else r"(?m)^[\w-]+"
    return re.findall(pattern, process.stdout), set(process.stderr.split())


@pytest.mark.parametrize(
    ("shell", "line"), [("bash", ""), ("zsh", "community "), ("fish", "community bank ")]
)
def test_completion_offers_the_visible_commands_without_importing_them(shell, line):
    names, modules = complete(shell, line)
    assert names == list_visible(line)
    assert not modules & {command.path.split(":")[0] for _, command in ROOT.walk()}


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("--ver", ["--verbose", "--version"]),
        ("community bank list sonnfeld --un", ["--unmatched"]),
        ("validator signer ro", ["rotate"]),
    ],
)
def test_completion_offers_options_and_the_commands_of_nested_groups(line, expected):
    assert complete("bash", line)[0] == expected


def read_texts(path):
    """Return a file's text or, of Python source, its strings with their parts joined."""
    text = path.read_text("utf-8")
    if path.suffix != ".py" or "gridpact" not in text:
        return text
    nodes = ast.walk(ast.parse(text))
    strings = (n.value for n in nodes if isinstance(n, ast.Constant) and isinstance(n.value, str))
    lists = re.findall(r"shlex\.join\(\s*\[.gridpact., ['\"]([\w-]+)", text)
    hints = re.findall(r"command_line\(\s*['\"]([\w-]+)", text)
    commands = [*(f"gridpact {n}" for n in lists), *(f"community {n}" for n in hints)]
    return "\0".join([*strings, *commands])


@pytest.mark.parametrize(
    "places",
    [("src", "deploy", "examples", "Makefile"), ("docs", "README.md", "CONTRIBUTING.md")],
    ids=["messages", "manual"],
)
def test_no_text_leaves_out_the_group_of_a_command(places):
    groups = "market", "ledger", "validator", "lab"
    names = {path[1] for path, _ in ROOT.walk() if path[0] in groups} - set(ROOT.visible)
    ungrouped = re.compile(
        # "a gridpact snapshot" is prose, and "the line `gridpact snapshot`" begins a file.
        rf"(?<!\ba )(?<!line `)(?<![\w.-])gridpact(?: -v| --verbose)?\s+(?:{'|'.join(names)})"
        r"(?![\w-])"
    )
    suffixes = {".py", ".md", ".html", ".po", ".toml", ".yml", ".ipynb", ".service", ".js"}
    paths = [REPOSITORY / place for place in places if (REPOSITORY / place).is_file()]
    for place in places:
        paths += (path for path in (REPOSITORY / place).rglob("*") if path.suffix in suffixes)
    uses = [
        (str(path.relative_to(REPOSITORY)), use)
        for path in paths
        for use in ungrouped.findall(read_texts(path))
    ]
    assert uses == []
