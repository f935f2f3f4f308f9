"""What tests with real processes share."""

from __future__ import annotations

import shutil
from collections.abc import Iterator

import pytest
from playwright.sync_api import Browser, sync_playwright

from gridpact.core.errors import InputError
from gridpact.node.cometbft import find_program


@pytest.fixture
def cometbft() -> None:
    """The real program is there: `make cometbft` builds it."""
    try:
        find_program()
    except InputError as error:
        pytest.skip(str(error))


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    """Debian's Chromium, which connects to nothing by itself: `apt-get install chromium`.

    While it runs, this thread has an event loop: make ledgers before.
    """
    program = shutil.which("chromium")
    if program is None:
        pytest.skip("chromium is missing; install it")
    quiet = ["--disable-background-networking", "--disable-component-update", "--disable-sync"]
    with sync_playwright() as driver:
        found = driver.chromium.launch(executable_path=program, args=quiet)
        yield found
        found.close()
