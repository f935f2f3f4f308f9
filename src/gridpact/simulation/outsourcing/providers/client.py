"""The grid operator's client: mask a snapshot, hire providers, verify, arbitrate and unmask."""

# For `inspect.signature` of public names, since importing `Provider` would form a cycle.
from __future__ import annotations  # noqa: TID251

import asyncio
import secrets
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.codec import sha256
from gridpact.energy.carbon.masking import (
    Answer,
    MaskError,
    is_right,
    mask_curves,
    mask_problem,
    same_answer,
    sparse_mask,
    unmask_curves,
    unmask_solution,
)
from gridpact.energy.carbon.masking.checks import AGREEMENT_TOLERANCE, difference
from gridpact.energy.carbon.masking.provider import price_clear, solve_clear
from gridpact.ledger.settlement.arbitration import (
    CENTRE,
    Effect,
    Hire,
    Job,
    Mode,
    Pay,
    ProviderResponse,
    ProviderTimeout,
    Strike,
    start,
    step,
)
from gridpact.simulation.outsourcing.providers.protocol import (
    DeclinedError,
    ProtocolError,
    Task,
    encode_frame,
    read_result,
    task_of,
)

if TYPE_CHECKING:
    from gridpact.core.model.carbon import FloatArray
    from gridpact.energy.carbon import CoalCurve
    from gridpact.energy.carbon.masking.curves import CurveMask
    from gridpact.energy.carbon.masking.masks import Bits, Mask
    from gridpact.energy.carbon.masking.problem import Problem
    from gridpact.ledger.settlement.provider_reputation import Standings
    from gridpact.simulation.outsourcing.providers.provider import Provider

TIMEOUT_S = 60.0
FEE = 1_000
"""Default fee for a correct result, in the unit of the accounts."""
CENTRE_COST = 5_000


@dataclass(frozen=True, slots=True)
class Terms:
    """The terms of an outsourcing job."""

    mode: Mode = Mode.DOUBLE
    fee: int = FEE
    centre_cost: int = CENTRE_COST
    timeout_s: float = TIMEOUT_S
    draw: Callable[[Problem, Bits], Mask] = sparse_mask
    """Function that draws a random mask from the chosen family."""


@dataclass(frozen=True, slots=True)
class JobOutcome:
    """The final state of a job, with its payments and strikes."""

    job: Job[Answer]
    payments: tuple[Pay, ...]
    strikes: tuple[str, ...]
    standings: Standings
    """Provider reputations after the job."""


@dataclass(frozen=True, slots=True)
class AnswerVerifier:
    """The grid operator's verification of answers."""

    problem: Problem
    clear: tuple[FloatArray, FloatArray]
    """Coal and carbon per MWh, recomputed locally because that takes only three products per
    unit."""

    def same(self, one: Answer, other: Answer) -> bool:
        """Return whether two providers' unmasked tracing results agree, with correct curves.

        Ours: the curves' masks are only factors, so two providers that both return zeros, or 10 %
        more, would still agree after unmasking.
        """
        return same_answer(one, other) and self._has_right_curves(one)

    def right(self, answer: Answer) -> bool:
        """Return whether the solution's residual is small and the curve values are correct."""
        is_solved = is_right(self.problem, answer.x_mw, secrets.token_bytes)
        return is_solved and self._has_right_curves(answer)

    def _has_right_curves(self, answer: Answer) -> bool:
        coal, carbon = self.clear
        return (
            difference(answer.coal_t_per_mwh, coal) <= AGREEMENT_TOLERANCE
            and difference(answer.t_per_mwh, carbon) <= AGREEMENT_TOLERANCE
        )


def build_verifier(problem: Problem, units: Sequence[tuple[CoalCurve, float]]) -> AnswerVerifier:
    """Return the verifier of providers' tracing results for one snapshot."""
    return AnswerVerifier(problem, price_clear(*_split_units(units)))


