"""A premium buys additional certificates and leaves no member worse off.

Sun sells 500 Wh with certificates to Ann, and Bob sells 300 Wh without to Cem.
"""

import msgspec
import pytest
from tests.support.certificate_harness import ROOF, CertificateBench, next_slot
from tests.support.ledger_harness import DAY, MARKET, SLOT, TARIFF

from gridpact.core.codec import decode
from gridpact.core.model import AccountMode, BillLine, LineKind, Phase, Verdict
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.core.model.certificates import DatedPremium, Holding, Premiums
from gridpact.ledger.certificates.keys import holding_key, premium_key
from gridpact.ledger.settlement import trade_id


def market(*, deposit_nano: int = 10**11) -> CertificateBench:
    bench = CertificateBench(SCHEMES["granular"])
    bench.join("cem", mode=AccountMode.PREPAID, deposit_nano=deposit_nano)
    bench.barrier()
    return bench


def trade(bench: CertificateBench) -> None:
    bench.open()
    bench.accept(
        bench.offer("bob", 90_000, 300),
        bench.offer("sun", 100_000, 500),
        bench.bid("cem", 250_000, 300),
        bench.bid("ann", 200_000, 500),
    )
    bench.walk(Phase.DELIVERED)
    for member, net_wh in (("sun", 500), ("ann", -500), ("bob", 300), ("cem", -300)):
        bench.accept(bench.batch(member, [net_wh], sender=f"{member}.meter", first_s=SLOT))
    bench.walk(Phase.FINAL)


def balances(bench: CertificateBench) -> dict[str, int]:
    return {name: bench.account(name)[0] for name in ("sun", "ann", "bob", "cem")}


def issue(bench: CertificateBench, energy_wh: int = 500, *devices: str) -> dict[str, int]:
    """Issue certificates and return the change in each account's balance."""
    before = balances(bench)
    bench.accept(bench.issue(energy_wh, *devices))
    bench.barrier()
    return {name: nano - before[name] for name, nano in balances(bench).items()}


@pytest.mark.parametrize(
    ("premiums", "held", "paid_micro"),
    [
        ({}, [500, 0], (0, 0, 0)),
        ({"cem": 20_000}, [200, 300], (20_000, 10_000, 10_000)),
        ({"cem": 20_000, "ann": 10_000}, [200, 300], (20_000, 15_000, 5_000)),
        ({"cem": 20_000, "ann": 20_000}, [500, 0], (0, 0, 0)),
        ({"ann": 20_000}, [500, 0], (0, 0, 0)),
        ({"cem": 1}, [200, 300], (1, 0.5, 0.5)),
    ],
)
def test_premium_is_split_between_buyer_and_producer(
    premiums: dict[str, int], held: list[int], paid_micro: tuple[float, float, float]
) -> None:
    """Cem pays its premium, Ann receives the midpoint of both premiums, and Sun the rest."""
    bench = market()
    bench.accept(*(bench.premium(name, rate) for name, rate in premiums.items()))
    trade(bench)
    changes = issue(bench)
    assert [sum(bench.held(name)) for name in ("ann", "cem")] == held
    payer, giver, seller = (round(300 * micro) for micro in paid_micro)
    assert changes == {"cem": -payer, "ann": giver, "sun": seller, "bob": 0}


def test_a_premium_has_a_line_on_credit_notes_that_names_the_trade() -> None:
    bench = market()
    bench.accept(bench.premium("cem", 20_000))
    trade(bench)
    bench.accept(bench.issue(500))
    bench.barrier()
    lines = {
        document.owner: decode(BillLine, document.data)
        for document in bench.result.documents
        if document.series.startswith("credit/")
    }
    reference = trade_id(MARKET, SLOT, 1)
    assert lines == {
        owner: BillLine(SLOT, LineKind.PREMIUM, 0, reference, 300, price_sum, amount_nano)
        for owner, price_sum, amount_nano in (
            ("cem", 40_000, -6_000_000),
            ("ann", 20_000, 3_000_000),
            ("sun", 20_000, 3_000_000),
        )
    }
    assert bench.credit("cem").change.purchases_nano == -6_000_000
    (bundle,) = bench.value(holding_key("cem", DAY), Holding).bundles
    assert (bundle.trades, bundle.counts) == ([1], [300])


