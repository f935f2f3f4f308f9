"""Sweeps over a researcher's own rules and strategies, and rules on metered totals."""

# ruff: noqa: ARG005 - a rule's number of arguments decides how it is called
import importlib
import os
import re
import subprocess
import sys
import threading
from datetime import UTC, datetime, timedelta
from fractions import Fraction
from functools import partial
from pathlib import Path
from random import Random

import polars as pl
import pytest

import gridpact
from gridpact.apps.api.sweep_functions import pack_functions
from gridpact.core.errors import InputError

DOCS = Path(__file__).parents[4] / "docs/how-to"
RETAIL, FEED_IN, SLOTS = 350_000, 100_000, 12
RNG = Random(5)
NET_WH = {name: [RNG.randint(-900, 700) for _ in range(SLOTS)] for name in ("d", "a", "c", "b")}
"""Net export of each member in each slot of both days."""


def define(code):
    names = {"__name__": "__main__"}
    exec(code, names)  # noqa: S102
    return names


PAGE = (DOCS / "python.md").read_text()
MANUAL = define(
    "\n".join(re.findall(r"^def .*?(?=^result =|^gains =)", PAGE, re.DOTALL | re.MULTILINE))
)
RATIO, MIDDLE = MANUAL["supply_demand_ratio"], MANUAL["mid_market"]


def scenario(fee=0, **tables):
    start = datetime(2024, 6, 1, tzinfo=UTC)
    columns = {"time": [start + timedelta(hours=2 * number) for number in range(2 * SLOTS)]}
    for name, net_wh in NET_WH.items():
        columns[name] = [max(0, -wh) / 1000 for wh in net_wh] * 2
        columns[f"{name}_pv"] = [max(0, wh) / 1000 for wh in net_wh] * 2
    return {
        "version": 2,
        "name": "four",
        "currency": "EUR",
        "time_zone": "UTC",
        "first_day": "2024-06-02",
        "slot_length_s": 7200,
        "agents": {"season_days": 1},
        "tariff": {"retail": 0.35, "feed_in": 0.10, "network_fee": fee},
        "profiles": {"frame": pl.DataFrame(columns), "unit": "kwh"},
        "participant": [{"id": name, "load": name, "pv": f"{name}_pv"} for name in NET_WH],
        **tables,
    }


def sweep(vary, content=None, **options):
    return gridpact.sweep_gains(content or scenario(), vary, **{"jobs": 1, **options})


def liu_price(demand, supply, high, low):
    """The selling price, written as a weighted harmonic mean of the tariffs."""
    covered = min(1, Fraction(supply, demand))
    return 1 / (covered / low + (1 - covered) / high)


def long_price(_demand, _supply, high, low):
    return Fraction(high + low, 2)


def compute_bills(price_of, buyer_fee=0, seller_fee=0, retail_of=None):
    """Bill each member's exact share at the local price, and the rest at its tariff."""
    bills = dict.fromkeys(NET_WH, 0)
    for slot in zip(*NET_WH.values(), strict=True):
        demand, supply = -sum(min(0, wh) for wh in slot), sum(max(0, wh) for wh in slot)
        shared = min(demand, supply)
        price = shared and price_of(demand, supply, RETAIL - buyer_fee, FEED_IN + seller_fee)
        for name, wh in zip(NET_WH, slot, strict=True):
            local = Fraction(shared, supply if wh > 0 else demand)
            if wh > 0:
                bills[name] += wh * (local * (price - seller_fee) + (1 - local) * FEED_IN)
            else:
                retail = (retail_of or {}).get(name, RETAIL)
                bills[name] += wh * (local * (price + buyer_fee) + (1 - local) * retail)
    return bills


