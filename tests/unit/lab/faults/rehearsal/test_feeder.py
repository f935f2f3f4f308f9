"""Each claim of the rehearsal on a weak feeder can fail, and lateness only restarts it."""

import asyncio
from pathlib import Path

import pytest
from tests.test_architecture import list_imports
from tests.unit.apps.cli.small_run import call

from gridpact.lab.faults.rehearsal import invoices, slots
from gridpact.lab.faults.rehearsal.consortium import RehearsalError
from gridpact.lab.faults.rehearsal.documents import Amounts, Document
from gridpact.lab.faults.rehearsal.feeder import claims, contracts, run
from gridpact.lab.faults.rehearsal.feeder.homes import Flow
from gridpact.lab.faults.rehearsal.feeder.script import Observations, TooSlowError

SAFE = Flow(0.95, 1.09, 80)
DAMAGES = {"penalties": [{"kind": "damages_paid", "amount_nano": -5}]}
PASSING = {
    "days": [DAMAGES, DAMAGES],
    "cents": 490,
    "points": 17,
    "corrected_nano": -4,
    "voters_before": ["validator-3", "validator-5"],
    "voters_after": ["validator-3", "validator-4"],
    "height": 12,
    "obeying": SAFE,
    "unlimited": Flow(0.95, 1.11, 80),
    "sold_wh": 30,
    "trade_day": "2027-06-29",
    "matched_wh": 130,
    "differences": [],
    "rejections": {"1": ""},
    "audit_error": "",
}


def list_failures(**changes):
    """Return the positions of the claims that fail on these observations."""
    facts = PASSING | changes
    standings = [(45, 0), (facts["points"], -5), (17, facts["corrected_nano"])]
    seen = Observations(
        elections=[
            {"weights": dict.fromkeys(facts[f"voters_{n}"], 1)} for n in ("before", "after")
        ],
        standings=[
            {"score": {"points_micro": points}, "total_nano": nano, "days": facts["days"]}
            for points, nano in standings
        ],
        heights=[10, facts["height"]],
        rejections=facts["rejections"],
        audit_error=facts["audit_error"],
    )
    amounts = Amounts([], facts["cents"], 0, facts["cents"])
    documents = [Document("1", ("2027-06", "m5", "penalties"), "", amounts)]
    purchase = {"energy_wh": 30, "is_sale": False, "day": facts["trade_day"]}
    accounts = {
        "m1": {"trades": [{"energy_wh": facts["sold_wh"], "is_sale": True}]},
        "m2": {"trades": [purchase], "matched_wh": facts["matched_wh"]},
    }
    results = [
        *claims.check_defaulter(seen, documents),
        claims.check_chain(seen),
        *claims.check_grid([SAFE, facts["obeying"]], [SAFE, facts["unlimited"]]),
        *claims.check_certificates(accounts, 100, "2027-06"),
        claims.check_invoices(documents, facts["differences"]),
        *claims.check_anchors(seen, documents),
    ]
    return [position for position, claim in enumerate(results) if not claim.holds]


@pytest.mark.parametrize(
    ("position", "change"),
    [
        (0, {"days": [DAMAGES, {"penalties": []}]}),
        (0, {"cents": 0}),
        (1, {"points": 45}),
        (2, {"voters_before": ["validator-3"]}),
        (2, {"voters_after": ["validator-3", "validator-5"]}),
        (3, {"corrected_nano": -5}),
        (4, {"voters_after": ["validator-4"]}),
        (4, {"height": 10}),
        (5, {"obeying": Flow(0.89, 1.09, 80)}),
        (5, {"obeying": Flow(0.95, 1.11, 80)}),
        (5, {"obeying": Flow(0.95, 1.09, 101)}),
        (6, {"unlimited": SAFE}),
        (7, {"sold_wh": 29}),
        (7, {"trade_day": "2027-07-01"}),
        (8, {"matched_wh": 100}),
        (8, {"matched_wh": 131}),
        (9, {"differences": ["a cent"]}),
        (10, {"rejections": {"1": "not anchored"}}),
        (10, {"rejections": {}}),
        (11, {"audit_error": "another block"}),
    ],
)
def test_a_wrong_observation_fails_exactly_its_claim(position, change):
    assert (list_failures(), list_failures(**change)) == ([], [position])


@pytest.mark.parametrize(
    ("outcomes", "speed", "violations"),
    [
        ([TooSlowError("late"), True], 2000, []),
        ([TooSlowError("late")] * 3, 1000, ["late"]),
        ([RehearsalError("crashed")], 4000, ["crashed"]),
        ([False], 4000, ["not true: claim"]),
    ],
)
def test_only_lateness_restarts_on_a_slower_clock(
    tmp_path, monkeypatch, outcomes, speed, violations
):
    async def run_once(report, *_):
        if isinstance(outcome := next(remaining), Exception):
            raise outcome
        report.claims = [claims.Claim("claim", outcome, "")]

    remaining, report = iter(outcomes), run.FeederReport(days=3, speed=4000, seed=1)
    monkeypatch.setattr(run, "_run_once", run_once)
    monkeypatch.setattr(run, "_check_settings", lambda _: None)
    asyncio.run(run.rehearse(report, tmp_path, print))
    assert (report.speed, report.violations, next(remaining, None)) == (speed, violations, None)


@pytest.mark.parametrize(
    ("script", "option", "value"),
    [("feeder", "--days", 2), ("feeder", "--members", 5), ("faults", "--port", 7101)],
)
def test_an_option_that_does_not_suit_the_script_is_rejected(script, option, value):
    result = call("lab", "rehearse", "--script", script, option, value)
    assert (result.code, option in result.err) == (2, True)


def test_the_recomputation_imports_nothing_of_the_product():
    source = Path(contracts.__file__).read_text("utf-8")
    origins = {origin for _, origin, _ in list_imports(source) if origin.startswith("gridpact")}
    assert origins == {slots.__name__, invoices.__name__}
