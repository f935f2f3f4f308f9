"""The check that a question stops an action until its code is accepted."""

import pytest

from gridpact import Community
from gridpact.community.database.versions import read_version
from gridpact.community.office import Office
from gridpact.core.errors import InputError


def read_state(folder):
    return read_version(folder), Office.open(folder).nonce, Community(folder).list_history()


def apply_after_stop(folder, action, *codes):
    """Check that exactly these questions stop an action and nothing changes; then accept them."""
    before = read_state(folder)
    with pytest.raises(InputError) as stop:
        Community(folder).apply(action, accept=["another_code"])
    assert {problem.code for problem in stop.value.problems} == {*codes, "unanswered"}
    assert read_state(folder) == before
    return Community(folder).apply(action, accept=codes)
