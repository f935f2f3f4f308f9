"""A study's table stays a table in a terminal of 80 columns."""

from random import Random

import pytest

from gridpact.papers.text_table import TERMINAL, format_table


def test_a_narrow_table_has_one_line_for_each_row():
    text = format_table(("member", "gain"), [("ada", "1.50"), ("benjamin", "12.25")])
    assert text.splitlines() == [
        "member     gain",
        "--------  -----",
        "ada        1.50",
        "benjamin  12.25",
    ]


@pytest.mark.parametrize("seed", range(20))
def test_every_number_stands_under_its_heading(seed):
    rng = Random(seed)
    columns = range(rng.randint(1, 16))
    head = ("name", *(f"h{n}x" + " of the run" * rng.randint(0, 4) for n in columns))
    rows = [
        ("a long name " * rng.randint(1, 9), *(f"{n}.{row}{rng.randint(0, 9999)}" for n in columns))
        for row in range(3)
    ]
    text = format_table(head, rows)
    assert max(map(len, text.splitlines())) <= TERMINAL
    for n in columns:
        (block,) = (block.splitlines() for block in text.split("\n\n") if f"h{n}x" in block)
        rule = next(line for line in block if line.startswith("-"))
        position = block[0].index(f"h{n}x")
        start, end = rule.rfind(" ", 0, position) + 1, f"{rule} ".index(" ", position)
        cells = [line[start:end].strip() for line in block[block.index(rule) + 1 :]]
        assert list(filter(None, cells)) == [row[n + 1] for row in rows]
