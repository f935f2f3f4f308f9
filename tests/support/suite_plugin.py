"""The pytest plug-in that runs one part of the suite, times its files and explains failures."""

from __future__ import annotations

import ctypes
import os
import platform
import shlex
import struct
import sys
from collections import Counter, defaultdict
from collections.abc import Generator
from pathlib import Path

import pytest
from tests.support import suite
from tests.support.searches import FULL_SIZE_SETTING, IS_FULL

TIME_SLICES_MS = {"quick": 50, "services": 10, "rest": 50}
"""A process with a shorter slice interrupts the others, as the services must for their timeouts."""
SCHED_SETATTR = {"x86_64": 314, "aarch64": 274}
"""The number of the system call, which only recent C libraries wrap."""


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--part",
        choices=suite.PARTS,
        help="run this part of the suite, unless paths are given; see tests/support/suite.py",
    )


def pytest_configure(config: pytest.Config) -> None:
    if config.option.part and config.args_source != pytest.Config.ArgsSource.ARGS:
        config.pluginmanager.register(PartRunner(config.option.part, config.rootpath))
        request_time_slice(TIME_SLICES_MS[config.option.part])


def request_time_slice(slice_ms: int) -> None:
    """Ask Linux to switch less often between this process, with its children, and other ones.

    Each switch costs Python the contents of the processor's caches. Kernels before 6.12 ignore the
    request, and a failure is harmless too.
    """
    if sys.platform == "linux" and (number := SCHED_SETATTR.get(platform.machine())):
        # The fields are size, policy, flags, nice, priority, runtime, deadline and period.
        fields = 48, os.SCHED_OTHER, 0, os.nice(0), 0, slice_ms * 10**6, 0, 0
        ctypes.CDLL(None).syscall(number, 0, struct.pack("IIQiIQQQ", *fields), 0)


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """Print the command that repeats each failure."""
    reports = terminalreporter.getreports("failed") + terminalreporter.getreports("error")
    if reports:
        terminalreporter.section("to repeat a failure")
    setting = f"{FULL_SIZE_SETTING}=1 " if IS_FULL else ""
    part = "--part rest " if terminalreporter.config.option.part == "rest" else ""  # for the forks
    for test in dict.fromkeys(report.nodeid for report in reports):
        terminalreporter.line(f"{setting}.venv/bin/python -m pytest {part}{shlex.quote(test)}")


def read_processor_s() -> float:
    """Return the processor time of this process and of the children that it has waited for."""
    return sum(os.times()[:4])


class PartRunner:
    """Collects only the files of one part, and records what they cost."""

    def __init__(self, part: str, root: Path) -> None:
        self._part, self._root = part, root
        self._recorded = suite.read_durations(root / suite.DURATIONS)
        self._parts = suite.assign_parts(self._recorded)
        self._seconds: defaultdict[str, float] = defaultdict(float)
        self._tests: Counter[str] = Counter()
        self._processor_s = 0.0

    def pytest_ignore_collect(self, collection_path: Path) -> bool | None:
        if collection_path.suffix != ".py":
            return None
        file = collection_path.relative_to(self._root).as_posix()
        return self._parts.get(file, suite.get_default_part(file)) != self._part or None

    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        """Start with the longest files, so that the workers finish together."""
        seconds = {file: duration.seconds for file, duration in self._recorded.items()}
        items.sort(key=lambda item: -seconds.get(item.nodeid.partition("::")[0], 0))

    def pytest_collection_finish(self) -> None:
        self._processor_s = read_processor_s()

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        """Attach the processor time in a worker; the report carries it to the main process."""
        report = yield
        before_s, self._processor_s = self._processor_s, read_processor_s()
        report.processor_s = self._processor_s - before_s
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        file = report.nodeid.partition("::")[0]
        self._seconds[file] += getattr(report, "processor_s", 0)  # A crashed worker sends none.
        self._tests[file] += report.when == "call" and report.passed

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if not hasattr(session.config, "workerinput"):
            measured = {f: suite.Duration(s, self._tests[f]) for f, s in self._seconds.items()}
            suite.write_durations(measured, self._root / suite.RESULTS / f"{self._part}.txt")
