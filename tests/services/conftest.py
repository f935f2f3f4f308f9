"""Fixtures for tests that start real processes."""

import shutil
from collections.abc import Callable, Iterator
from contextlib import closing, nullcontext
from typing import Any

import pytest
from playwright.sync_api import Browser, sync_playwright
from tests.support.clock import use_system_clock
from tests.support.forked_starts import HASH_SEEDS, IS_FORKED, Fork, run_servers, start_by_fork
from tests.support.waiting import HANG_S, extend_deadlines

from gridpact.core.errors import InputError
from gridpact.lab.faults.rehearsal.namespaces import Switch
from gridpact.node import devnet
from gridpact.node.client import outages, submission
from gridpact.node.cometbft import find_program
from gridpact.node.replica import newcomers, write_homes

HANG_MS = 1000 * HANG_S
ONE_WAY_MS = 25
"""Delay between sites. At the default of 5, Raft's signed heartbeats take a third of a core."""


@pytest.fixture
def cometbft() -> None:
    """Skip the test unless the CometBFT binary is available; `make cometbft` builds it."""
    use_system_clock()  # CometBFT dates the blocks.
    try:
        find_program()
    except InputError as error:
        pytest.skip(str(error))


@pytest.fixture
def switch():
    try:
        created = Switch()
    except InputError as error:
        pytest.skip(str(error))
    with closing(created):
        yield created


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    """Launch Debian's Chromium without background networking.

    While it runs, this thread has an event loop, so create ledgers first.
    """
    # The shell has the same engine, but draws no window and so needs less processor time.
    program = shutil.which("chromium-headless-shell") or shutil.which("chromium")
    if program is None:
        pytest.skip("Chromium is missing; install chromium-headless-shell")
    quiet = ["--disable-background-networking", "--disable-component-update", "--disable-sync"]
    options = [*quiet, "--js-flags=--no-turbofan --no-maglev"]  # Pages end before these repay.
    with sync_playwright() as driver:
        chromium = driver.chromium.launch(executable_path=program, args=options, timeout=HANG_MS)
        # Playwright has no timeout setting for a whole browser.
        chromium.new_context = _with_hang_timeout(chromium.new_context)
        chromium.new_page = _with_hang_timeout(chromium.new_page)
        yield chromium
        chromium.close()


def _with_hang_timeout(create: Callable[..., Any]) -> Callable[..., Any]:
    def create_patient(**options: Any) -> Any:
        context_or_page = create(**options)
        context_or_page.set_default_timeout(HANG_MS)
        return context_or_page

    return create_patient


@pytest.fixture(autouse=True)
def _generous_deadlines() -> Iterator[None]:
    """Wait for validator processes however slow they are."""
    outage_limits = ((outages, name) for name in ("QUORUM_S", "STOPPED_S"))
    with extend_deadlines((devnet, "STOP_WAITS_S"), (submission, "ANSWER_S"), *outage_limits):
        yield


@pytest.fixture(autouse=True)
def _distant_sites(monkeypatch: pytest.MonkeyPatch) -> None:
    """Configure the validators that this process founds. Other processes keep the default."""
    monkeypatch.setitem(write_homes.__kwdefaults__, "one_way_ms", ONE_WAY_MS)
    monkeypatch.setattr(newcomers, "ONE_WAY_MS", ONE_WAY_MS)


@pytest.fixture(scope="session")
def fork() -> Iterator[Fork]:
    with run_servers(HASH_SEEDS) as start:
        yield start


@pytest.fixture(autouse=True)
def _forked_starts(request: pytest.FixtureRequest) -> Iterator[None]:
    """Fork gridpact's processes after its imports. At full size, each gets a new interpreter."""
    with start_by_fork(request.getfixturevalue("fork")) if IS_FORKED else nullcontext():
        yield
