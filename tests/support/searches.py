"""Random searches that `make test` runs in part, and `make test-long` in full."""

import os

import pytest
from hypothesis import settings

IS_FULL = os.environ.get("GRIDPACT_FULL_SEARCH") == "1"


def seeds(quick, full):
    """Parametrize a test by `seed`, and mark the seeds from `quick` on as slow."""
    rest = [pytest.param(seed, marks=pytest.mark.slow) for seed in range(quick, full)]
    return pytest.mark.parametrize("seed", [*range(quick), *rest])


def examples(quick, full, **options):
    """Set the number of a Hypothesis test's examples, and select it for `make test-long` too."""
    limit = settings(max_examples=full if IS_FULL else quick, **options)
    return lambda test: pytest.mark.search(limit(test))