@pytest.mark.parametrize(("rule", "price_of"), [(RATIO, liu_price), (MIDDLE, long_price)])
@pytest.mark.parametrize(
    ("payer", "fees"), [("buyer", (0, 0)), ("buyer", (40_000, 0)), ("shared", (20_000, 20_000))]
)
def test_bills_follow_the_published_formulas(rule, price_of, payer, fees):
    content = scenario(sum(fees) / 10**6, market={"fee_payer": payer})
    gains = sweep({"market": ["auction", rule]}, content)
    members = gains.members.filter(market=rule.__name__)
    expected = compute_bills(price_of, *fees)
    for name, total_nano in members.select("participant", "total_nano").rows():
        assert abs(total_nano - expected[name]) <= 2 * SLOTS  # nano-currency
    auction, own = gains.runs.sort(pl.col("market") != "auction").rows(named=True)
    assert own["sales_nano"] == -own["purchases_nano"] == own["turnover_nano"] > 0
    assert own["orders"] == own["transactions"] == 0
    for column in ("traded_wh", "network_fees_nano", "without_market_nano", "difference_nano"):
        assert own[column] == auction[column]


def test_a_member_settles_its_rest_with_its_own_supplier():
    content = scenario()
    content["participant"][0]["tariff"] = {"retail": 0.3, "feed_in": 0.1}
    members = sweep({"market": [MIDDLE]}, content).members
    expected = compute_bills(long_price, retail_of={"d": 300_000})
    for name, total_nano in members.select("participant", "total_nano").rows():
        # The supplier bills whole Wh, so one in each slot may have the other retail price.
        assert abs(total_nano - expected[name]) <= SLOTS * (50_000 if name == "d" else 2)


def test_a_rule_on_totals_rejects_certificates():
    with pytest.raises(InputError, match="certificates") as caught:
        sweep({"market": [MIDDLE]}, scenario(certificates={"scheme": "granular"}))
    assert "the market rule mid_market" in caught.value.problems[0].where


def test_a_rule_may_round_its_prices_to_integers():
    def rounded(import_wh, export_wh, retail, feed_in):
        return tuple(map(int, RATIO(import_wh, export_wh, retail, feed_in)))

    runs = sweep({"market": [RATIO, rounded]}).runs
    assert runs["total_nano"].n_unique() == 1


