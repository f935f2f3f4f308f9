"""Parsing of missing values, numbers and flags in the rows of network files."""

from math import inf
from typing import Any

import pytest

from gridpact.core.errors import InputError, shown
from gridpact.energy.grid.rows import Row, Source


def row(**values: Any) -> tuple[Row, Source]:
    source = Source("file")
    return Row(source, "file: thing 1", values), source


@pytest.mark.parametrize("missing", [None, float("nan"), "", "  "])
def test_missing_values_use_the_default_or_are_reported(missing: object) -> None:
    element, source = row(a=missing)
    assert not element.has_value("a")
    assert element.has("a")
    assert element.number("a", 2.5) == 2.5
    assert element.integer("a", 7, low=0) == 7
    assert element.text("a", "x") == "x"
    assert element.flag("a", default=True)
    assert element.choice("a", ("x", "y"), "y") == "y"
    assert source.problems == []
    element.number("a")
    element.text("b")
    element.flag("a")
    with pytest.raises(InputError) as caught:
        source.raise_if_invalid()
    assert [problem.message.split(";")[0] for problem in caught.value.problems] == [
        "a is missing",
        "b is missing",
        "a is missing",
    ]


@pytest.mark.parametrize(("given", "text"), [(3, "3"), (3.0, "3"), (" a ", "a"), (0.25, "0.25")])
def test_numbers_can_be_read_as_text(given: object, text: str) -> None:
    element, source = row(a=given)
    assert element.text("a") == text
    assert source.problems == []


@pytest.mark.parametrize(
    ("given", "value"),
    [
        (True, True),
        (False, False),
        (1, True),
        (0, False),
        (0.0, False),
        ("TRUE", True),
        ("0", False),
    ],
)
def test_flags(given: object, value: bool) -> None:
    element, source = row(a=given)
    assert element.flag("a") == value
    assert source.problems == []


@pytest.mark.parametrize("bad", [[], {}, True, "x", 10**400, float("inf"), "nan"])
def test_invalid_numbers_are_reported(bad: object) -> None:
    element, source = row(a=bad)
    element.number("a")
    element.integer("a", low=0)
    assert len(source.problems) == 2


def test_infinite_where_the_column_allows_it() -> None:
    element, source = row(a="inf", b=float("inf"), c=1e40, d="-inf")
    assert [element.number(name, high=inf) for name in "abc"] == [inf, inf, 1e40]
    assert source.problems == []
    element.number("d", high=inf)
    element.number("c")
    assert [problem.message for problem in source.problems] == [
        "d = -inf; allowed: a number from -1e+24 to inf; correct it",
        "c = 1e+40; allowed: a number from -1e+24 to 1e+24; correct it",
    ]


def test_list_in_place_of_a_scalar_is_reported() -> None:
    element, source = row(a=[1], b=[1, 2.5])
    element.text("a")
    element.flag("a")
    element.choice("a", ("x",))
    assert len(source.problems) == 4  # A choice is first read as text, which adds a fourth problem.
    assert element.total("b") == 3.5


def test_long_values_are_truncated_in_messages() -> None:
    assert shown(10**5000) == "a number too long to show"
    assert len(shown("x" * 100)) == 60
    assert shown(None) == "none"
