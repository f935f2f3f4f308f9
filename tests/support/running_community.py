"""A trading community on four validators, run by the processes that its users would start."""

import json
import os
import re
import signal
import subprocess
import sys
import threading
import time
from contextlib import contextmanager, suppress
from pathlib import Path

from tests.support.node_runs import wait_until
from tests.support.trading_community import run
from tests.support.waiting import HANG_S

METER_SETTINGS = """
device = "device.toml"
slot_minutes = 60
[mqtt]
publish = false
[source]
kind = "file"
path = "{path}"
every_s = 0.1
"""


class Processes:
    """Named `gridpact` commands that run in the background, with their logs in one folder."""

    def __init__(self, logs):
        self._logs = logs
        self._commands, self._running, self._groups = {}, {}, []

    def start(self, name, *arguments, module="gridpact", program=None):
        """Start a command; without arguments, the one that had this name before.

        Args:
            program: an executable to run in place of the module, such as an earlier release.
        """
        self._commands[name] = arguments = arguments or self._commands[name]
        launcher = [program] if program else [sys.executable, "-m", module]
        command = [*launcher, *map(str, arguments)]
        with (self._logs / f"{name}.log").open("ab") as log:
            process = subprocess.Popen(command, stdout=log, stderr=log, start_new_session=True)
        self._running[name] = process
        self._groups.append(process.pid)

    def kill(self, name):
        """Send SIGKILL to the command alone, so that its children must end by themselves."""
        self.stop(name, signal.SIGKILL)

    def send_signal(self, name, number):
        self._running[name].send_signal(number)

    def stop(self, name, number=signal.SIGTERM):
        process = self._running.pop(name)
        process.send_signal(number)
        process.wait()

    def wait(self, name):
        """Wait until a command ends by itself, and return its exit code."""
        code = self._running[name].wait(HANG_S)
        del self._running[name]
        return code

    def read_log(self, name):
        return (self._logs / f"{name}.log").read_text()

    def read_processor_s(self, name):
        """Return the processor time that a running command and its children have used."""
        return _count_ticks(self._running[name].pid) / os.sysconf("SC_CLK_TCK")

    @contextmanager
    def measure_usage(self):
        """Yield the peak memory and processor time of each command and child, kept up to date.

        It samples /proc, because the peak that `wait4` reports is at least that of this process.
        """
        usage, stop = {}, threading.Event()

        def sample():
            while not stop.wait(0.25):
                for name, process in list(self._running.items()):
                    _sample_usage(usage, name, process.pid)

        thread = threading.Thread(target=sample)
        thread.start()
        try:
            yield usage
        finally:
            stop.set()
            thread.join()

    def wait_until(self, condition):
        """Wait for a condition, and fail as soon as a command ends by itself."""

        def check():
            for name, process in self._running.items():
                assert process.poll() is None, self.read_log(name)[-3000:]
            return condition()

        wait_until(check, pause_s=0.25)

    def close(self):
        """Kill all commands and whatever they have started."""
        for group in self._groups:
            with suppress(ProcessLookupError):
                os.killpg(group, signal.SIGKILL)
        for process in self._running.values():
            process.wait()
        self._running, self._groups = {}, []


def _count_ticks(pid):
    folder, ticks = Path(f"/proc/{pid}"), 0
    with suppress(OSError):  # A child or thread may have ended.
        # These are the user and system times of the process, and of its children that have ended.
        ticks = sum(map(int, (folder / "stat").read_text().rpartition(")")[2].split()[11:15]))
        for path in folder.glob("task/*/children"):
            ticks += sum(map(_count_ticks, path.read_text().split()))
    return ticks


def _sample_usage(usage, name, pid):
    folder = Path(f"/proc/{pid}")
    with suppress(OSError):  # The process may have ended.
        if peak := re.search(r"VmHWM:\s*(\d+) kB", (folder / "status").read_text()):
            ticks = (folder / "stat").read_text().rpartition(")")[2].split()[11:13]
            processor_s = sum(map(int, ticks)) // os.sysconf("SC_CLK_TCK")
            usage[name] = {"peak_mb": int(peak[1]) // 1024, "processor_s": processor_s}
        for path in folder.glob("task/*/children"):
            for child in path.read_text().split():
                _sample_usage(usage, f"{name}, child {child}", child)


def set_up_meter(folder, member, port, *, has_own_key):
    """Give a member a meter program, and return the folder of its files."""
    home = folder.parent / member
    home.mkdir()
    address = f"http://127.0.0.1:{port}"
    run("community", "meter", folder, member, "--server", address, "-o", home / "device.toml")
    settings = METER_SETTINGS.format(path=home / "registers.log")
    if has_own_key:
        run("meter", "key", home / "member.key")
        run("community", "key", folder, "--member", member, "--public-key", home / "member.key")
        settings += '[orders]\nkey = "member.key"\n'
    (home / "meter.toml").write_text(settings)
    (home / "registers.log").touch()
    return home


@contextmanager
def count_energy(powers_kw, speed):
    """Append rising registers to each meter's file, as long as the block runs.

    Args:
        powers_kw: the constant import and export by the meter's folder.
        speed: market seconds per second.
    """
    stop, started = threading.Event(), time.monotonic()

    def write():
        while not stop.wait(0.1):
            hours = (time.monotonic() - started) * speed / 3600
            for home, powers in powers_kw.items():
                import_kwh, export_kwh = (round(1000 + power * hours, 3) for power in powers)
                with (home / "registers.log").open("a") as file:
                    print(json.dumps({"E_in": import_kwh, "E_out": export_kwh}), file=file)

    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()
