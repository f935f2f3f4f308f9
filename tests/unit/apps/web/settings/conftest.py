"""Copies of a sharing and a trading community, with the office signed in."""

import shutil

import pytest
from tests.support.trading_community import found
from tests.unit.apps.web.office_client import clicking


@pytest.fixture
def own(folder, tmp_path):
    """November is invoiced, and 1 December has readings."""
    return shutil.copytree(
        folder, tmp_path / "sonnfeld", ignore=shutil.ignore_patterns("accounts*")
    )


@pytest.fixture
def office(own):
    with clicking(own) as client:
        yield client


@pytest.fixture(scope="session")
def trading_template(tmp_path_factory):
    return found(tmp_path_factory.mktemp("terms")).folder


@pytest.fixture
def trading(trading_template, tmp_path):
    return shutil.copytree(trading_template, tmp_path / "market")
