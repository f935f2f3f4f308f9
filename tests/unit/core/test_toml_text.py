"""The limits of TOML text, whose parser is quadratic in the parts of a key."""

import pytest

from gridpact.core.toml_text import KEY_PARTS_MAX, parse_toml


@pytest.mark.parametrize("form", ["{} = 1", "[{}]", "[[{}]]", "x = {{ {} = 1 }}"])
@pytest.mark.parametrize("part", ["a", '"a b"', r'"\""', "'#'", '""', " a\t"])
def test_a_key_may_have_only_so_many_parts(form: str, part: str) -> None:
    assert parse_toml(form.format(".".join([part] * KEY_PARTS_MAX)))
    with pytest.raises(ValueError, match="line 2"):
        parse_toml("\n" + form.format(".".join([part] * (KEY_PARTS_MAX + 1))))


def test_the_dots_of_values_are_no_key() -> None:
    text = f"# {'.' * 99}\nprices = {[0.25] * 99}\nfiles = {['a.csv'] * 99}"
    assert [len(value) for value in parse_toml(text).values()] == [99, 99]


def test_deep_nesting_is_a_value_error() -> None:
    with pytest.raises(ValueError, match="nested"):
        parse_toml("x = " + "[" * 100_000)
