"""A pure state machine that arbitrates between providers' results and assigns payments.

`start` and `step` consume events and return ordered effects. Results are opaque and are compared by
a `ResultVerifier`. A provider whose last result is accepted earns one fee for each of its results
that agrees with it; no other provider is paid.

Stages of the double check, [SUN23], section 4.3:

- FIRST: providers I and II respond. If they agree, the result is accepted and both are paid.
- AGAIN: both recompute with fresh masks, and a provider that contradicts itself gets a strike. If
  they now agree, the result is accepted; otherwise THIRD follows.
- THIRD: provider III responds. If it agrees with one of the two, that result is accepted, and the
  other provider gets a strike and pays III.
- CENTRE: the grid operator's data centre computes on unmasked data, and its result is accepted.
  Providers that disagree get a strike and split its cost and the correct providers' fees.

Ours, where our copy is silent: the fresh masks and the strike in AGAIN. If III agrees with both, a
residual check of each decides. A provider that does not respond is replaced by the next, without
fee or strike, and the grid operator then bears the cost of the CENTRE stage alone. If too few
providers remain, the data centre computes; if it does not respond, the job ends as TIMED_OUT and no
money moves.

The RESIDUAL mode, also ours, hires one provider at a time and substitutes each result into the
equations, so it needs no second provider. A wrong result earns a strike immediately.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from enum import StrEnum
from types import MappingProxyType
from typing import TYPE_CHECKING, Protocol

from gridpact.core.errors import InputError, Problem, invariant
from gridpact.core.units import split_by_largest_remainder

if TYPE_CHECKING:
    from collections.abc import Sequence

GRID = "grid"
"""Account of the grid operator, which orders and pays for jobs."""
CENTRE = "data-centre"
"""Reserved name of the grid operator's data centre, as an account and in events."""

_RESULTS_MAX = {"double-check": 5, "residual": 1}
"""Maximum paid results per mode; in the double check, two each of I and II and one of III."""


class ResultVerifier[A](Protocol):
    """Checks and compares the providers' results."""

    def same(self, one: A, other: A) -> bool:
        """Return whether two results agree within tolerance, which need not be transitive."""

    def right(self, answer: A) -> bool:
        """Return whether a result passes the residual check."""


class Mode(StrEnum):
    """The method by which the providers' results are checked."""

    DOUBLE = "double-check"
    RESIDUAL = "residual"


class Stage(StrEnum):
    """The arbitration stage of a job."""

    FIRST = "first"
    AGAIN = "again"
    THIRD = "third"
    CENTRE = "centre"
    ACCEPTED = "accepted"
    TIMED_OUT = "timed-out"


@dataclass(frozen=True, slots=True)
class ProviderResponse[A]:
    """Event: a provider returned a result."""

    provider: str
    answer: A


@dataclass(frozen=True, slots=True)
class ProviderTimeout:
    """Event: a provider missed its deadline or is unavailable."""

    provider: str


@dataclass(frozen=True, slots=True)
class Hire:
    """Effect: request a result with fresh masks; `CENTRE` computes on unmasked data."""

    provider: str


@dataclass(frozen=True, slots=True)
class Pay:
    """Effect: transfer money."""

    payer: str
    payee: str
    amount: int
    """Positive amount, in the unit of the fees."""


@dataclass(frozen=True, slots=True)
class Strike:
    """Effect: record a wrong result; `Standings.struck` decides on blacklisting."""

    provider: str


Effect = Hire | Pay | Strike


@dataclass(frozen=True, slots=True)
class Job[A]:
    """The state of one job between events."""

    mode: Mode
    fee: int
    """Fee for one correct result."""
    centre_cost: int
    """Cost of a computation by the data centre."""
    reserve: tuple[str, ...]
    """Providers that can still be hired, in order."""
    stage: Stage = Stage.FIRST
    waiting: frozenset[str] = frozenset()
    """Providers whose results are pending."""
    results: Mapping[str, tuple[A, ...]] = field(default_factory=lambda: MappingProxyType({}))
    """Each provider's results, in the order received."""
    absent: frozenset[str] = frozenset()
    """Providers that failed to respond."""
    accepted: A | None = None
    """The accepted result, once the stage is ACCEPTED."""


type Step[A] = tuple[Job[A], tuple[Effect, ...]]


def exposure(mode: Mode, fee: int, centre_cost: int) -> int:
    """Return the maximum cost of a job to the grid operator, including its data centre."""
    return _RESULTS_MAX[mode] * fee + centre_cost


def start[A](mode: Mode, providers: Sequence[str], fee: int, centre_cost: int) -> Step[A]:
    """Start a job.

    Args:
        providers: available providers, in hiring order.
        centre_cost: cost of a computation by the grid operator's data centre.

    Raises:
        InputError: a provider name is duplicated or reserved, or an amount is negative.
    """
    problems = [
        Problem(name, f"{amount} is negative; use 0 or more")
        for name, amount in (("fee", fee), ("centre_cost", centre_cost))
        if amount < 0
    ]
    if len(set(providers)) != len(providers) or {GRID, CENTRE} & set(providers):
        message = f"{', '.join(providers)}: use unique names other than {GRID} and {CENTRE}"
        problems.append(Problem("providers", message))
    if problems:
        raise InputError(problems)
    job: Job[A] = Job(mode, fee, centre_cost, tuple(providers))
    return _hire(job, 2 if mode is Mode.DOUBLE else 1)


