"""A community with mandates whose June, or June and July, are closed, copied for each test."""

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


@pytest.fixture(scope="session")
def july_folder(june_folder, tmp_path_factory):
    """Ada has 2026-0001 and -0004, Sun -0002 and -0005, and Ben -0003 and -0006."""
    office = Office.open(shutil.copytree(june_folder, tmp_path_factory.mktemp("july") / "c"))
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
        close_month(office, 7)
    return office.folder


@pytest.fixture
def july(july_folder, tmp_path):
    return Office.open(shutil.copytree(july_folder, tmp_path / "c"))


@pytest.fixture(scope="session")
def shared_july(july_folder):
    """The community without a copy, for tests that write nothing."""
    return Office.open(july_folder)
