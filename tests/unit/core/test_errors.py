"""Errors that people read."""

from __future__ import annotations

import pytest

from gridpact.core.errors import InputError, InvariantError


def test_an_input_error_names_something() -> None:
    with pytest.raises(InvariantError):
        InputError([])
