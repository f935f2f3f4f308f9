"""Run the tests against a seeded sample of mutants of the code that decides money.

`make mutants SEED=1 COUNT=100` runs it; docs/contributing/testing.md has the limits and the result.

1. mutmut's operators mutate function bodies, except for type annotations, messages and invariants.
2. A run without mutants records the statements that each test executes. It takes several minutes.
   The result is cached in `out/mutants`, and renewed for a test when its file or a mutated file
   that it executes has changed.
3. A forked process replaces the function's code in memory, so no source file is ever changed. It
   runs the covering tests, cheap and nearby ones first, until one fails. An endless loop counts as
   a failure.
4. A failure counts as catching the mutant only if the same tests pass in the same order without it.
"""

import argparse
import ast
import builtins
import difflib
import gc
import hashlib
import importlib
import inspect
import io
import json
import multiprocessing
import signal
import sys
import tempfile
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import redirect_stderr, redirect_stdout
from itertools import accumulate, zip_longest
from multiprocessing.connection import Connection
from pathlib import Path
from random import Random
from types import CodeType, FunctionType
from typing import Any, NamedTuple

import libcst as cst
import pytest
from libcst.metadata import MetadataWrapper, PositionProvider
from mutmut.mutation.mutators import mutation_operators

INCLUDED = (
    "ledger/settlement/*.py",
    "community/bill*.py",
    "community/tariffs/*.py",
    "community/billing/*.py",
    "community/facts/*.py",
    "community/actions/payments/bookings.py",
    "community/actions/billing/changed_amounts.py",
    "community/actions/billing/issuance/*.py",
    "community/actions/corrections/manual_rows.py",
    "community/actions/corrections/past_periods.py",
    "community/contracts/seller_invoices.py",
    "community/trading/market_days.py",
    "community/invoicing/*.py",
    "community/payments/*.py",
    "community/banking/**/*.py",
)
"""The code that decides an amount, who pays it, to which account, and whether it has been paid."""
EXCLUDED = {
    "actions/issuance/archiving.py": "moves days that are billed already",
    "periods/design.py": "logo and free texts",
    "periods/mail.py": "delivery of finished documents",
    "periods/market_notes.py": "notes that change no amount",
    "periods/pdf_files.py": "storage of PDFs",
    "actions/issuance/rebuild.py": "restores an index of issued documents",
    "invoicing/factur_x.py": "export of finished documents",
    "invoicing/labels.py": "wording",
    "invoicing/logo.py": "layout",
    "invoicing/pdf.py": "layout",
    "invoicing/pdf_metadata.py": "layout",
}
TESTS = (
    "tests/papers/test_xiong23_scores.py",
    "tests/properties/test_metered_properties.py",
    "tests/properties/test_preferences.py",
    "tests/properties/test_scores_properties.py",
    "tests/unit/ledger/accounts",
    "tests/unit/ledger/billing",
    "tests/unit/ledger/certificates",
    "tests/unit/ledger/days",
    "tests/unit/ledger/execution",
    "tests/unit/ledger/rules",
    "tests/unit/ledger/settlement",
    "tests/unit/markets/order_book/ledger",
    "tests/unit/markets/sharing",
    "tests/unit/community/actions/billing/issuance",
    "tests/unit/community/actions/contracts/test_steps.py",
    "tests/unit/community/actions/corrections/test_past_periods.py",
    "tests/unit/community/readings/test_holders.py",
    "tests/unit/community/views/billing/test_checks.py",
    "tests/unit/community/views/test_money_summary.py",
    "tests/unit/community/trading/test_retail_vat.py",
    "tests/unit/community/trading/test_market_days.py",
    "tests/unit/community/banking",
    "tests/unit/community/books",
    "tests/unit/community/contracts",
    "tests/unit/community/database",
    "tests/unit/community/invoicing",
    "tests/unit/community/payments",
    "tests/unit/community/billing",
    "tests/unit/community/tariffs",
    "tests/unit/community/settings/test_billing_calendar.py",
    "tests/unit/community/test_office.py",
    "tests/unit/community/views/billing/test_preview.py",
    "tests/unit/community/tariffs/test_prices.py",
)
"""The tests that run against mutants, besides the doctests of the mutated files."""
WORDING = frozenset({"InputError", "Message", "Problem", "gettext", "in_browser", "invariant"})
"""Types and calls that only word a message or assert an invariant. Tests do not check wording."""
COVERAGE_FILE = Path("out/mutants/coverage.json")
TARGET_PERCENT = 90
LOOP_LIMIT_S = 30
"""Processor time by which a test must exceed five times its usual cost to count as endless."""
HANG_LIMIT_S = 900
"""Elapsed time after which a blocked test is given up. That is an error, not a catch."""


