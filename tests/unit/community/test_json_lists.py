"""Lists in a community's folder that cannot be read."""

import pytest

from gridpact.community.json_lists import read_list
from gridpact.core.errors import InputError


def test_a_name_that_no_file_can_have_is_named(tmp_path):
    assert read_list(tmp_path / "none", str) == []
    with pytest.raises(InputError, match="cannot be read: File name too long"):
        read_list(tmp_path / ("9" * 300) / "issued.json", str)
