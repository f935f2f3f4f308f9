"""Validity of configurations, and the ranking of members."""

from gridpact.consensus.configuration import (
    VOTERS_MAX,
    Configuration,
    Voter,
    are_usable,
    configuration_of,
    is_usable,
    ranks,
)


def test_voters_must_be_unique_and_sorted() -> None:
    first, second = Voter("a", 1), Voter("b", 2)
    assert is_usable(Configuration(0, [first, second], []))
    assert is_usable(Configuration(0, [second], [first]))
    assert not is_usable(Configuration(0, [], [first]))
    assert not is_usable(Configuration(0, [second, first], []))
    assert not is_usable(Configuration(0, [first, first], []))
    assert not is_usable(Configuration(0, [first], [second, first]))
    assert configuration_of(3, {"b": 2, "a": 1}) == Configuration(3, [first, second], [])


def test_weights_that_do_not_survive_encoding_are_invalid() -> None:
    assert are_usable({"a": 1, "b": 2**31 - 1})
    for weights in ({}, {"a": 0}, {"a": -1}, {"a": 2**31}, {"A": 1}, {"": 1}, {"x" * 49: 1}):
        assert not are_usable(weights)
    assert are_usable({f"n{number:04}": 1 for number in range(VOTERS_MAX)})
    assert not are_usable({f"n{number:04}": 1 for number in range(VOTERS_MAX + 1)})


def test_ranks_are_by_descending_weight_and_then_by_name() -> None:
    """Source: [XIONG23], eq. (7)."""
    assert ranks({"d": 5, "b": 7, "a": 5, "c": 9}) == {"c": 1, "b": 2, "a": 3, "d": 4}