class Mutant(NamedTuple):
    """One change to a source file, named FILE:LINE:NUMBER."""

    name: str
    path: str
    line: int
    module: cst.Module
    original: cst.CSTNode
    replacement: cst.CSTNode

    def write_source(self) -> str:
        """Return the text of the file with the change."""
        return self.module.deep_replace(self.original, self.replacement).code


class Result(NamedTuple):
    """The outcome and cost of one test."""

    passed: bool
    own_s: float
    shared_s: float
    """Processor time of the fixtures that the test shares with others."""
    statements: dict[str, list[int]]
    """First lines of the statements that the test and its fixtures executed, by file."""


def list_mutants(path: str) -> list[Mutant]:
    """Apply mutmut's operators to the function bodies of a file."""
    wrapper = MetadataWrapper(cst.parse_module(Path(path).read_bytes()), unsafe_skip_copy=True)
    positions = wrapper.resolve(PositionProvider)
    mutants, numbers = [], Counter[int]()

    def visit(node: cst.CSTNode, in_function: bool) -> None:
        if isinstance(node, cst.Annotation) or is_wording(node):
            return
        if isinstance(node, cst.FunctionDef):
            visit(node.body, in_function=True)
            return
        for node_type, _, operator in mutation_operators if in_function else ():
            for replacement in operator(node) if isinstance(node, node_type) else ():
                line = positions[node].start.line
                numbers[line] += 1
                name = f"{path}:{line}:{numbers[line]}"
                mutants.append(Mutant(name, path, line, wrapper.module, node, replacement))
        for child in node.children:
            visit(child, in_function)

    visit(wrapper.module, in_function=False)
    return mutants


def is_wording(node: cst.CSTNode) -> bool:
    """Return whether a node only builds a message or an exception."""
    match node:
        case (
            cst.Call(func=cst.Name(value=name) | cst.Attribute(attr=cst.Name(value=name)))
            | cst.FunctionDef(returns=cst.Annotation(annotation=cst.Name(value=name)))
        ):
            return name in WORDING
        case cst.Assign(value=value):
            return is_wording(value)
    return isinstance(node, cst.Raise)


def list_function_codes(code: CodeType) -> Iterator[CodeType]:
    """Yield the code of a module's functions and methods, which includes their inner functions."""
    for inner in code.co_consts:
        if isinstance(inner, CodeType) and not inner.co_name.startswith("<"):
            is_class = not inner.co_flags & inspect.CO_OPTIMIZED
            yield from list_function_codes(inner) if is_class else [inner]


class SourceFile:
    """An imported file, whose functions can be given other code."""

    def __init__(self, path: str) -> None:
        self.path, self.text = path, Path(path).read_text(encoding="utf-8")
        parts = Path(path).relative_to("src").with_suffix("").parts
        self.module = importlib.import_module(".".join(parts))
        self.filename = inspect.getfile(self.module)
        functions = {
            value.__code__: value
            for value in gc.get_objects()
            if type(value) is FunctionType and value.__code__.co_filename == self.filename
        }
        self.functions = [functions[code] for code in self.compile(self.text)]

    def compile(self, source: str | ast.Module) -> list[CodeType]:
        """Compile a version of the file, and return the code of its functions."""
        return list(list_function_codes(compile(source, self.filename, "exec", dont_inherit=True)))

    def install(self, source: str | ast.Module) -> None:
        """Replace the code of the functions in place, so that every reference to them follows."""
        for function, code in zip(self.functions, self.compile(source), strict=True):
            function.__code__ = code
        for value in vars(self.module).values():
            if hasattr(value, "cache_clear"):  # Results of the original code would hide a mutant.
                value.cache_clear()

    def add_probes(self) -> ast.Module:
        """Return the file with a call before each statement that records its execution."""
        tree = ast.parse(self.text)
        for node in list(ast.walk(tree)):
            for field in ("body", "orelse", "finalbody"):
                if isinstance(block := getattr(node, field, None), list) and node is not tree:
                    probed: list[ast.stmt] = []
                    for statement in block:
                        probe = ast.parse(f"record_statement({self.path!r}, {statement.lineno})")
                        probed += [*probe.body, statement]
                    setattr(node, field, probed)
        return tree

    def find_statement(self, line: int) -> int:
        """Return the first line of the innermost statement that contains a line."""
        return max(
            node.lineno
            for node in ast.walk(ast.parse(self.text))
            if isinstance(node, ast.stmt) and node.lineno <= line <= (node.end_lineno or 0)
        )


