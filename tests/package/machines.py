"""Debian machines under systemd-nspawn, on a bridge that leads nowhere else."""

import json
import os
import signal
import subprocess
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

from tests.support.waiting import HANG_S

BRIDGE = "machines"
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root", "LANG": "C.UTF-8"}


def configure_network(*commands: str) -> None:
    command = ["ip", "-batch", "-"]
    subprocess.run(command, input="\n".join(commands), text=True, env=ENVIRONMENT, check=True)


def create_bridge() -> None:
    assert not Path("/proc/net/route").read_text().splitlines()[1:], "Run `make try-package`."
    configure_network(
        "link set lo up",
        f"link add name {BRIDGE} up type bridge",
        f"address add 10.0.0.254/24 dev {BRIDGE}",
    )


class Machine:
    """A root whose changes lie in a folder of their own, above read-only layers."""

    def __init__(self, folder: Path, layers: list[Path], number: int = 1) -> None:
        self.folder, self.address = folder, f"10.0.0.{number}"
        self._layers = ":".join(map(str, layers))
        self._init = 0

    def boot(self) -> None:
        self.folder.mkdir(exist_ok=True)
        (self.folder / "pid").write_text("")
        command = [Path(__file__).with_name("boot"), self.folder, self._layers]
        with (self.folder / "console.log").open("a") as log:
            self._process = subprocess.Popen(
                command, stdout=log, stderr=log, env=ENVIRONMENT, start_new_session=True
            )
        self._init = self.wait_until(self._find_init)
        self.wait_until(self.locate("/run/dbus/system_bus_socket").exists)
        configure_network(
            f"link add name port{self._init} type veth peer name eth0 netns {self._init}",
            f"link set dev port{self._init} master {BRIDGE} up",
            f"neighbour flush dev {BRIDGE}",  # An earlier machine may have had this address.
        )
        self.run(f"ip address add {self.address}/24 dev eth0; ip link set eth0 up")
        self.try_run("systemctl is-system-running --wait")

    def wait_until(self, condition: Callable[[], Any], interval_s: float = 0.2) -> Any:
        """Return the first true result, and fail at once if the machine ends."""
        deadline_s = time.monotonic() + HANG_S
        while not (result := condition()):
            assert time.monotonic() < deadline_s
            with suppress(subprocess.TimeoutExpired):
                self._process.wait(interval_s)
                raise AssertionError((self.folder / "console.log").read_text())
        return result

    def _find_init(self) -> int:
        if not (parent := (self.folder / "pid").read_text().strip()):
            return 0
        command = ["pgrep", "--parent", parent, "--exact", "systemd"]
        return int(subprocess.run(command, capture_output=True, check=False).stdout or 0)

    def power_off(self) -> None:
        if self._init:
            self.try_run("journalctl >journal.log")
            os.kill(self._init, signal.SIGRTMIN + 4)  # systemd's signal for an orderly shutdown
            self._init = 0
            self._process.wait(HANG_S)

    def restart(self) -> None:
        self.power_off()
        self.boot()

    def locate(self, path: str) -> Path:
        """Return where this process finds one of the machine's files, by default in /root."""
        return Path(f"/proc/{self._init}/root{Path('/root', path)}")

    def try_run(self, script: str, **variables: str) -> subprocess.CompletedProcess[str]:
        """Run shell commands as the machine's root, and print them with their output."""
        enter = ["nsenter", "--target", str(self._init), "--all"]
        result = subprocess.run(
            [*enter, "sh", "-ec", f"cd; {script}"],
            env=ENVIRONMENT | variables,
            input="",
            capture_output=True,
            text=True,
            timeout=3 * HANG_S,
            check=False,
        )
        print(f"{self.folder.name}# {script}\n{result.stdout}{result.stderr}", end="")  # noqa: T201
        return result

    def run(self, script: str, **variables: str) -> str:
        """Run shell commands that must succeed, and return their output."""
        result = self.try_run(script, **variables)
        assert result.returncode == 0, result.stderr
        return result.stdout

    def is_active(self, unit: str) -> bool:
        return self.try_run(f"systemctl is-active {unit}").returncode == 0

    def list_communities(self) -> dict[str, dict[str, Any]]:
        rows = json.loads(self.run("gridpact server list --json"))["communities"]
        return {row["name"]: row for row in rows}
