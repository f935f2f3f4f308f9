"""The pytest plug-in that runs, counts and times one part of the suite, and explains failures."""

import ctypes
import os
import platform
import shlex
import struct
import sys
from collections import Counter
from collections.abc import Generator
from pathlib import Path

import pytest
from tests.support import suite
from tests.support.searches import FULL_SIZE_SETTING, IS_FULL

TIME_SLICES_MS = {"quick": 50, "services": 10, "pandapower": 10, "rest": 50}
"""A process with a shorter slice interrupts the others, as the services must for their timeouts."""
SLOWEST_FILES = 30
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
    python = os.path.relpath(sys.executable)  # The part `pandapower` has its own.
    for test in dict.fromkeys(report.nodeid for report in reports):
        terminalreporter.line(f"{setting}{python} -m pytest {part}{shlex.quote(test)}")


def measure_processor_s() -> float:
    """Return the processor time of this process and of the children that it has waited for."""
    times = os.times()
    return times.user + times.system + times.children_user + times.children_system


class PartRunner:
    """Collects only the tests of one part, counts those that pass, and times their files."""

    def __init__(self, part: str, root: Path) -> None:
        self._part = part
        self._root = root
        self._passed: Counter[str] = Counter()
        self._processor_s: Counter[str] = Counter()
        self._elapsed_s: Counter[str] = Counter()
        self._measured_s = 0.0
        """The processor time of this worker when it made its last report."""

    def pytest_ignore_collect(self, collection_path: Path) -> bool | None:
        if collection_path.suffix != ".py":
            return None
        file = collection_path.relative_to(self._root).as_posix()
        return self._part not in suite.list_parts(file) or None

    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        """Start with the longest files, so that the workers finish together."""
        items[:] = [item for item in items if suite.find_part(item.nodeid) == self._part]
        items.sort(key=lambda item: suite.rank_file(item.nodeid.partition("::")[0]))

    def pytest_collection_finish(self) -> None:
        self._measured_s = measure_processor_s()

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        """Add the processor time to a report, which takes it from a worker to the main process."""
        report = yield
        now_s = measure_processor_s()
        report.processor_s = now_s - self._measured_s
        self._measured_s = now_s
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        file = report.nodeid.partition("::")[0]
        self._processor_s[file] += getattr(report, "processor_s", 0)  # A crashed worker sends none.
        self._elapsed_s[file] += report.duration
        if report.when == "call" and report.passed:
            self._passed[file] += 1

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        total_s = self._processor_s.total()
        terminalreporter.section(f"the {self._part} tests took {total_s:.0f} processor seconds")
        terminalreporter.line("processor   elapsed  slowest files")
        for file, processor_s in self._processor_s.most_common(SLOWEST_FILES):
            terminalreporter.line(f"{processor_s:7.1f} s {self._elapsed_s[file]:7.1f} s  {file}")

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if not hasattr(session.config, "workerinput"):
            suite.write_counts(self._passed, self._root / suite.RESULTS / f"{self._part}.json")
