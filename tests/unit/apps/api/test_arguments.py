"""A wrong argument of the Python API gives an `InputError` that names it."""

import numpy as np
import pytest

import gridpact
from gridpact.apps.api import choose_scenario
from gridpact.core.errors import InputError

CALLS = {
    "engine": lambda out: gridpact.run(engine="pbtf", out=out),
    "validators": lambda out: gridpact.run(engine="raft", validators=0, out=out),
    "days": lambda out: gridpact.run(days="2", out=out),
    "scenario": lambda out: gridpact.run(["village.toml"], out=out),
    "vary['seed']": lambda out: gridpact.sweep("village.toml", {"seed": 1}, out=out),
    "root": lambda out: gridpact.audit(out, None),
    "proof": lambda out: gridpact.verify_bill(out, "0" * 64),
    "bids": lambda _: gridpact.clear_auction([1], {}),
    "t_per_mwh['import']": lambda out: gridpact.trace(out, {"import": None}),
    "folder": lambda _: gridpact.Community(None),
}


@pytest.mark.parametrize("argument", CALLS)
def test_a_wrong_argument_is_named_and_nothing_is_written(tmp_path, argument):
    with pytest.raises(InputError) as caught:
        CALLS[argument](tmp_path / "out")
    assert [problem.where for problem in caught.value.problems] == [argument]
    assert not list(tmp_path.iterdir())


def test_numpy_integers_become_plain_ones():
    scenario = choose_scenario(None, days=np.int64(2), seed=np.int64(7))
    assert repr((scenario.days, scenario.seed)) == "(2, 7)"
