"""Searches and soaks, which run at a small size in CI and at full size in `make test-long`."""

import os

import pytest
from hypothesis import settings

FULL_SIZE_SETTING = "GRIDPACT_FULL_SEARCH"
IS_FULL = os.environ.get(FULL_SIZE_SETTING) == "1"

search = pytest.mark.search
"""Selects a test that uses `sized` for `make test-long` too."""


def sized(small, full):
    """Return the size of a search in this run."""
    return full if IS_FULL else small


def cases(names, small, more, **options):
    """Parametrize a test by a few cases, and by more of them at full size."""
    parametrize = pytest.mark.parametrize(names, [*small, *sized((), more)], **options)
    return lambda test: search(parametrize(test))


def seeds(small, full):
    """Parametrize a test by `seed`, from 0."""
    return cases("seed", range(small), range(small, full))


def examples(small, full, **options):
    """Set the number of a Hypothesis test's examples."""
    limit = settings(max_examples=sized(small, full), **options)
    return lambda test: search(limit(test))
