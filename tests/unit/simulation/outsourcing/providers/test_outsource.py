"""Jobs with provider processes, both honest and with every kind of misbehaviour."""

import asyncio
import sys
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from tests.papers.test_sun23_tracing import CURVES, wang
from tests.support.searches import cases
from tests.unit.energy.carbon.flows import random_flow

from gridpact.energy.carbon.masking import problem_of
from gridpact.energy.carbon.masking.checks import AGREEMENT_TOLERANCE, difference
from gridpact.energy.carbon.masking.problem import Problem
from gridpact.energy.carbon.masking.provider import solve_clear
from gridpact.ledger.settlement.arbitration import CENTRE, GRID, Mode, Stage
from gridpact.ledger.settlement.provider_reputation import Standings
from gridpact.simulation.outsourcing.providers import Provider, Terms, outsource
from gridpact.simulation.outsourcing.providers.client import JobOutcome

FAULTY_PROVIDER = str(Path(__file__).with_name("faulty_provider.py"))
HONEST = {name: Provider(name) for name in ("I", "II", "III")}
PATIENCE_S = 600.0
"""No provider that answers takes this long, however busy the machine is."""


def make_faulty(name: str, *arguments: str) -> Provider:
    """Return a misbehaving provider; a silent one times out after half a second."""
    timeout_s = 0.5 if "silent" in arguments else None
    return Provider(name, (sys.executable, FAULTY_PROVIDER, *arguments), timeout_s=timeout_s)


def problem() -> Problem:
    return problem_of(random_flow(4, 12, 8, acyclic=True))


@pytest.fixture(scope="module")
def runner() -> Iterator[asyncio.Runner]:
    """One event loop for all jobs, so that the honest providers' processes start only once."""
    with asyncio.Runner() as shared:
        yield shared
        for provider in HONEST.values():
            shared.run(provider.close())


def run(
    runner: asyncio.Runner,
    *providers: Provider,
    terms: Terms | None = None,
    standings: Standings | None = None,
):
    """Run a job and return its outcome with each account's net gain."""

    async def job() -> JobOutcome:
        try:
            by_name = {provider.name: provider for provider in providers}
            given = standings or Standings()
            units = [(CURVES[0], 400.0), (CURVES[1], 100.0)]
            patient = replace(terms or Terms(), timeout_s=PATIENCE_S)
            return await outsource(problem(), units, by_name, given, 0, patient)
        finally:
            faulty = set(providers) - set(HONEST.values())
            await asyncio.gather(*(provider.close() for provider in faulty))

    outcome = runner.run(job())
    gained: dict[str, int] = {}
    for pay in outcome.payments:
        gained[pay.payer] = gained.get(pay.payer, 0) - pay.amount
        gained[pay.payee] = gained.get(pay.payee, 0) + pay.amount
    return outcome, gained


def assert_right(outcome: JobOutcome) -> None:
    assert outcome.job.stage is Stage.ACCEPTED
    answer = outcome.job.accepted
    assert answer is not None
    assert difference(answer.x_mw, solve_clear(problem())) < AGREEMENT_TOLERANCE
    carbon = [float(c.t_per_mwh(np.float64(p))) for c, p in zip(CURVES, (400, 100), strict=True)]
    assert answer.t_per_mwh == pytest.approx(carbon, rel=AGREEMENT_TOLERANCE)


def test_two_honest_providers_are_paid(runner: asyncio.Runner) -> None:
    outcome, gained = run(runner, HONEST["I"], HONEST["II"])
    assert_right(outcome)
    assert gained == {GRID: -2000, "I": 1000, "II": 1000}
    assert outcome.strikes == ()


@cases(
    "kind", ["nan", "shape", "number-of-another", "noise"], ["single", "number", "scaled", "zeros"]
)
def test_wrong_provider_is_detected_and_pays_for_the_third(
    runner: asyncio.Runner, kind: str
) -> None:
    """Wrong answers under fresh masks disagree even with each other, giving two wrong results."""
    outcome, gained = run(runner, HONEST["I"], make_faulty("II", kind), HONEST["III"])
    assert_right(outcome)
    assert gained == {GRID: -2000, "I": 2000, "II": -1000, "III": 1000}
    assert outcome.strikes == ("II", "II")
    assert [outcome.standings.may_hire("II", cycle) for cycle in (0, 3, 4)] == [False, False, True]
    assert outcome.standings.may_hire("I", 0)


@cases("kind", ["silent", "huge", "half"], ["crash", "refuses"])
def test_unresponsive_provider_is_replaced(runner: asyncio.Runner, kind: str) -> None:
    outcome, gained = run(runner, HONEST["I"], make_faulty("II", kind), HONEST["III"])
    assert_right(outcome)
    assert gained == {GRID: -2000, "I": 1000, "III": 1000}
    assert outcome.strikes == ()
    assert outcome.job.absent == {"II"}


def test_provider_that_is_wrong_once_stays_eligible(runner: asyncio.Runner, tmp_path: Path) -> None:
    outcome, gained = run(runner, HONEST["I"], make_faulty("II", "once", str(tmp_path / "mark")))
    assert_right(outcome)
    assert gained == {GRID: -3000, "I": 2000, "II": 1000}
    assert outcome.strikes == ("II",)
    assert outcome.standings.may_hire("II", 0)


def test_the_data_centre_decides_between_faulty_providers(runner: asyncio.Runner) -> None:
    outcome, gained = run(
        runner, make_faulty("I", "zeros"), make_faulty("II", "scaled"), make_faulty("III", "number")
    )
    assert_right(outcome)
    assert gained == {"I": -1667, "II": -1667, "III": -1666, CENTRE: 5000}


def test_residual_mode_needs_only_one_correct_provider(runner: asyncio.Runner) -> None:
    outcome, gained = run(
        runner, make_faulty("I", "single"), HONEST["II"], terms=Terms(mode=Mode.RESIDUAL)
    )
    assert_right(outcome)
    assert gained == {GRID: -1000, "II": 1000}
    assert outcome.strikes == ("I",)


def test_blacklisted_provider_is_not_hired(runner: asyncio.Runner) -> None:
    standings = Standings().struck("I", 0).struck("I", 0)
    outcome, gained = run(runner, make_faulty("I", "zeros"), HONEST["II"], standings=standings)
    assert_right(outcome)
    assert gained == {GRID: -5000, CENTRE: 5000}
    assert "I" not in outcome.job.results


def test_four_nodes_of_the_paper(runner: asyncio.Runner) -> None:
    """The 4-node system, with its thermal units, through two processes."""
    flow = wang()
    providers = {name: HONEST[name] for name in ("I", "II")}
    units = list(zip(CURVES, flow.p_source_mw[0], strict=True))
    answer = runner.run(outsource(problem_of(flow), units, providers, Standings(), 0)).job.accepted
    assert answer is not None
    assert answer.coal_t_per_mwh == pytest.approx([0.293370, 0.289088], abs=0.6e-6)
    rho = answer.x_mw @ answer.t_per_mwh / problem_of(flow).through_mw
    assert rho[:4] == pytest.approx([0.168668, 0.737127, 0.432151, 0.236020], abs=0.6e-6)
