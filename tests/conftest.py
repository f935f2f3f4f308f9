"""Shared fixtures for golden files, and the rule that CI may skip no test.

With `GRIDPACT_REQUIRE_SERVICES=1` a skipped test or module fails, because a skip would hide a
missing dependency on a machine that should have them all.
"""

import gc
import os
from collections.abc import Callable, Generator, Iterator
from functools import cache, lru_cache, partial
from pathlib import Path
from unittest.mock import patch

import pytest
import structlog
from _pytest.doctest import DoctestModule
from hypothesis import HealthCheck, settings
from hypothesis.internal.conjecture import providers

pytest.register_assert_rewrite("tests.support")

from tests.support.clock import restore_clock, start_clock  # noqa: E402

start_clock()  # before any module reads the date, and before `forked_starts` reads PYTHONPATH

from tests.released.archives import unpack_into  # noqa: E402
from tests.support.forked_starts import IS_FORKED, run_servers, start_by_fork  # noqa: E402
from tests.support.searches import sized  # noqa: E402 - only after the registration

# Elapsed time must not decide a test, so Hypothesis has no deadline and accepts slow generators.
# A test run is the same for everybody; `make explore` draws other examples each time.
UNTIMED = settings(
    deadline=None, suppress_health_check=[HealthCheck.too_slow], max_examples=sized(25, 100)
)
settings.register_profile("gridpact", UNTIMED, derandomize=True)
settings.register_profile("random", UNTIMED, derandomize=False)
settings.load_profile("gridpact")
# Hypothesis would parse every module that a test imports, and mix its constants into the examples.
# That is slow, and an edit of one module would change the examples of unrelated tests.
providers.constants_from_imports = lambda _modules: providers.Constants()

# The workers already occupy every core, and idle threads of NumPy's libraries spin.
os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")
os.environ.setdefault("OMP_NUM_THREADS", "1")

pytest_plugins = ["tests.support.suite_plugin"]

SKIPS_FAIL = os.environ.get("GRIDPACT_REQUIRE_SERVICES") == "1"


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--update-golden",
        action="store_true",
        help="rewrite the golden files instead of comparing with them; read the diff afterwards",
    )


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Generator[None, object, object]:
    """Search no collected test for garbage, as all live until the end: a quarter quicker."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.set_threshold(50_000, 20, 50)  # as `tune_process` does for every command
        gc.enable()


@pytest.hookimpl(wrapper=True)
def pytest_collect_file(
    file_path: Path,
) -> Generator[None, list[pytest.Collector], list[pytest.Collector]]:
    """Search a module for doctests only if its text has any, which saves importing it."""
    collectors = yield
    if collectors and b">>>" not in file_path.read_bytes():
        return [c for c in collectors if not isinstance(c, DoctestModule)]
    return collectors


@pytest.fixture(autouse=True)
def _clock() -> Iterator[None]:
    """Undo a test's moves of the clock. It is never reset, as shared ledgers would be ahead."""
    with restore_clock():
        yield


@pytest.fixture(autouse=True)
def _log_as_at_first() -> Iterator[None]:
    """Commands run in the tests' process and set up its log: no other test may notice."""
    yield
    structlog.reset_defaults()


@pytest.fixture(scope="session", autouse=True)
def _cheap_argon2() -> Iterator[None]:
    """Use Argon2id at its lowest cost, which saves 0.1 s for a password and a second for a key.

    Keys of earlier releases and of other processes have the full cost, and are derived only once.
    """
    from nacl.pwhash import argon2id

    from gridpact.node.signer import keyfile

    cheap = partial(argon2id.str, opslimit=argon2id.OPSLIMIT_MIN, memlimit=argon2id.MEMLIMIT_MIN)
    effort = keyfile.Effort(argon2id.OPSLIMIT_MIN, argon2id.MEMLIMIT_MIN)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(argon2id, "str", cheap)
        patch.setattr(argon2id, "kdf", cache(argon2id.kdf))
        patch.setattr(keyfile, "Effort", lambda: effort)
        yield


@pytest.fixture(scope="session", autouse=True)
def _verify_signatures_once() -> Iterator[None]:
    """Remember valid signatures, which replicas and audits in this process all verify again."""
    from gridpact.node.engine import signature_worker

    verify = lru_cache(2**16)(signature_worker.crypto_sign_open)
    with patch.object(signature_worker, "crypto_sign_open", verify):
        yield


@pytest.fixture(scope="session", autouse=True)
def _load_root_certificates_once() -> Iterator[None]:
    """Share httpx's default TLS context, for which each client takes 0.1 s even without TLS."""
    from httpx import create_ssl_context

    @cache
    def create_once(*_settings: str | None, **options: object) -> object:
        return create_ssl_context(**options)

    def get_context(**options: object) -> object:
        return create_once(os.getenv("SSL_CERT_FILE"), os.getenv("SSL_CERT_DIR"), **options)

    with patch("httpx._transports.default.create_ssl_context", get_context):
        yield


@pytest.fixture(scope="session", autouse=True)
def _forked_starts_in_rest(request: pytest.FixtureRequest) -> Iterator[None]:
    """Fork gridpact's processes as the services do. Shorter runs would not repay the server."""
    if IS_FORKED and request.config.option.part == "rest":
        with run_servers(1) as fork, start_by_fork(fork):
            yield
    else:
        yield


@pytest.fixture(scope="session", autouse=True)
def _unpack_recordings_once(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[None]:
    """Unpack the archives of `tests/released` into a folder that all workers of this run share."""
    own = tmp_path_factory.getbasetemp()
    shared = own.parent if hasattr(request.config, "workerinput") else own
    with unpack_into(shared / "recordings"):
        yield


@pytest.fixture
def quick_keys(monkeypatch: pytest.MonkeyPatch) -> None:
    """A passphrase that nobody asks for."""
    from gridpact.node.signer.keyfile import PASSPHRASE

    monkeypatch.setenv(PASSPHRASE, "a long secret sentence")


@pytest.fixture
def update_golden(request: pytest.FixtureRequest) -> bool:
    """Whether golden files are to be rewritten in this run."""
    return bool(request.config.getoption("--update-golden"))


@pytest.fixture
def golden(request: pytest.FixtureRequest, update_golden: bool) -> Callable[[str, str], None]:
    """`golden(name, text)`: `text` equals the file `name` beside the test, to the byte."""
    folder = request.path.parent

    def compare(name: str, text: str) -> None:
        path: Path = folder / name
        if update_golden:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(text.encode())
        if not path.exists():
            pytest.fail(f"{path} is missing; `make golden` writes it, then read what it wrote")
        assert text == path.read_bytes().decode(), f"{name} differs; if it should: `make golden`"

    return compare


def _forbid_skip(report: pytest.TestReport | pytest.CollectReport) -> None:
    """A skip becomes a failure that keeps its reason; an expected failure stays one."""
    if SKIPS_FAIL and report.skipped and not hasattr(report, "wasxfail"):
        reason = report.longrepr[2] if isinstance(report.longrepr, tuple) else report.longrepr
        report.outcome = "failed"
        report.longrepr = f"skipped although GRIDPACT_REQUIRE_SERVICES=1: {reason}"


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport() -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    _forbid_skip(report)
    return report


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report() -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    report = yield
    _forbid_skip(report)
    return report
