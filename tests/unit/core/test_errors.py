"""Construction of user-facing errors."""

import pickle

import pytest

from gridpact.core.errors import InputError, InvariantError, Problem


def test_an_input_error_requires_at_least_one_problem() -> None:
    with pytest.raises(InvariantError):
        InputError([])


def test_an_error_returns_whole_from_another_process() -> None:
    error = InputError([Problem("meters.csv, line 3", "The value is negative.", "negative")])
    copy = pickle.loads(pickle.dumps(error))  # noqa: S301
    assert (type(copy), str(copy), copy.problems) == (InputError, str(error), error.problems)
    assert copy.problems[0].code == "negative"