@pytest.mark.parametrize(
    ("field", "function", "words"),
    [
        ("market", lambda a, b, high, low: (high, low), "do not balance"),
        ("market", lambda a, b, high, low: (0.2, 0.2), "do not balance"),
        ("market", lambda a, b, high, low: high, "returned 350000"),
        ("market", lambda a, b, high, low: (float("nan"), low), "nan"),
        ("market", lambda a, b, high, low: 1 // 0, "ZeroDivisionError"),
        ("market", lambda book: 1 // 0, "ZeroDivisionError"),
        ("market", lambda book: "cheap", "cheap"),
        ("strategy", lambda context: {}["key"], "KeyError"),
    ],
)
def test_a_failure_names_function_and_slot_and_keeps_other_runs(field, function, words, tmp_path):
    with pytest.raises(InputError) as caught:
        sweep({field: [function, "auction" if field == "market" else None]}, out=tmp_path)
    (problem,) = map(str, caught.value.problems)
    assert all(part in problem for part in (words, f"{field} = lambda", "slot at 2024-06-02"))
    assert len(pl.read_parquet(tmp_path / "runs.parquet")) == 1


@pytest.mark.parametrize(
    "vary",
    [
        {"seed": [MIDDLE]},
        {"strategy": ["truthful"]},
        {"strategy": [{"eve": MANUAL["keep_margin"]}]},
        {"market": [lambda a, b: 0]},
        {"market": [partial(MIDDLE, threading.Lock())]},
        {"market": ["auction", MIDDLE], "strategy": [MANUAL["keep_margin"]]},
    ],
)
def test_unusable_functions_are_rejected_before_any_run(vary, tmp_path):
    with pytest.raises(InputError):
        sweep(vary, out=tmp_path / "out")
    assert not (tmp_path / "out").exists()


def test_different_functions_get_different_labels():
    def auction(book):
        return 0

    functions = [auction, lambda _: 1, lambda _: 2, partial(auction, a=1), partial(auction, a=2)]
    labels = [function.label for function in pack_functions("market", functions)]
    assert labels == ["auction #2", "lambda", "lambda #2", "auction(a=1)", "auction(a=2)"]


def test_workers_give_the_results_of_single_runs():
    rule, strategy = MANUAL["pay_as_offered"], partial(MANUAL["keep_margin"], margin=5)
    gains = sweep({"market": [rule], "strategy": [None, {"a": strategy, "b": strategy}]}, jobs=2)
    for label, strategies in zip(
        gains.runs["strategy"], (dict.fromkeys("ab", strategy), None), strict=True
    ):
        result = gridpact.run(scenario(), engine="memory", market=rule, strategy=strategies)
        swept = gains.members.filter(strategy=label).sort("participant")
        assert swept["total_nano"].equals(result.members.sort("participant")["total_nano"])


NOTEBOOK = """
import dataclasses, functools
import numpy as np
SHARE = np.array([0.5])
@dataclasses.dataclass
class Mixer:
    weight: float = 1.0
    def mix(self, low, high):
        return low + (high - low) * SHARE[0] * self.weight
def make(extra):
    def rule(book, bonus=0):
        assert "a" in {"a", "b", "c", "d"}
        return int(Mixer().mix(book.lowest_micro_per_kwh, book.highest_micro_per_kwh)) + extra
    return rule
rule = make(0)
"""


def hash_rule(code):
    return pack_functions("market", [define(code)["rule"]])[0].sha256


@pytest.mark.parametrize(
    "edit",
    [("[0.5]", "[0.6]"), ("= 1.0", "= 0.9"), ("low + (", "low - ("), ("(0)", "(1)"), ("=0", "=1")],
)
def test_the_hash_follows_everything_that_a_function_uses(edit):
    assert hash_rule(NOTEBOOK) == hash_rule(f"# Another cell\n{NOTEBOOK}")
    assert hash_rule(NOTEBOOK) != hash_rule(NOTEBOOK.replace(*edit))


def test_the_hash_is_the_same_in_another_process():
    code = (
        f"{NOTEBOOK}\nfrom gridpact.apps.api.sweep_functions import pack_functions\n"
        "print(pack_functions('market', [rule])[0].sha256)"
    )
    hashes = {
        subprocess.check_output(
            [sys.executable, "-c", code], env=os.environ | {"PYTHONHASHSEED": n}
        )
        for n in "12"
    }
    assert len(hashes) == 1


def test_a_sweep_resumes_only_with_the_same_function(tmp_path):
    def resume(weight, seeds):
        done = []
        rule = partial(lambda a, b, c, d: MIDDLE(a, b, c, d) if weight else RATIO(a, b, c, d))
        vary = {"market": ["auction", rule], "seed": seeds}
        sweep(vary, out=tmp_path, progress=lambda count, _: done.append(count))
        return done[0]

    assert resume(1, [1]) == 0
    assert resume(1, [1]) == 2
    sweep({"market": ["auction"], "seed": [1, 2]}, out=tmp_path)
    for seeds in ([1], [2]):  # With the second, old and new runs would share a mean.
        with pytest.raises(InputError, match="function"):
            resume(0, seeds)


def test_reused_workers_run_the_new_version_of_a_module(tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(tmp_path)
    turnovers = []
    for name in ("offer", "bid"):
        code = f"def rule(book):\n    return book.{name}s.price_micro_per_kwh[book.trades.{name}]"
        (tmp_path / "own_rules.py").write_text(code)
        monkeypatch.delitem(sys.modules, "own_rules", raising=False)
        vary = {"market": [__import__("own_rules").rule], "seed": [1, 2]}
        content = scenario(agents={"season_days": 1, "quoting": "truthful"})
        turnovers.append(sweep(vary, content, jobs=2).runs["turnover_nano"].to_list())
    assert all(old < new for old, new in zip(*turnovers, strict=True))


DECORATORS = """
class Logged:
    def __init__(self, function):
        self.__wrapped__ = function
    def __call__(self):
        return self.__wrapped__() + {extra}
class Named(Logged):
    def __reduce__(self):
        return self.__wrapped__.__name__
"""
HELPERS = """
import functools, own_decorators
{decorator}
def price(depth=2):
    return {price}
def quote(context):
    return price()
"""


@pytest.fixture
def write_helpers(tmp_path, monkeypatch):
    """Return a function that imports a new version of a user's modules, and returns `quote`."""
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "dont_write_bytecode", True)

    def write(decorator, price, extra=0):
        (tmp_path / "own_decorators.py").write_text(DECORATORS.format(extra=extra))
        (tmp_path / "own_helpers.py").write_text(HELPERS.format(decorator=decorator, price=price))
        for name in ("own_decorators", "own_helpers"):
            sys.modules.pop(name, None)
        importlib.invalidate_caches()
        return importlib.import_module("own_helpers").quote

    yield write
    del sys.modules["own_decorators"], sys.modules["own_helpers"]


@pytest.mark.parametrize(
    ("decorator", "price", "extra"),
    [
        ("@functools.cache", "20", 0),
        ("@functools.lru_cache(maxsize=4, typed=True)", "10 + price(depth - 1) if depth else 0", 0),
        ("@own_decorators.Logged", "15", 5),
        ("@functools.cache\n@own_decorators.Logged", "15", 5),
        ("@own_decorators.Logged\n@functools.cache", "15", 5),
    ],
)
def test_a_decorated_helper_is_copied(write_helpers, decorator, price, extra):
    (packed,) = pack_functions("strategy", [write_helpers(decorator, price, extra)])
    # This process now resembles a worker that has imported another version.
    assert write_helpers(decorator, 12)(None) == 12
    assert packed.load()(None) == 20


def test_a_cached_helper_of_a_notebook_is_copied():
    code = "import functools\nprice = functools.cache(lambda: 20)\nquote = lambda _: price()"
    (packed,) = pack_functions("strategy", [define(code)["quote"]])
    assert packed.load()(None) == 20


@pytest.mark.parametrize("decorator", ["@own_decorators.Named", "import toolz\n@toolz.curry"])
def test_a_helper_that_is_pickled_by_name_is_rejected(write_helpers, decorator):
    with pytest.raises(InputError, match=r"\bprice\b"):
        pack_functions("strategy", [write_helpers(decorator, 20)])


def test_the_handbook_compares_a_published_rule(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (code,) = re.findall(r"```python\n(.*?)```", (DOCS / "research.md").read_text(), re.DOTALL)
    gains = define(code.replace("range(1, 6)}", "range(1, 6)}, jobs=1"))["gains"]
    summary = gains.summary.filter(metric="gain_mean_nano")
    assert summary.filter(group="all members")["mean"].n_unique() == 1
    *others, ratio = summary.filter(group="with PV").sort("mean", descending=True).rows(named=True)
    assert ratio["market"] == "supply_demand_ratio"
    assert ratio["low"] < ratio["high"] < min(other["low"] for other in others)
    assert "supply_demand_ratio" in (tmp_path / "out/rules/index.html").read_text()


def test_the_hash_follows_the_version_of_a_package(monkeypatch):
    code = "import numpy\ndef rule(book): return numpy.int64(0)"
    before = hash_rule(code)
    monkeypatch.setattr("numpy.__version__", "0.1")
    assert hash_rule(code) != before


def test_a_sweep_notices_an_edited_plugin(tmp_path):
    files = {
        "mine-1.dist-info/METADATA": "Name: mine\nVersion: 1\n",
        "mine-1.dist-info/entry_points.txt": "[gridpact.quoting]\nmine = mine:quote\n",
        "mine/__init__.py": "from mine.quotes import quote\n",
        "mine/quotes.py": "quote = min\n",
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    command = [sys.executable, "-c", "from gridpact.core.plugins import *; print(versions())"]
    identify = partial(subprocess.check_output, command, cwd=tmp_path)
    before = identify()
    assert identify() == before
    (tmp_path / "mine/quotes.py").write_text("quote = max\n")
    assert identify() != before
