"""Premiums reallocate certificates, and leave nobody worse off.

Method: Hypothesis generates one slot with certified and uncertified sellers. The ledger clears,
issues and pays, and the same slot without premiums is the baseline. A member values a certificate
at its stated premium. The audit must catch a mutant that copies certificates instead of moving
them.
"""

from collections import Counter
from dataclasses import dataclass

import msgspec
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from tests.support.certificate_harness import ROOF, CertificateBench
from tests.support.ledger_harness import SLOT

from gridpact.core.model import AccountMode, Phase
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.core.model.certificates import Bundle
from gridpact.ledger.certificates import issuance
from gridpact.ledger.certificates.bundles import split
from gridpact.ledger.certificates.premiums import shares_of
from gridpact.ledger.rules.interfaces import Sale

SELLERS, BUYERS = ("roof-1", "roof-2", "wind"), ("ann", "bob", "cem", "dan")
"""All sellers except the last receive certificates."""
RATES = st.integers(0, 3)
WH = st.integers(1, 9)
SALES = st.lists(
    st.builds(Sale, st.none(), st.sampled_from(SELLERS), st.sampled_from(BUYERS), WH), max_size=7
).map(lambda sales: [sale._replace(trade=number) for number, sale in enumerate(sales)])
PREMIUMS = st.dictionaries(st.sampled_from(BUYERS), st.integers(1, 3))


def sums(sales: list[Sale], certified_wh: dict[str, int], premiums: dict[str, int]) -> Counter[str]:
    """Return each buyer's certificates, given each seller's certified energy."""
    received: Counter[str] = Counter()
    left = dict(certified_wh)
    for sale, shares in zip(sales, shares_of(sales, certified_wh, premiums), strict=True):
        assert sum(share.energy_wh for share in shares) == sale.energy_wh
        for share in shares:
            count = min(share.energy_wh, left.get(sale.seller, 0))
            left[sale.seller] = left.get(sale.seller, 0) - count
            received[share.taker] += count
    return +received


@given(SALES, st.dictionaries(st.sampled_from(SELLERS[:2]), st.integers(0, 20)), PREMIUMS)
def test_the_highest_premiums_are_served_first(
    sales: list[Sale], certified_wh: dict[str, int], premiums: dict[str, int]
) -> None:
    baseline, actual = sums(sales, certified_wh, {}), sums(sales, certified_wh, premiums)
    bought: Counter[str] = Counter()
    for sale in sales:
        bought[sale.buyer] += sale.energy_wh
    assert actual.total() == baseline.total()
    assert all(actual[name] <= bought[name] for name in bought)
    for buyer in BUYERS:
        for other in BUYERS:
            if premiums.get(buyer, 0) > premiums.get(other, 0):
                assert actual[buyer] == bought[buyer] or not actual[other]
    for rate in set(premiums.values()) | {0}:  # equal ones take nothing from each other
        changes = {
            actual[name] - baseline[name] for name in BUYERS if premiums.get(name, 0) == rate
        }
        assert not (min(changes, default=0) < 0 < max(changes, default=0))


@dataclass(frozen=True)
class PremiumResult:
    """Certificates, and money in nano, by member."""

    held: dict[str, int]
    nano: dict[str, int]


Orders = dict[str, tuple[int, int]]
"""Buyer -> (energy, premium)."""


def play(sold: dict[str, int], orders: Orders, turns: list[tuple[str, ...]]) -> PremiumResult:
    """Trade a slot and issue for these devices, one group after the other."""
    bench = CertificateBench(SCHEMES["granular"])
    bench.join(*SELLERS, *BUYERS[2:], mode=AccountMode.POSTPAID)
    bench.barrier()
    for name in SELLERS[:2]:
        terms = msgspec.structs.replace(ROOF, meter=f"{name}.meter")
        bench.accept(bench.device(name, name, terms))
    bench.barrier()
    for name, (_, premium) in orders.items():
        if premium:
            bench.accept(bench.premium(name, premium))
    bench.open()
    for name, energy_wh in sold.items():
        bench.accept(bench.offer(name, 100_000, energy_wh))
    for name, (energy_wh, _) in orders.items():
        bench.accept(bench.bid(name, 200_000, energy_wh))
    bench.walk(Phase.DELIVERED)
    for name in ("sun", *SELLERS, *BUYERS):
        net_wh = sold.get(name, 0) - orders.get(name, (0, 0))[0]
        bench.accept(bench.batch(name, [net_wh], sender=f"{name}.meter", first_s=SLOT))
    bench.walk(Phase.FINAL)
    for devices in turns:
        bench.accept(bench.issue(sum(sold[name] for name in devices), *devices))
        bench.barrier()
    names = (*SELLERS, *BUYERS)
    return PremiumResult(
        {name: sum(bench.held(name)) for name in names},
        {name: bench.account(name)[0] for name in names},
    )


@settings(max_examples=6, deadline=None)
@given(
    st.fixed_dictionaries(dict.fromkeys(SELLERS, WH)),
    st.fixed_dictionaries(dict.fromkeys(BUYERS, st.tuples(WH, RATES))),
)
def test_nobody_is_worse_off(sold: dict[str, int], orders: Orders) -> None:
    both = SELLERS[:2]
    without = play(sold, {name: (wh, 0) for name, (wh, _) in orders.items()}, [both])
    outcome = play(sold, orders, [both])
    assert outcome == play(sold, orders, [both[1:], both[:1]])
    assert sum(outcome.nano.values()) == sum(without.nano.values())
    for name, nano in outcome.nano.items():
        premium = orders.get(name, (0, 0))[1]
        gained = outcome.held[name] - without.held[name]
        earned = nano - without.nano[name]
        assert premium * gained + earned >= 0
        assert earned >= -premium * max(0, gained)
        assert earned > 0 or gained >= 0  # nobody gives up certificates for nothing


def test_a_wh_held_twice_is_detected_with_premiums_too(monkeypatch: pytest.MonkeyPatch) -> None:
    """In this mutant the new owner gets the certificates, and the old owner keeps them."""

    def copy_bundle(bundle: Bundle, counts: list[int]) -> tuple[Bundle | None, Bundle | None]:
        return split(bundle, counts)[0], bundle

    sold = {"roof-1": 5, "roof-2": 5, "wind": 9}
    orders = {"ann": (9, 0), "bob": (5, 2), "cem": (5, 3)}
    assert play(sold, orders, [SELLERS[:2]]).held["cem"] == 5
    monkeypatch.setattr(issuance, "split", copy_bundle)
    with pytest.raises(AssertionError, match="held twice"):
        play(sold, orders, [SELLERS[:2]])
