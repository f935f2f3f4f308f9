"""Tamper with clearing certificates as a cheating leader may, and judge what replicas answer.

Every corruption is judged twice: by `verify`, and number by number by `accepted_plain`, which says
whether it does any harm. A dual that is a little off still proves the gap, and a plan that is a
little dearer is still within it: those are accepted, and counted apart.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from random import Random
from typing import TYPE_CHECKING

import msgspec
import numpy as np

from gridpact.core.model.microgrids import Certificate, Column
from gridpact.lab.fuzzing.corruption import careless
from gridpact.lab.studies.microgrids.windows import Solved, opened, random_bids, solved
from gridpact.markets.microgrid.exact import (
    GAP_PPB_DEFAULT,
    ClearingVerdict,
    Solution,
    account_of,
    bargain_of,
    verify,
    without_trade,
)
from gridpact.markets.microgrid.exact.array_codec import pack
from gridpact.markets.microgrid.exact.certificate import COLUMNS_ALONE
from gridpact.markets.microgrid.exact.reference import accepted_plain

if TYPE_CHECKING:
    pass

MICROGRIDS, PERIODS, WINDOWS = 3, 4, 5
WEIGHTS = [1] * MICROGRIDS
Progress = Callable[[int, int], None]


@dataclass(slots=True)
class CertificateReport:
    """Corruptions by what came of them."""

    tried: int = 0
    refused: dict[str, int] = field(default_factory=dict)
    """By what was tried and the verdict: `transfer_nano: TRANSFERS_WRONG`."""
    harmless: dict[str, int] = field(default_factory=dict)
    """Accepted, and rightly so: still feasible, exact and proved within the gap."""
    unchanged: int = 0
    """Left the certificate as it was."""
    violations: list[str] = field(default_factory=list)
    """Accepted though harmful, or refused though harmless, with what reproduces it."""


def fuzz_certificates(count: int, seed: int, progress: Progress | None = None) -> CertificateReport:
    """Try `count` corruptions, each kind in turn, on certificates of `WINDOWS` small windows."""
    chance = Random(seed)
    report = CertificateReport()
    goods = [solved(*random_bids(MICROGRIDS, PERIODS, seed + n)) for n in range(WINDOWS)]
    for number in range(count):
        good = goods[number // len(KINDS) % WINDOWS]
        name, kind = KINDS[number % len(KINDS)]
        bad = kind(good, chance)
        if bad == good.certificate:
            report.unchanged += 1
        else:
            _judge(report, good, bad, name, f"seed {seed}, corruption {number}")
        report.tried += 1
        if progress is not None and report.tried % 500 == 0:
            progress(report.tried, count)
    return report


def _judge(
    report: CertificateReport, good: Solved, bad: Certificate, name: str, where: str
) -> None:
    """Count a corruption by what both judgements say."""
    verdict = verify(good.terms, good.bids, WEIGHTS, bad, GAP_PPB_DEFAULT)
    accepted = verdict is ClearingVerdict.ACCEPTED
    counted, key = report.harmless, name
    if not accepted:
        counted, key = report.refused, f"{name}: {verdict.name}"
    counted[key] = counted.get(key, 0) + 1
    harmless = accepted_plain(good.terms, good.bids, WEIGHTS, bad, GAP_PPB_DEFAULT)
    # Whole numbers of any size can do what 64 bits refuse to try.
    if accepted != harmless and verdict is not ClearingVerdict.OVERFLOW:
        report.violations.append(f"{where}, {name}: {verdict.name}, harmless: {harmless}")


def _amount(chance: Random) -> int:
    """Mostly small, at times huge, never zero."""
    return chance.choice((-1, 1)) * chance.randrange(1, 1 << chance.choice((1, 4, 16, 40)))


def _number_in(name: str) -> Callable[[Solved, Random], Certificate]:
    """Change one number of a packed field."""

    def kind(good: Solved, chance: Random) -> Certificate:
        joint, alone = opened(good.window, good.certificate)
        numbers = {
            "plan": joint.plan,
            "duals": joint.duals,
            "balance_duals": joint.balance[np.newaxis],
            "alone_plan": alone.plan[list(COLUMNS_ALONE)],
            "alone_duals": alone.duals,
        }[name]
        numbers.flat[chance.randrange(numbers.size)] += _amount(chance)
        return msgspec.structs.replace(good.certificate, **{name: pack(numbers)})

    return kind


def _bytes_in(name: str) -> Callable[[Solved, Random], Certificate]:
    """Change a packed field without looking at what it holds."""

    def kind(good: Solved, chance: Random) -> Certificate:
        data = careless(getattr(good.certificate, name), b"", chance)
        return msgspec.structs.replace(good.certificate, **{name: data})

    return kind


def _amount_in(name: str) -> Callable[[Solved, Random], Certificate]:
    """Move money from one microgrid to another in a list, or claim another cost."""

    def kind(good: Solved, chance: Random) -> Certificate:
        numbers = list(getattr(good.certificate, name))
        amount = _amount(chance)
        giver, taker = chance.sample(range(len(numbers)), 2)
        numbers[giver] -= amount
        if "transfer" in name:
            numbers[taker] += amount
        return msgspec.structs.replace(good.certificate, **{name: numbers})

    return kind


def _dearer(name: str) -> Callable[[Solved, Random], Certificate]:
    """Make a feasible plan that costs more, with costs and transfers honestly stated.

    In the place of a microgrid's plan without trade it would raise what is paid to that microgrid.
    """
    swaps = ((Column.TURBINE, Column.BUY), (Column.EXPORT, Column.CURTAIL))

    def kind(good: Solved, chance: Random) -> Certificate:
        parts = opened(good.window, good.certificate)
        plan = parts[name == "alone_plan"].plan
        one, other = chance.choice(swaps)
        at = chance.randrange(plan.shape[1]), chance.randrange(plan.shape[2])
        upper = good.window.upper
        room = min(int(plan[one][at]), int(upper[other][at] - plan[other][at]))
        back = min(int(plan[other][at]), int(upper[one][at] - plan[one][at]))
        moved = chance.choice((room, -back))
        if chance.random() < 0.5:
            moved = max(-1, min(1, moved))
        plan[one][at] -= moved
        plan[other][at] += moved
        return _restated(good, *parts)

    return kind


def _unmatched(good: Solved, chance: Random) -> Certificate:
    """Sell what was exported, or the reverse, with nobody to purchase it."""
    together, alone = opened(good.window, good.certificate)
    plan, upper = together.plan, good.window.upper
    at = chance.randrange(plan.shape[1]), chance.randrange(plan.shape[2])
    source, target = chance.sample((Column.SELL, Column.EXPORT), 2)
    room = min(int(plan[source][at]), int(upper[target][at] - plan[target][at]))
    moved = chance.randint(0, room)
    plan[source][at] -= moved
    plan[target][at] += moved
    return _restated(good, together, alone)


def _restated(good: Solved, together: Solution, alone: Solution) -> Certificate:
    """Return the certificate with other plans and all that follows from them."""
    account = account_of(good.window, together)
    apart = account_of(without_trade(good.window), alone)
    bargain = bargain_of(apart, account, WEIGHTS)
    return msgspec.structs.replace(
        good.certificate,
        plan=pack(together.plan),
        alone_plan=pack(alone.plan[list(COLUMNS_ALONE)]),
        cost_nano=[cost // 1000 for cost in account.costs],
        alone_cost_nano=[cost // 1000 for cost in apart.costs],
        transfer_nano=bargain.transfer_nano,
        first_transfer_nano=bargain.first_transfer_nano,
    )


PACKED = ("plan", "duals", "balance_duals", "alone_plan", "alone_duals")
LISTS = ("cost_nano", "alone_cost_nano", "transfer_nano", "first_transfer_nano")
KINDS: tuple[tuple[str, Callable[[Solved, Random], Certificate]], ...] = (
    *((name, _number_in(name)) for name in PACKED),
    *((f"{name} bytes", _bytes_in(name)) for name in PACKED),
    *((name, _amount_in(name)) for name in LISTS),
    *((f"{name} dearer", _dearer(name)) for name in ("plan", "alone_plan")),
    ("plan unmatched", _unmatched),
)
"""What is tried, by name."""