async def outsource(
    problem: Problem,
    units: Sequence[tuple[CoalCurve, float]],
    providers: Mapping[str, Provider],
    standings: Standings,
    cycle: int,
    terms: Terms | None = None,
) -> JobOutcome:
    """Outsource the tracing of a snapshot to untrusted providers.

    Args:
        units: the running units that have a coal curve, with their output in MW.
        providers: providers by name, in hiring order.
        standings: reputations, which determine the blacklist.
        cycle: the settlement period.
        terms: terms of the job; `Terms()` by default.

    Raises:
        InputError: a name, amount or power is invalid.
    """
    terms = terms or Terms()
    verifier = build_verifier(problem, units)

    async def ask(name: str) -> ProviderResponse[Answer] | ProviderTimeout:
        if name == CENTRE:
            return ProviderResponse(name, compute_in_house(problem, units))
        reply = await hire(problem, units, providers[name], terms)
        answer = None if reply is None else reply.unmask()
        return ProviderTimeout(name) if answer is None else ProviderResponse(name, answer)

    eligible = [name for name in providers if standings.may_hire(name, cycle)]
    job: Job[Answer]
    job, effects = start(terms.mode, eligible, terms.fee, terms.centre_cost)
    all_effects: list[Effect] = []
    while effects:
        all_effects += effects
        hired = [effect.provider for effect in effects if isinstance(effect, Hire)]
        effects = ()
        for event in await asyncio.gather(*map(ask, hired)):
            job, new_effects = step(job, event, verifier)
            effects += new_effects
    payments = tuple(effect for effect in all_effects if isinstance(effect, Pay))
    strikes = tuple(effect.provider for effect in all_effects if isinstance(effect, Strike))
    for name in strikes:
        standings = standings.struck(name, cycle)
    return JobOutcome(job, payments, strikes, standings)


@dataclass(frozen=True, slots=True)
class Reply:
    """A provider's masked answer, with the masks needed to unmask it."""

    task: Task
    data: bytes
    mask: Mask
    curve_mask: CurveMask

    @property
    def hashes(self) -> tuple[bytes, bytes]:
        """SHA-256 of the task and of the answer as transmitted, for recording on a ledger."""
        return sha256(encode_frame(self.task)), sha256(self.data)

    def unmask(self) -> Answer | None:
        """Unmask the answer; return None if the provider declined.

        An answer with the wrong shape or infinite values becomes NaN, which equals nothing. Such an
        answer is wrong and does not even agree with itself.
        """
        try:
            solution, coal, carbon = read_result(self.data, self.task)
            costs = unmask_curves(coal, carbon, self.curve_mask)
            return Answer(unmask_solution(solution, self.mask), *costs)
        except DeclinedError:
            return None
        except ProtocolError, MaskError:
            invalid = np.full(1, np.nan)
            return Answer(invalid, invalid, invalid)


async def hire(
    problem: Problem,
    units: Sequence[tuple[CoalCurve, float]],
    provider: Provider,
    terms: Terms,
) -> Reply | None:
    """Send a freshly masked task to a provider; return None if it does not answer in time."""
    curves, p_mw = _split_units(units)
    mask = terms.draw(problem, secrets.token_bytes)
    masked_curves, curve_mask = mask_curves(curves, p_mw, secrets.token_bytes)
    task = task_of(secrets.randbits(32), mask_problem(problem, mask), masked_curves)
    data = await provider.ask(task, terms.timeout_s)
    return None if data is None else Reply(task, data, mask, curve_mask)


def compute_in_house(problem: Problem, units: Sequence[tuple[CoalCurve, float]]) -> Answer:
    """Solve the tracing problem and coal curves unmasked, in the grid operator's data centre."""
    return Answer(solve_clear(problem), *price_clear(*_split_units(units)))


def _split_units(units: Sequence[tuple[CoalCurve, float]]) -> tuple[list[CoalCurve], FloatArray]:
    return [curve for curve, _ in units], np.array([p for _, p in units], dtype=np.float64)