class Recorder:
    """A pytest plugin that runs tests in a forked process, and sends the result of each."""

    def __init__(self) -> None:
        self.passed, self.setup_s = True, 0.0
        self.executed: set[tuple[str, int]] = set()
        self.shared: dict[str, tuple[float, set[tuple[str, int]]]] = {}

    def run(self, tests: Sequence[tuple[pytest.Item, float]], pipe: Connection) -> None:
        """Run tests, each within its limit of processor time, until one fails."""
        vars(builtins)["record_statement"] = self.record_statement
        items = [item for item, _ in tests]
        items[0].config.pluginmanager.register(self)
        for (item, limit_s), following in zip_longest(tests, items[1:]):
            # Both signals end the process, also while it is inside a library's compiled code.
            signal.setitimer(signal.ITIMER_PROF, limit_s)
            signal.alarm(HANG_LIMIT_S)
            self.executed, self.setup_s, start_s = set(), 0.0, time.process_time()
            item.ihook.pytest_runtest_protocol(item=item, nextitem=following)
            own_s = time.process_time() - start_s - self.setup_s
            names = getattr(item, "fixturenames", ())
            shared = [self.shared[name] for name in names if name in self.shared]
            statements = defaultdict(list)
            for path, line in self.executed.union(*(executed for _, executed in shared)):
                statements[path].append(line)
            pipe.send(Result(self.passed, own_s, sum(cpu_s for cpu_s, _ in shared), statements))
            if not self.passed:
                return

    def record_statement(self, path: str, line: int) -> None:
        """Note that a statement is executed; the probes call this."""
        self.executed.add((path, line))

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Note a failure in a test's set-up, call or teardown."""
        self.passed &= not report.failed

    def pytest_report_teststatus(self) -> tuple[str, str, str]:
        """Keep pytest from printing a mark for each test."""
        return "", "", ""

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef: pytest.FixtureDef[Any]) -> Generator[None, Any, Any]:
        """Record a shared fixture separately, because it counts for every test that uses it."""
        if fixturedef.scope == "function":
            self.shared.pop(fixturedef.argname, None)
            return (yield)
        outer, self.executed, start_s = self.executed, set(), time.process_time()
        try:
            return (yield)
        finally:
            cpu_s = time.process_time() - start_s
            self.shared[fixturedef.argname] = cpu_s, self.executed
            self.executed, self.setup_s = outer, self.setup_s + cpu_s


class HarnessError(Exception):
    """A failure that no mutant caused, which must not count as a catch."""


class Runner:
    """Runs collected tests in forked processes, which saves importing and collecting again."""

    def __init__(self, sources: dict[str, SourceFile], items: Sequence[pytest.Item]) -> None:
        self.sources, self.items = sources, {item.nodeid: item for item in items}
        self.coverage: dict[str, Result] = {}

    def run(self, tests: Sequence[str], install: Callable[[], object]) -> list[Result]:
        """Return the results up to the first failure; an endless loop is a failure."""

        def run_child() -> None:
            install()
            limits_s = (
                LOOP_LIMIT_S + 5 * (usual.own_s + usual.shared_s) if usual else 0
                for usual in map(self.coverage.get, tests)
            )
            with redirect_stdout(io.StringIO()), redirect_stderr(io.StringIO()):
                items = (self.items[test] for test in tests)
                Recorder().run(list(zip(items, limits_s, strict=True)), sender)

        if not tests:
            return []
        receiver, sender = multiprocessing.Pipe(duplex=False)
        child = multiprocessing.get_context("fork").Process(target=run_child)
        child.start()
        sender.close()
        results = []
        try:
            while True:
                results.append(receiver.recv())
        except EOFError:
            child.join()
        if child.exitcode == -signal.SIGPROF:
            results.append(Result(False, 0, 0, {}))
        elif child.exitcode:
            raise HarnessError(f"The process of the tests ended with exit code {child.exitcode}.")
        return results

    def run_control(self, tests: Sequence[str], install: Callable[[], object]) -> list[Result]:
        """Run tests without a mutant, and raise HarnessError unless all pass."""
        results = self.run(tests, install)
        if results and not results[-1].passed:
            raise HarnessError(f"{tests[len(results) - 1]} fails without a mutant.")
        return results

    def record_coverage(self) -> None:
        """Find the statements that each test executes, unless that is known for the same files."""
        paths = {*self.sources, *map(get_file, self.items)}
        digests = {path: hashlib.sha256(Path(path).read_bytes()).hexdigest() for path in paths}

        def fingerprint(test: str, result: Result) -> list[str]:
            return [digests.get(path, "")[:12] for path in (get_file(test), *result.statements)]

        stored = json.loads(COVERAGE_FILE.read_bytes()) if COVERAGE_FILE.exists() else {}
        for test, (files, fields) in stored.items():
            if test in self.items and files == fingerprint(test, Result(*fields)):
                self.coverage[test] = Result(*fields)
        missing = [test for test in self.items if test not in self.coverage]
        print(f"Recording the coverage of {len(missing)} of {len(self.items)} tests.", flush=True)
        results = self.run_control(
            missing, lambda: [file.install(file.add_probes()) for file in self.sources.values()]
        )
        self.coverage |= zip(missing, results, strict=True)
        COVERAGE_FILE.parent.mkdir(parents=True, exist_ok=True)
        stored = {test: (fingerprint(test, it), it) for test, it in self.coverage.items()}
        COVERAGE_FILE.write_text(json.dumps(stored), encoding="utf-8")

    def order_tests(self, mutant: Mutant) -> list[tuple[str, float]]:
        """Return the tests that reach a mutant with their costs, cheap and nearby tests first."""
        line = self.sources[mutant.path].find_statement(mutant.line)
        by_file = defaultdict(list)
        for test, result in sorted(self.coverage.items(), key=lambda pair: pair[1].own_s):
            if line in result.statements.get(mutant.path, ()):
                by_file[get_file(test)].append((test, result))

        def rank(file: str) -> float:
            costs_s = [result.own_s + result.shared_s for _, result in by_file[file]]
            is_nearby = Path(file).parent.name == Path(mutant.path).parent.name
            return sum(costs_s) / len(costs_s) / (4 if is_nearby else 1)

        # The tests of a file stay together, so that they set up their shared fixtures once.
        return [
            (test, result.own_s + (0 if index else result.shared_s))
            for file in sorted(by_file, key=rank)
            for index, (test, result) in enumerate(by_file[file])
        ]

    def test_mutant(self, mutant: Mutant, budget_s: float) -> bool:
        """Return whether a test catches a mutant, and print the outcome."""
        source, text = self.sources[mutant.path], mutant.write_source()
        covering = self.order_tests(mutant)
        spent_s = accumulate((cost_s for _, cost_s in covering), initial=0.0)
        tests = [test for test, _ in covering if next(spent_s) < budget_s]
        results = self.run(tests, lambda: source.install(text))
        if results and not results[-1].passed:
            # The same tests must pass in the same order, or the failure proves nothing.
            self.run_control(tests[: len(results)], lambda: None)
            print(f"caught   {mutant.name} by {tests[len(results) - 1][:120]}", flush=True)
            return True
        print(f"SURVIVED {mutant.name}, with {len(tests)} of {len(covering)} covering tests")
        diff = difflib.unified_diff(source.text.splitlines(), text.splitlines(), n=0, lineterm="")
        for line in list(diff)[3:]:
            print(f"    {line}")
        print(f'    repeat: make mutants ARGS="--only {mutant.name} --budget inf"', flush=True)
        return False