def step[A](
    job: Job[A], event: ProviderResponse[A] | ProviderTimeout, verifier: ResultVerifier[A]
) -> Step[A]:
    """Apply an event to a job. An event from a provider that is not pending is ignored."""
    name = event.provider
    if name not in job.waiting:
        return job, ()
    job = replace(job, waiting=job.waiting - {name})
    if isinstance(event, ProviderTimeout):
        job = replace(job, absent=job.absent | {name})
    elif name == CENTRE:
        return _step_centre(job, event.answer, verifier)
    else:
        answers = (*job.results.get(name, ()), event.answer)
        job = replace(job, results=MappingProxyType({**job.results, name: answers}))
    if name == CENTRE:
        return replace(job, stage=Stage.TIMED_OUT), ()
    if job.mode is Mode.RESIDUAL:
        return _step_residual(job, name, verifier)
    if job.stage is Stage.FIRST:
        return _step_first(job, verifier)
    return (
        _step_again(job, verifier) if job.stage is Stage.AGAIN else _step_third(job, name, verifier)
    )


def _step_first[A](job: Job[A], verifier: ResultVerifier[A]) -> Step[A]:
    missing = 2 - len(job.results) - len(job.waiting)
    if missing and job.reserve:
        return _hire(job, missing)
    if job.waiting:
        return job, ()
    if missing:
        return _to_centre(job)
    first, second = _pair(job)
    if verifier.same(_last(job, first), _last(job, second)):
        return _accept(job, _last(job, first), (first, second), verifier)
    asked = frozenset((first, second))
    return replace(job, stage=Stage.AGAIN, waiting=asked), (Hire(first), Hire(second))


def _step_again[A](job: Job[A], verifier: ResultVerifier[A]) -> Step[A]:
    if job.waiting:
        return job, ()
    pair = first, second = _pair(job)
    strikes = tuple(
        Strike(name) for name in pair if not verifier.same(job.results[name][0], _last(job, name))
    )
    if verifier.same(_last(job, first), _last(job, second)):
        job, paid = _accept(job, _last(job, first), pair, verifier)
        return job, (*strikes, *paid)
    job, hired = _hire(replace(job, stage=Stage.THIRD), 1)
    return job, (*strikes, *hired)


def _step_third[A](job: Job[A], name: str, verifier: ResultVerifier[A]) -> Step[A]:
    if name not in job.results:
        return _hire(job, 1)
    pair, third = _pair(job), _last(job, name)
    right = tuple(provider for provider in pair if verifier.same(_last(job, provider), third))
    if len(right) == 2:  # ours: agreement has a tolerance, and III lies between the two
        right = tuple(provider for provider in pair if verifier.right(_last(job, provider)))
    if not right:
        return _to_centre(job)
    answer = _last(job, right[0])
    job, effects = _accept(job, answer, right, verifier)
    wrong = [provider for provider in pair if provider not in right]
    payer = wrong[0] if wrong else GRID
    strikes = tuple(Strike(provider) for provider in wrong)
    return job, (*effects, *_payment(payer, name, job.fee), *strikes)


def _step_residual[A](job: Job[A], name: str, verifier: ResultVerifier[A]) -> Step[A]:
    if name not in job.results:
        return _hire(job, 1)
    if verifier.right(_last(job, name)):
        return _accept(job, _last(job, name), (name,), verifier)
    job, effects = _hire(job, 1)
    return job, (Strike(name), *effects)


def _step_centre[A](job: Job[A], answer: A, verifier: ResultVerifier[A]) -> Step[A]:
    double = job.mode is Mode.DOUBLE  # in RESIDUAL mode, all respondents already have a strike
    right = tuple(
        name for name in job.results if double and verifier.same(_last(job, name), answer)
    )
    wrong = tuple(name for name in job.results if name not in right)
    job, paid = _accept(job, answer, right, verifier)
    due = (*paid, *_payment(GRID, CENTRE, job.centre_cost))
    if wrong and not job.absent:
        due = tuple(pay for owed in due for pay in _split(owed, wrong))
    return job, (*due, *(Strike(name) for name in wrong if double))


def _split(owed: Pay, payers: tuple[str, ...]) -> tuple[Pay, ...]:
    """Split a payment equally; the first payers bear the remainder."""
    parts = split_by_largest_remainder(owed.amount, [1] * len(payers))
    return tuple(
        pay
        for name, part in zip(payers, parts, strict=True)
        for pay in _payment(name, owed.payee, part)
    )


def _hire[A](job: Job[A], count: int) -> Step[A]:
    """Hire the next providers, or fall back to the data centre if there are too few."""
    chosen, reserve = job.reserve[:count], job.reserve[count:]
    if len(chosen) < count and not job.waiting | set(job.results):
        return _to_centre(job)
    if not chosen:
        return _to_centre(job)
    asked = replace(job, reserve=reserve, waiting=job.waiting | set(chosen))
    return asked, tuple(Hire(name) for name in chosen)


def _to_centre[A](job: Job[A]) -> Step[A]:
    return replace(job, stage=Stage.CENTRE, waiting=frozenset((CENTRE,))), (Hire(CENTRE),)


def _accept[A](
    job: Job[A], answer: A, right: tuple[str, ...], verifier: ResultVerifier[A]
) -> tuple[Job[A], tuple[Pay, ...]]:
    """Accept a result and pay the providers in `right` for each result that agrees with it."""
    invariant(not job.waiting, "a result was accepted while providers are pending")
    fees = tuple(
        pay
        for name in right
        for pay in _payment(
            GRID, name, job.fee * sum(verifier.same(result, answer) for result in job.results[name])
        )
    )
    return replace(job, stage=Stage.ACCEPTED, accepted=answer), fees


def _payment(payer: str, payee: str, amount: int) -> tuple[Pay, ...]:
    return (Pay(payer, payee, amount),) if amount else ()


def _pair[A](job: Job[A]) -> tuple[str, str]:
    """Return the first two providers that responded."""
    first, second = tuple(job.results)[:2]
    return first, second


def _last[A](job: Job[A], name: str) -> A:
    return job.results[name][-1]
