"""Errors about unsupported versions tell the user which release to install."""

from __future__ import annotations

import pytest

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
        (1, "", f"is of an older gridpact, {READ}; install gridpact 0.1.0, the last that reads it"),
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


@pytest.mark.parametrize("text", ["", "new", "1 2", "1\n", "1;", "1" * 41, b"1", 1, None])
def test_malformed_version_strings(text: object) -> None:
    assert not is_version(text)