def get_file(test: str) -> str:
    """Return the file of a test's id."""
    return test.partition("::")[0]


def main(paths: Sequence[str], tests: Sequence[str]) -> int:
    """Test a sample of the mutants of files; return 0, or 1 below the target, or 2 for an error."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=100, help="size of the sample")
    parser.add_argument("--only", default="", help="a folder, FILE, FILE:LINE or FILE:LINE:NUMBER")
    parser.add_argument("--budget", type=float, default=15, help="seconds of tests for a mutant")
    options = parser.parse_args()
    file, *position = options.only.split(":")
    mutants = [
        mutant
        for path in paths
        if file in path
        for mutant in list_mutants(path)
        if mutant.name.split(":")[1 : 1 + len(position)] == position
    ]
    if not mutants:
        parser.error(f"no mutant matches {options.only!r}")
    sample = Random(options.seed).sample(mutants, min(options.count, len(mutants)))
    sys.path.insert(0, str(Path("src").resolve()))  # before any other installed copy
    sources = {path: SourceFile(path) for path in paths}

    class Plugin:
        def pytest_runtestloop(self, session: pytest.Session) -> bool:
            if session.testsfailed:
                pytest.exit("The tests cannot be collected.", 2)
            runner = Runner(sources, session.items)
            try:
                runner.record_coverage()
                caught = sum(runner.test_mutant(mutant, options.budget) for mutant in sample)
            except HarnessError as error:
                pytest.exit(str(error), 2)
            print(f"Caught {caught} of {len(sample)} mutants, sampled from {len(mutants)}.")
            if 100 * caught < TARGET_PERCENT * len(sample):
                pytest.exit(f"Fewer than {TARGET_PERCENT} % of the mutants were caught.", 1)
            return True

    with tempfile.TemporaryDirectory() as temporary:
        arguments = ["-qq", "--capture=no", "--tb=line", "-o", "faulthandler_timeout=0"]
        return pytest.main([*arguments, f"--basetemp={temporary}", *tests, *paths], [Plugin()])


def list_money_files() -> list[str]:
    """Return the files to mutate, relative to the repository."""
    return [
        path.as_posix()
        for pattern in INCLUDED
        for path in sorted(Path("src/gridpact").glob(pattern))
        if path.name != "__init__.py" and not any(map(path.match, EXCLUDED))
    ]


if __name__ == "__main__":
    sys.exit(main(list_money_files(), TESTS))
