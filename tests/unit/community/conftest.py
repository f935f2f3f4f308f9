"""A community for each test."""

from pathlib import Path

import pytest
from tests.support.clock import move_clock
from tests.support.community_folder import BOOKED, new_office
from tests.support.folder_templates import copy_office

from gridpact.community.office import Office


@pytest.fixture
def office(tmp_path: Path) -> Office:
    """A new community, with the clock in December."""
    move_clock(BOOKED)
    return copy_office(new_office, tmp_path)
