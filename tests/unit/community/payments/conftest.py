"""A community with mandates whose June is closed, copied for each test."""

import shutil

import pytest
from tests.support.sepa_office import build_office, close_month

from gridpact.community.office import Office


@pytest.fixture(scope="session")
def june_folder(tmp_path_factory):
    office = build_office(tmp_path_factory.mktemp("june"))
    close_month(office, 6)
    return office.folder


@pytest.fixture
def june(june_folder, tmp_path):
    return Office.open(shutil.copytree(june_folder, tmp_path / "c"))
