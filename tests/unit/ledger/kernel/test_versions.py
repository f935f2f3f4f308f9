"""Errors about unsupported versions tell the user which release to install."""

from itertools import product

import pytest
from packaging.version import Version

from gridpact.ledger.kernel import versions
from gridpact.ledger.kernel.versions import is_newer, is_version, version_problem

READ = "this one reads 3 to 4"


@pytest.fixture(autouse=True)
def this_one(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(versions, "__version__", "0.3.0")


@pytest.mark.parametrize(
    ("found", "writer", "said"),
    [
        (3, "", ""),
        (4, "0.9.0", ""),
        (None, "", ""),
        ("5", "", ""),
        (5, "", f"is of a newer gridpact, {READ}; install a newer gridpact"),
        (
            5,
            "0.4.0",
            f"is of a newer gridpact, {READ}; install gridpact 0.4.0 or newer",
        ),
        (5, "0.3.0", f"is of a newer gridpact, {READ}; install a newer gridpact"),
        (5, "0.2.0", f"is of a newer gridpact, {READ}; install a newer gridpact"),
        (5, "9 --index", f"is of a newer gridpact, {READ}; install a newer gridpact"),
        (2, "", f"is of no released gridpact, {READ}"),
    ],
)
def test_unsupported_version_comes_with_a_remedy(found: object, writer: str, said: str) -> None:
    expected = f"genesis version {found} {said}" if said else ""
    assert version_problem("genesis version", found, [3, 4], writer) == expected


def test_a_single_version_is_named_alone() -> None:
    assert "this one reads 1;" in version_problem("proof version", 2, [1])


@pytest.mark.parametrize(
    ("version", "newer"),
    [("0.3.1", True), ("0.10", True), ("1.0rc1", True), ("0.3", False), ("0.2.9", False)],
)
def test_versions_are_compared_by_their_numbers(version: str, newer: bool) -> None:
    assert is_newer(version) == newer


def test_development_versions_and_pre_releases_are_ordered_as_by_pip(monkeypatch) -> None:
    suffixes = ("", ".dev0", ".dev10", "a2", "rc1.dev0", "rc1", ".post0.dev1", ".post0")
    known = list(map("".join, product(("0", "0.1.0", "0.3", "0.3.0", "0.10.0"), suffixes)))
    for ours, other in product(known, repeat=2):
        monkeypatch.setattr(versions, "__version__", ours)
        assert is_newer(other) == (Version(other) > Version(ours)), (ours, other)


@pytest.mark.parametrize("text", ["", "new", "1 2", "1\n", "1;", "1" * 41, b"1", 1, None])
def test_malformed_version_strings(text: object) -> None:
    assert not is_version(text)
