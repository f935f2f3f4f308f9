"""Three microgrids whose Nash bargain can be solved by hand, and clearings for them.

Import costs 0.30, export earns 0.08 and the fee is 0.02 per side and kWh. Each microgrid loses 0.06
per kWh of unmet green demand. Sun generates 5,000 Wh and needs 1,000 Wh. Ann needs 3,000 Wh, 2,000
of them green. Bob needs 1,000 Wh, all green.

| | alone | together | saves | receives |
|---|---|---|---|---|
| ann | 3 x 0.30 + 2 x 0.06 = 1.02 | 3 x 0.02 = 0.06 | 0.96 | 0.30 - 0.96 = -0.66 |
| bob | 0.30 + 0.06 = 0.36 | 0.02 | 0.34 | 0.30 - 0.34 = -0.04 |
| sun | -4 x 0.08 = -0.32 | 4 x 0.02 = 0.08 | -0.40 | 0.30 + 0.40 = 0.70 |

Together they save 0.90, a third each.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

import msgspec
import numpy as np
from tests.support.ledger_harness import TARIFF, UNIT, Bench, genesis_with

from gridpact.core.model import Certificate, MicrogridBid, MicrogridTerms, Phase, Role, SlotTariff
from gridpact.core.model.microgrids import Column, Row, Storage, Turbine
from gridpact.ledger.rules.genesis import Genesis
from gridpact.markets.microgrid.exact import (
    Solution,
    account_of,
    certificate_of,
    plan_of,
    window_of,
)
from gridpact.markets.microgrid.exact.array_codec import pack, unpack
from gridpact.markets.microgrid.exact.certificate import COLUMNS_ALONE
from gridpact.markets.microgrid.rules import BargainRules
from gridpact.markets.microgrid.solver.proposal import propose
from gridpact.node import SimulatedKeys

if TYPE_CHECKING:
    from numpy.typing import NDArray

    type IntArray = NDArray[np.int64]

PRICE_MAX = 1_000_000
RULES = BargainRules(
    gap_ppb=1_000, price_max_micro_per_kwh=PRICE_MAX, end_micro_per_kwh=200_000, weights=[]
)
NO_TURBINE = Turbine(0, 0, 0)
NO_STORAGE = Storage(0, 1000, 1000, 0, 0, 0, 0)
DEPOSIT = 10 * UNIT


def bid_of(
    load_wh: Sequence[int],
    green_wh: Sequence[int],
    renewable_wh: Sequence[int],
    *,
    shortage: int = 60_000,
    turbine: Turbine = NO_TURBINE,
    storage: Storage = NO_STORAGE,
) -> MicrogridBid:
    """Build a bid, by default without turbine or storage."""
    return MicrogridBid(
        list(load_wh), list(green_wh), list(renewable_wh), shortage, turbine, storage
    )


def bids_of(periods: int = 1) -> dict[str, MicrogridBid]:
    """Return the three bids, with the same values in every period."""
    return {
        "ann": bid_of([3_000] * periods, [2_000] * periods, [0] * periods),
        "bob": bid_of([1_000] * periods, [1_000] * periods, [0] * periods),
        "sun": bid_of([1_000] * periods, [1_000] * periods, [5_000] * periods),
    }


EXPOSURE = {
    # shortage + import + fees + (export + undelivered at 1.30), each at its maximum
    "ann": 120_000_000 + 900_000_000 + 60_000_000,
    "bob": 60_000_000 + 300_000_000 + 20_000_000,
    "sun": 60_000_000 + 300_000_000 + 120_000_000 + 400_000_000 + 6_500_000_000,
}
"""Escrow for each bid, in nano."""
ESCROW = {
    "ann": 660_000_000 + 60_000_000,
    "bob": 40_000_000 + 20_000_000,
    "sun": 80_000_000 + 4 * 360_000_000,
}
"""Escrow for each agreement, in nano: transfer, fees, and 0.36 per undelivered kWh."""
TRANSFERS = {"ann": -660_000_000, "bob": -40_000_000, "sun": 700_000_000}


def terms_of(periods: int = 1, tariff: SlotTariff = TARIFF) -> MicrogridTerms:
    """Return the terms of `periods` slots with the same tariff."""
    return MicrogridTerms(
        [tariff.retail_micro_per_kwh] * periods,
        [tariff.feed_in_micro_per_kwh] * periods,
        tariff.network_fee_micro_per_kwh,
        RULES.end_micro_per_kwh,
    )


def genesis_of(
    keys: SimulatedKeys, rules: BargainRules, parties: Iterable[tuple[str, Role]] = ()
) -> Genesis:
    """Return the default genesis with Nash bargaining in its first market."""
    genesis = genesis_with(keys, parties=parties)
    first, *others = genesis.markets
    bargains = msgspec.structs.replace(first, mechanism="microgrid", rules=rules)
    # Under rules 7, a large deposit would need a second validator's approval.
    return msgspec.structs.replace(genesis, markets=[bargains, *others], app_version=6)


def bargain_bench(
    *members: str,
    slots: int = 1,
    prices: SlotTariff = TARIFF,
    rules: BargainRules = RULES,
    deposit_nano: int = DEPOSIT,
    parties: Iterable[tuple[str, Role]] = (),
) -> Bench:
    """Return a bargaining market with open slots, whose members have a meter and a deposit."""
    keys = SimulatedKeys(7)
    bench = Bench(genesis_of(keys, rules, parties), keys)
    bench.join(*(members or bids_of()), deposit_nano=deposit_nano)
    if slots:
        bench.open(slots=slots, prices=prices)
    return bench


def closed_bench(
    bids: Mapping[str, MicrogridBid] | None = None, rules: BargainRules = RULES
) -> Bench:
    """Return a bench whose first slot has all bids and is past gate closure."""
    bids = bids or bids_of()
    bench = bargain_bench(*bids, slots=len(next(iter(bids.values())).load_wh), rules=rules)
    bench.accept(*(bench.microgrid(name, bid) for name, bid in bids.items()))
    bench.move(Phase.CLOSED)
    return bench


def certified(
    bids: Mapping[str, MicrogridBid],
    terms: MicrogridTerms | None = None,
    weights: Sequence[int] | None = None,
) -> Certificate:
    """Solve the bids, sorted by member id, and return the clearing certificate."""
    ordered = [bids[name] for name in sorted(bids)]
    terms = terms or terms_of(len(ordered[0].load_wh))
    return propose(terms, ordered, weights or [1] * len(ordered)).certificate


def certify_real(bids: Mapping[str, MicrogridBid]) -> Certificate:
    """Return the certificate for a real market, which plans with half the fee for each side."""
    terms = terms_of(len(next(iter(bids.values())).load_wh))
    half = terms.fee_per_side_micro_per_kwh // 2
    return certified(bids, msgspec.structs.replace(terms, fee_per_side_micro_per_kwh=half))


@dataclass
class Proof:
    """The plans and duals of a certificate, as mutable arrays."""

    plan: IntArray
    """(columns, M, T)"""
    duals: IntArray
    """(rows, M, T)"""
    balance: IntArray
    """(T,)"""
    alone_plan: IntArray
    """(columns, M, T), with only the columns that a certificate stores"""
    alone_duals: IntArray


def proof_of(certificate: Certificate, microgrids: int, periods: int) -> Proof:
    """Unpack the arrays of a certificate."""
    shape = (microgrids, periods)
    return Proof(
        plan_of(certificate, *shape).copy(),
        _unpack_array(certificate.duals, (len(Row), *shape)),
        _unpack_array(certificate.balance_duals, (1, periods))[0],
        _unpack_array(certificate.alone_plan, (len(COLUMNS_ALONE), *shape)),
        _unpack_array(certificate.alone_duals, (len(Row), *shape)),
    )


def _unpack_array(data: bytes, shape: tuple[int, ...]) -> IntArray:
    array = unpack(data, shape)
    assert array is not None
    return array


def build_certificate(
    proof: Proof,
    terms: MicrogridTerms,
    bids: Sequence[MicrogridBid],
    weights: Sequence[int],
    *,
    keep: bool = False,
) -> Certificate:
    """Build the certificate for these arrays; `keep` retains the joint plan even without gain."""
    window = window_of(terms, bids)
    alone_plan = np.zeros_like(proof.plan)
    alone_plan[list(COLUMNS_ALONE)] = proof.alone_plan
    alone = Solution(alone_plan, proof.alone_duals, np.zeros(window.periods, np.int64))
    together = Solution(proof.plan, proof.duals, proof.balance)
    made = certificate_of(window, together, alone, weights)
    if not keep:
        return made
    costs = account_of(window, together).costs
    return msgspec.structs.replace(
        made, plan=pack(proof.plan), cost_nano=[cost // 1000 for cost in costs]
    )


def less_green(certificate: Certificate, bids: Mapping[str, MicrogridBid], wh: int) -> Certificate:
    """Return a valid certificate in which Sun sells Ann less green energy than she could use.

    Ann imports the difference from the grid, and Sun exports it.
    """

    def change(proof: Proof, ann: int, sun: int) -> None:
        proof.plan[[Column.PURCHASE, Column.GREEN_OTHER], ann, 0] -= wh
        proof.plan[Column.BUY, ann, 0] += wh
        proof.plan[Column.SELL, sun, 0] -= wh
        proof.plan[Column.EXPORT, sun, 0] += wh

    return _modify_certificate(certificate, bids, None, change)


def with_passing(
    certificate: Certificate, bids: Mapping[str, MicrogridBid], terms: MicrogridTerms, wh: int
) -> Certificate:
    """Return the same plan, except that Sun sells `wh` more and purchases it back."""

    def change(proof: Proof, _: int, sun: int) -> None:
        proof.plan[[Column.SELL, Column.PURCHASE], sun, 0] += wh

    return _modify_certificate(certificate, bids, terms, change)


def with_other_duals(certificate: Certificate, bids: Mapping[str, MicrogridBid]) -> Certificate:
    """Return the same plan with every dual raised by one pico."""

    def change(proof: Proof, _: int, __: int) -> None:
        proof.duals += 1

    return _modify_certificate(certificate, bids, None, change)


def _modify_certificate(
    certificate: Certificate,
    bids: Mapping[str, MicrogridBid],
    terms: MicrogridTerms | None,
    change: Callable[[Proof, int, int], None],
) -> Certificate:
    names = sorted(bids)
    ordered = [bids[name] for name in names]
    periods = len(ordered[0].load_wh)
    proof = proof_of(certificate, len(names), periods)
    change(proof, names.index("ann"), names.index("sun"))
    return build_certificate(proof, terms or terms_of(periods), ordered, [1] * len(names))
