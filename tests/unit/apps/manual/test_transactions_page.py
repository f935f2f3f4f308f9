"""The generated reference of transactions agrees with the handlers and their recorded results."""

import inspect
import re
from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import call

from gridpact.core.model import Verdict
from gridpact.ledger.app.transaction_types import KINDS
from gridpact.ledger.rules.kinds import Kind

GOLDEN = Path(__file__).resolve().parents[3] / "golden" / "ledger" / "verdicts.txt"
OF_ANY_KIND = {code for code in Verdict if code <= Verdict.ROLE_MISSING} | {Verdict.OVERFLOW}


@pytest.fixture(scope="module")
def page() -> str:
    return call("manual", "transactions").out


@pytest.fixture(scope="module")
def rejections(page: str) -> dict[Kind, list[str]]:
    """The lists of rejections of each kind: on execution, and at the barrier."""
    sections = re.findall(r"^### `\w+` \((\d+)\)$(.*?)(?=^##)", page, re.MULTILINE | re.DOTALL)
    return {Kind(int(tag)): re.findall(r"(?m)^Rejections: (.*)", text) for tag, text in sections}


def parse_codes(lists: list[str]) -> set[Verdict]:
    """Return the codes and ranges of codes in a text; a misspelt code raises KeyError."""
    codes = set()
    for first, last in re.findall(r"\b([A-Z_]{5,})(?: to ([A-Z_]{5,}))?", " ".join(lists)):
        codes |= {code for code in Verdict if Verdict[first] <= code <= Verdict[last or first]}
    return codes


def test_every_kind_has_complete_lists_of_rejections(rejections):
    assert set(rejections) == set(Kind)
    # An empty list, or a gap where the list of another function should have been included.
    gap = re.compile(r"^[.,]|[ ,][.,]|those of|`find_")
    assert [kind for kind, lists in rejections.items() if any(map(gap.search, lists))] == []


def test_the_codes_that_a_handler_names_are_listed(rejections):
    for tag, rule in KINDS.items():
        source = "".join(map(inspect.getsource, filter(None, [rule.handler, rule.effect])))
        named = {Verdict[name] for name in re.findall(r"\bVerdict\.([A-Z_]+)", source)}
        assert named - OF_ANY_KIND <= parse_codes(rejections[Kind(tag)]), Kind(tag)


def test_the_codes_of_the_golden_cases_are_listed(rejections):
    cases = re.findall(r"(?m)^(\w+) +\S+ +(\d+) +[A-Z]", GOLDEN.read_text(encoding="utf-8"))
    assert len(cases) > len(Kind)
    for name, number in cases:
        listed = parse_codes(rejections[Kind[name.upper()]]) | OF_ANY_KIND
        assert Verdict(int(number)) in listed, name


def test_every_result_code_is_explained(page):
    explained = re.findall(r"(?m)^\| (\d+) \| ([A-Z_]+) \| \w", page)
    assert explained == [(str(code.value), code.name) for code in sorted(Verdict)]


def test_a_kind_shows_its_senders_timing_and_fields(page):
    assert "| 12 | [`payout`](#payout-12) | operator | next barrier | 5 |" in page
    assert "| `readings[].import_wh` |" in page
