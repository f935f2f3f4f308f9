"""A copy of the community with an invoiced November, and the office's client for it."""

from shutil import copytree, ignore_patterns

import pytest
from tests.unit.apps.web.office_client import clicking


@pytest.fixture
def own(folder, tmp_path):
    return copytree(folder, tmp_path / "c", ignore=ignore_patterns("accounts.sqlite*"))


@pytest.fixture
def office(own):
    with clicking(own) as client:
        yield client
