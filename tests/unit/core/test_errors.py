"""Construction of user-facing errors."""

from __future__ import annotations

import pytest

from gridpact.core.errors import InputError, InvariantError


def test_an_input_error_requires_at_least_one_problem() -> None:
    with pytest.raises(InvariantError):
        InputError([])
