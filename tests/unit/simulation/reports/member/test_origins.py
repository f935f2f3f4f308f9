"""A member's page shows local and certified shares, unless they reveal one neighbour's sales."""

from dataclasses import replace

import pytest
from tests.unit.simulation.reports.conftest import run_result

from gridpact.core.model import CertificateResult, Origin
from gridpact.core.text.formatting import NO_BREAK
from gridpact.simulation.reports.member.energy import origins_section

NEAR, GREEN, BOTH, FAR = (True, False), (False, True), (True, True), (False, False)
HIDDEN = "A share is omitted"
CERTIFIED = CertificateResult("granular", 1, {}, 0, None, (), 0)


@pytest.mark.parametrize(
    ("sellers", "near", "green"),
    [
        ([BOTH] * 3, True, True),
        ([BOTH] * 3 + [FAR] * 3, True, True),
        ([BOTH] * 3 + [GREEN] * 3, True, True),
        ([BOTH] * 3 + [FAR], False, False),  # the remainder would reveal the fourth seller
        ([BOTH] * 2 + [NEAR] + [FAR] * 3, True, False),  # green energy of two neighbours
        ([BOTH, NEAR], False, False),
        ([BOTH, GREEN, GREEN], False, True),
    ],
)
def test_shares_are_shown_where_three_sold_them(
    sellers: list[tuple[bool, bool]], near: bool, green: bool
) -> None:
    named = {f"home-{number}": traits for number, traits in enumerate(sellers)}
    origins = (Origin("ann", 1_000, 400, 300, named),)
    run = replace(run_result((), ()), origins=origins, certificates=CERTIFIED)
    text = str(origins_section(run, "ann")).replace(NO_BREAK, " ")
    assert ("40.0 % came from your own area" in text) == near
    assert ("30.0 % " in text) == green
    assert (HIDDEN in text) == (not (near and green))
    assert "home-" not in text


@pytest.mark.parametrize(("far", "shown"), [(["eva", "gus"], False), (["eva", "gus", "hal"], True)])
def test_the_community_share_is_shown_instead_if_enough_others_sold(
    far: list[str], shown: bool
) -> None:
    """The reader knows its own sales, so only two other sellers remain, which is too few."""
    sellers = dict.fromkeys(("ben", "cleo", "dora"), NEAR) | dict.fromkeys(["ann", *far], FAR)
    origins = (
        Origin("ann", 1_000, 400, 0, {"ben": NEAR, "eva": FAR}),
        Origin("finn", 1_000, 500, 0, sellers),
    )
    run = replace(run_result((), ()), origins=origins)
    text = str(origins_section(run, "ann")).replace(NO_BREAK, " ")
    assert "came from your own area" not in text
    assert HIDDEN in text
    assert ("all members bought from each other, 45.0 % came from their own area" in text) == shown
    assert "certified" not in text


def test_nothing_without_purchases_or_preferences() -> None:
    run = run_result((), ())
    assert not str(origins_section(run, "ann"))
    assert not str(origins_section(replace(run, origins=(Origin("ann"),)), "ann"))