def test_member_that_cannot_pay_is_skipped() -> None:
    """Cem has 0.005 beyond the cost of its energy, but its certificates would cost 0.006."""
    bench = market(deposit_nano=300 * (250_000 + 20_000))
    bench.accept(bench.premium("cem", 400_000))
    trade(bench)
    assert set(issue(bench).values()) == {0}
    assert [bench.held(name) for name in ("ann", "cem")] == [[500], []]


def test_issuing_per_device_or_together_gives_the_same_result() -> None:
    """Dee has a roof too, and sells to Ann as well."""
    results = []
    for turns in (
        ((900, ()),),
        ((500, ("roof",)), (400, ("shed",))),
        ((400, ("shed",)), (500, ("roof",))),
    ):
        bench = market()
        bench.join("dee", mode=AccountMode.POSTPAID)
        bench.barrier()
        bench.accept(bench.device("dee", "shed", msgspec.structs.replace(ROOF, meter="dee.meter")))
        bench.barrier()
        bench.accept(bench.premium("cem", 20_000), bench.premium("bob", 5_000))
        bench.open()
        bench.accept(
            bench.offer("sun", 90_000, 500),
            bench.offer("dee", 100_000, 400),
            bench.offer("bob", 80_000, 600),
            bench.bid("cem", 250_000, 600),
            bench.bid("ann", 200_000, 900),
        )
        bench.walk(Phase.DELIVERED)
        for member, net_wh in (
            ("sun", 500),
            ("dee", 400),
            ("ann", -900),
            ("bob", 600),
            ("cem", -600),
        ):
            bench.accept(bench.batch(member, [net_wh], sender=f"{member}.meter", first_s=SLOT))
        bench.walk(Phase.FINAL)
        for energy_wh, devices in turns:
            issue(bench, energy_wh, *devices)
        held = {
            name: [
                (bundle.origin.device, bundle.firsts, bundle.counts, bundle.trades)
                for bundle in bench.value(holding_key(name, DAY), Holding).bundles
            ]
            for name in ("ann", "cem")
        }
        results.append((held, balances(bench), bench.account("dee")))
    assert results[0] == results[1] == results[2]
    assert sum(bench.held("cem")) == 600


def test_a_premium_holds_from_its_day_on() -> None:
    bench = market()
    bench.accept(bench.premium("cem", 20_000, day="2023-11-15"))
    bench.accept(bench.premium("cem", 10_000, day="2023-11-14"))  # replaces the first
    trade(bench)
    bench.refuse(bench.premium("cem", 30_000, day="2023-11-14"), Verdict.PREMIUM_LATE)
    bench.accept(bench.premium("cem", 0, day="2023-11-16"))
    assert bench.value(premium_key("cem"), Premiums).dated == [
        DatedPremium("2023-11-14", 10_000),
        DatedPremium("2023-11-16", 0),
    ]
    assert issue(bench)["cem"] == -300 * 10_000
    bench.accept(bench.premium("ann", 5, day="2024-01-01"))
    bench.accept(bench.premium("ann", 0, day="2024-01-01"))
    assert bench.entry(premium_key("ann")) is None


def test_member_that_withdraws_its_premium_late_is_skipped() -> None:
    """A slot that belongs to an earlier day closes last, so the premium can still be changed."""
    bench = market()
    bench.accept(bench.premium("cem", 20_000))
    trade(bench)
    earlier = msgspec.structs.replace(TARIFF, billing_day="2023-11-01")
    bench.open(first_s=next_slot(), prices=earlier)
    bench.walk(Phase.CLOSED, first_s=next_slot())
    bench.accept(bench.premium("cem", 0))
    assert set(issue(bench).values()) == {0}
    assert [bench.held(name) for name in ("ann", "cem")] == [[500], []]


def test_premiums_need_a_zone() -> None:
    bench = CertificateBench(is_open=False)
    bench.refuse(bench.premium("ann", 5), Verdict.UNKNOWN_ZONE)
