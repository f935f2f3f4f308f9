"""Fuzzer that corrupts clearing certificates as a cheating leader might.

Each corruption is checked by `verify` and by the reference implementation `accepted_plain`, which
determines whether it is harmful. A slightly wrong dual still proves the optimality gap, and a
slightly costlier plan is still within it; such corruptions are accepted and counted separately.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from random import Random

import msgspec
import numpy as np

from gridpact.core.model.microgrids import Certificate, Column
from gridpact.lab.fuzzing.corruption import mutate_bytes
from gridpact.lab.microgrid_windows import (
    SolvedWindow,
    random_bids,
    solve_window,
    unpack_certificate,
)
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

MICROGRIDS, PERIODS, WINDOWS = 3, 4, 5
WEIGHTS = [1] * MICROGRIDS
Progress = Callable[[int, int], None]


@dataclass(slots=True)
class CertificateReport:
    """Counts of corruptions by outcome."""

    tried: int = 0
    refused: dict[str, int] = field(default_factory=dict)
    """Rejections per corruption and verdict, such as `transfer_nano: TRANSFERS_WRONG`."""
    harmless: dict[str, int] = field(default_factory=dict)
    """Correctly accepted corruptions: still feasible, exact and proved within the gap."""
    unchanged: int = 0
    """Number of corruptions that left the certificate unchanged."""
    violations: list[str] = field(default_factory=list)
    """Harmful corruptions accepted or harmless ones rejected, each with its seed and number."""


def fuzz_certificates(count: int, seed: int, progress: Progress | None = None) -> CertificateReport:
    """Try `count` corruptions, each kind in turn, on certificates of `WINDOWS` small windows."""
    rng = Random(seed)
    report = CertificateReport()
    goods = [solve_window(*random_bids(MICROGRIDS, PERIODS, seed + n)) for n in range(WINDOWS)]
    for number in range(count):
        good = goods[number // len(KINDS) % WINDOWS]
        name, kind = KINDS[number % len(KINDS)]
        bad = kind(good, rng)
        if bad == good.certificate:
            report.unchanged += 1
        else:
            _check_corruption(report, good, bad, name, f"seed {seed}, corruption {number}")
        report.tried += 1
        if progress is not None and report.tried % 500 == 0:
            progress(report.tried, count)
    return report


def _check_corruption(
    report: CertificateReport, good: SolvedWindow, bad: Certificate, name: str, where: str
) -> None:
    """Count a corruption and record a violation if the two verifiers disagree."""
    verdict = verify(good.terms, good.bids, WEIGHTS, bad, GAP_PPB_DEFAULT)
    accepted = verdict is ClearingVerdict.ACCEPTED
    counted, key = report.harmless, name
    if not accepted:
        counted, key = report.refused, f"{name}: {verdict.name}"
    counted[key] = counted.get(key, 0) + 1
    harmless = accepted_plain(good.terms, good.bids, WEIGHTS, bad, GAP_PPB_DEFAULT)
    # The reference uses unbounded integers, so it may accept where 64 bits overflow.
    if accepted != harmless and verdict is not ClearingVerdict.OVERFLOW:
        report.violations.append(
            f"{where}, {name}: `verify` returned {verdict.name}, but the reference check returned "
            f"{harmless}"
        )


def _draw_amount(rng: Random) -> int:
    """Draw a nonzero amount that is usually small and occasionally huge."""
    return rng.choice((-1, 1)) * rng.randrange(1, 1 << rng.choice((1, 4, 16, 40)))


def _corrupt_number(name: str) -> Callable[[SolvedWindow, Random], Certificate]:
    """Return a corruption that changes one number of a packed field."""

    def kind(good: SolvedWindow, rng: Random) -> Certificate:
        joint, alone = unpack_certificate(good.window, good.certificate)
        numbers = {
            "plan": joint.plan,
            "duals": joint.duals,
            "balance_duals": joint.balance[np.newaxis],
            "alone_plan": alone.plan[list(COLUMNS_ALONE)],
            "alone_duals": alone.duals,
        }[name]
        numbers.flat[rng.randrange(numbers.size)] += _draw_amount(rng)
        return msgspec.structs.replace(good.certificate, **{name: pack(numbers)})

    return kind


def _corrupt_bytes(name: str) -> Callable[[SolvedWindow, Random], Certificate]:
    """Return a corruption that mutates the raw bytes of a packed field."""

    def kind(good: SolvedWindow, rng: Random) -> Certificate:
        data = mutate_bytes(getattr(good.certificate, name), b"", rng)
        return msgspec.structs.replace(good.certificate, **{name: data})

    return kind


def _corrupt_amount(name: str) -> Callable[[SolvedWindow, Random], Certificate]:
    """Return a corruption that moves money between microgrids or misstates a cost."""

    def kind(good: SolvedWindow, rng: Random) -> Certificate:
        numbers = list(getattr(good.certificate, name))
        amount = _draw_amount(rng)
        giver, taker = rng.sample(range(len(numbers)), 2)
        numbers[giver] -= amount
        if "transfer" in name:
            numbers[taker] += amount
        return msgspec.structs.replace(good.certificate, **{name: numbers})

    return kind


def _raise_cost(name: str) -> Callable[[SolvedWindow, Random], Certificate]:
    """Return a corruption that yields a costlier feasible plan with matching costs and transfers.

    Applied to a microgrid's no-trade plan, it would increase the payment to that microgrid.
    """
    swaps = ((Column.TURBINE, Column.BUY), (Column.EXPORT, Column.CURTAIL))

    def kind(good: SolvedWindow, rng: Random) -> Certificate:
        joint, alone = unpack_certificate(good.window, good.certificate)
        plan = alone.plan if name == "alone_plan" else joint.plan
        first, second = rng.choice(swaps)
        at = rng.randrange(plan.shape[1]), rng.randrange(plan.shape[2])
        upper = good.window.upper
        headroom = min(int(plan[first][at]), int(upper[second][at] - plan[second][at]))
        back = min(int(plan[second][at]), int(upper[first][at] - plan[first][at]))
        moved = rng.choice((headroom, -back))
        if rng.random() < 0.5:
            moved = max(-1, min(1, moved))
        plan[first][at] -= moved
        plan[second][at] += moved
        return _replace_plans(good, joint, alone)

    return kind


def _unbalance_trade(good: SolvedWindow, rng: Random) -> Certificate:
    """Turn exports into sales, or the reverse, without a matching purchase."""
    together, alone = unpack_certificate(good.window, good.certificate)
    plan, upper = together.plan, good.window.upper
    at = rng.randrange(plan.shape[1]), rng.randrange(plan.shape[2])
    source, target = rng.sample((Column.SELL, Column.EXPORT), 2)
    room = min(int(plan[source][at]), int(upper[target][at] - plan[target][at]))
    moved = rng.randint(0, room)
    plan[source][at] -= moved
    plan[target][at] += moved
    return _replace_plans(good, together, alone)


def _replace_plans(good: SolvedWindow, together: Solution, alone: Solution) -> Certificate:
    """Return the certificate with new plans and recomputed costs and transfers."""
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
KINDS: tuple[tuple[str, Callable[[SolvedWindow, Random], Certificate]], ...] = (
    *((name, _corrupt_number(name)) for name in PACKED),
    *((f"{name} bytes", _corrupt_bytes(name)) for name in PACKED),
    *((name, _corrupt_amount(name)) for name in LISTS),
    *((f"{name} dearer", _raise_cost(name)) for name in ("plan", "alone_plan")),
    ("plan unmatched", _unbalance_trade),
)
"""The corruptions to try, each with its name."""
