"""Run the tutorials that start processes, command by command in a shell."""

import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.support.node_runs import wait_until
from tests.support.tutorials import BLOCK, DOCS, follow, runner, shell

from gridpact.core.model import SlotState
from gridpact.node.rpc import rpc_socket_path
from gridpact.node.rpc.server import is_listening
from gridpact.node.runtime.ports import free_ports
from gridpact.operations.view import read_ledger


@contextmanager
def shell_for_jobs(folder: Path) -> Iterator[Callable[[str], str]]:
    """Yield a shell that leaves `gridpact` to this process, unless it runs in the background."""
    with shell(folder) as in_shell:

        def run(command: str) -> str:
            is_own = command.startswith("gridpact") and not command.endswith("&")
            return (runner(folder) if is_own else in_shell)(command)

        yield run


def test_first_steps_of_a_researcher(tmp_path: Path) -> None:
    """With a package that is installed beside gridpact, so in processes that begin after that."""
    with shell(tmp_path) as run:
        follow("tutorials/first-market.md", tmp_path, run)


def test_the_demo_day_prints_the_documented_figures(tmp_path):
    page = (DOCS / "tutorials/demo-day.md").read_text(encoding="utf-8")
    [excerpt] = [text for kind, _, text in BLOCK.findall(page) if kind == "text"]
    with shell_for_jobs(tmp_path) as run:
        output = " ".join(run("gridpact run --out out/day --verbose").split())
        assert [line for line in excerpt.splitlines() if " ".join(line.split()) not in output] == []
        follow("tutorials/demo-day.md", tmp_path, run)


def test_first_steps_of_a_consortium(tmp_path):
    ports, in_process = free_ports("127.0.0.1", 5), runner(tmp_path)

    def list_trading_slots():
        with read_ledger(tmp_path / "coop/ledger") as view:
            return {key for key, slot in view.scan("slot/", SlotState).items() if slot.trades}

    with shell_for_jobs(tmp_path) as in_shell:

        def run(command):
            command = re.sub(r"(?<=--port )710(\d)", lambda m: str(ports[int(m[1]) - 1]), command)
            if command.startswith("gridpact community members"):
                wait_until(lambda: is_listening(rpc_socket_path(tmp_path / "sonnfeld")))
            return in_shell(f"{command} || true" if command.startswith("grep") else command)

        follow("tutorials/first-consortium.md", tmp_path, run, repeated=("grep", "tail"))
        wait_until(lambda: "validator stopped" in (tmp_path / "town.log").read_text())
        assert not any(is_listening(rpc_socket_path(tmp_path / name)) for name in ("town", "bank"))
        # One slot may have cleared before the town stopped, and reached this ledger only later.
        before = list_trading_slots()
        wait_until(lambda: len(list_trading_slots() - before) >= 3, pause_s=1)
    assert "ok" in in_process("gridpact ledger audit coop/ledger")
