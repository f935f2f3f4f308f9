"""`import gridpact` is instant; its names load when they are used."""

import subprocess
import sys

import pytest

import gridpact
from gridpact.apps import api
from gridpact.apps.api import community
from gridpact.apps.client import member

HEAVY = ("numba", "numpy", "plotly", "polars", "gridpact.apps.api", "gridpact.simulation.runner")


def test_import_loads_nothing_heavy() -> None:
    code = f"import sys, gridpact\nprint(sorted({HEAVY!r} & sys.modules.keys()))".replace(
        repr(HEAVY), f"set({HEAVY!r})"
    )
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert done.stdout == "[]\n"


@pytest.mark.parametrize("name", sorted(set(gridpact.__all__) - {"__version__"}))
def test_top_level_names_are_those_of_their_modules(name: str) -> None:
    module = {"MemberClient": member, "Community": community}.get(name, api)
    assert getattr(gridpact, name) is getattr(module, name)
    assert name in dir(gridpact)


def test_unknown_names_raise_attribute_error() -> None:
    with pytest.raises(AttributeError, match="module 'gridpact' has no attribute 'walk'"):
        gridpact.walk  # type: ignore[attr-defined]  # noqa: B018


def test_help_lists_the_functions_without_the_extras_of_the_office() -> None:
    code = "import sys, gridpact; sys.modules['anyascii'] = None; help(gridpact)"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert "simulate_consensus(" in done.stdout
