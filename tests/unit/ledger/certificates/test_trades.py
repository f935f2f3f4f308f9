"""In schemes with `with_trades`, certificates are delivered with the energy sold."""

import msgspec
import pytest
from tests.support.certificate_harness import CertificateBench
from tests.support.ledger_harness import DAY, MARKET, SLOT

from gridpact.core.codec import decode
from gridpact.core.model import AccountMode, BillLine, LineKind, Phase
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.core.model.certificates import Holding, ZoneDay
from gridpact.ledger.certificates.balance import certificate_residuals
from gridpact.ledger.certificates.keys import holding_key
from gridpact.ledger.rules.keys import closure_key
from gridpact.ledger.settlement import trade_id


def trade_energy(bench: CertificateBench) -> None:
    """Sun sells 500 Wh to Ann and 200 to Bob, and feeds 900 in."""
    bench.open()
    bench.accept(
        bench.offer("sun", 100_000, 700),
        bench.bid("ann", 200_000, 500),
        bench.bid("bob", 200_000, 200),
    )
    bench.walk(Phase.DELIVERED)
    for member, net_wh in (("sun", 900), ("ann", -600), ("bob", -200)):
        bench.accept(bench.batch(member, [net_wh], sender=f"{member}.meter", first_s=SLOT))
    bench.walk(Phase.FINAL)


def test_buyers_of_energy_get_its_certificates() -> None:
    bench = CertificateBench(SCHEMES["granular"])
    trade_energy(bench)
    bench.accept(bench.issue(900))
    bench.barrier()
    assert [bench.held(name) for name in ("sun", "ann", "bob")] == [[200], [500], [200]]


def went_with(bench: CertificateBench, owner: str) -> list[tuple[list[int], list[int]]]:
    """Return the per-slot counts and trades of each bundle that a member holds."""
    bundles = bench.value(holding_key(owner, DAY), Holding).bundles
    return [(bundle.counts, bundle.trades) for bundle in bundles]


def test_certificates_name_the_trade_that_sold_their_energy() -> None:
    """Bob sells 300 Wh without certificates; pairing by id alone would give Ann those of Sun."""
    bench = CertificateBench(SCHEMES["granular"])
    bench.join("cem", mode=AccountMode.POSTPAID)
    bench.barrier()
    bench.open()
    bench.accept(
        bench.offer("bob", 90_000, 300),
        bench.offer("sun", 100_000, 300),
        bench.bid("ann", 250_000, 300),
        bench.bid("cem", 200_000, 300),
    )
    bench.walk(Phase.DELIVERED)
    for member, net_wh in (("sun", 300), ("ann", -300), ("bob", 300), ("cem", -300)):
        bench.accept(bench.batch(member, [net_wh], sender=f"{member}.meter", first_s=SLOT))
    bench.walk(Phase.SETTLED)
    billed = {
        (document.owner, line.kind): line.reference
        for document in bench.result.documents
        if (line := decode(BillLine, document.data)).kind in (LineKind.SALE, LineKind.PURCHASE)
    }
    assert billed["sun", LineKind.SALE] == billed["cem", LineKind.PURCHASE]
    assert billed["sun", LineKind.SALE] == trade_id(MARKET, SLOT, 1)
    bench.walk(Phase.FINAL)
    bench.accept(bench.issue(300))
    bench.barrier()
    assert went_with(bench, "cem") == [([300], [1])]
    assert bench.held("ann") == []


def test_two_trades_of_a_slot_stay_distinguishable() -> None:
    """Ann buys 200 and 300 Wh from Sun, and her retirements still name each trade."""
    bench = CertificateBench(SCHEMES["granular"])
    bench.open()
    bench.accept(
        bench.offer("sun", 100_000, 500),
        bench.bid("ann", 200_000, 200),
        bench.bid("ann", 190_000, 300),
    )
    bench.walk(Phase.DELIVERED)
    for member, net_wh in (("sun", 900), ("ann", -500), ("bob", 0)):
        bench.accept(bench.batch(member, [net_wh], sender=f"{member}.meter", first_s=SLOT))
    bench.walk(Phase.FINAL)
    bench.accept(bench.issue(900))
    bench.barrier()
    assert went_with(bench, "ann") == [([200], [0]), ([300], [1])]
    assert went_with(bench, "sun") == [([400], [])]
    bench.accept(bench.transfer("ann", "bob", [250]))
    bench.barrier()
    assert went_with(bench, "ann") == [([250], [1])]
    assert went_with(bench, "bob") == [([200], [0]), ([50], [1])]


def test_an_audit_finds_more_certificates_than_a_trade_had_energy() -> None:
    """In this mutant, all of Sun's certificates name the trade of 200 Wh."""
    bench = CertificateBench(SCHEMES["granular"])
    trade_energy(bench)
    bench.accept(bench.issue(900))
    bench.barrier()
    state = bench.application.state
    entry = state.entries[holding_key("ann", DAY)]
    (bundle,) = bench.value(holding_key("ann", DAY), Holding).bundles
    wrong = Holding([msgspec.structs.replace(bundle, trades=[1])])
    assert bundle.trades == [0]
    assert certificate_residuals(state, [DAY]) == []
    state.put(holding_key("ann", DAY), msgspec.structs.replace(entry, value=wrong))
    assert certificate_residuals(state, [DAY]) == [
        f"certificates of sun, {DAY}, slot 0: exceed the energy sold in trade 1"
    ]


@pytest.mark.parametrize(
    ("more_issued", "has_closure", "problems"),
    [(0, False, 0), (1, False, 1), (-1, False, 1), (1, True, 0), (-1, True, 1)],
)
def test_a_closed_account_explains_only_missing_certificates(more_issued, has_closure, problems):
    bench, replace = CertificateBench(SCHEMES["granular"]), msgspec.structs.replace
    trade_energy(bench)
    bench.accept(bench.issue(900))
    bench.barrier()
    state = bench.application.state
    (key,) = state.group(f"zone-day/{DAY}")
    entry = state.entries[key]
    (source,) = entry.value.sources
    totals = ZoneDay([replace(source, issued=source.issued + more_issued)])
    state.put(key, replace(entry, value=totals))
    if has_closure:
        state.put(closure_key("gone"), entry)  # The audit reads only the key.
    assert len(certificate_residuals(state, [DAY])) == problems


def test_producer_keeps_all_certificates_without_with_trades() -> None:
    bench = CertificateBench(msgspec.structs.replace(SCHEMES["granular"], with_trades=0))
    trade_energy(bench)
    bench.accept(bench.issue(900))
    bench.barrier()
    assert [bench.held(name) for name in ("sun", "ann", "bob")] == [[900], [], []]


def test_correction_settles_undelivered_sales_with_the_grid() -> None:
    """Export falls from 900 to 400 Wh with 700 sold: 200 less grid export and 300 grid import."""
    bench = CertificateBench(SCHEMES["granular"])
    trade_energy(bench)
    tariff = bench.slot().tariff
    bench.accept(bench.correct("sun", 0, 400))
    bench.barrier()
    assert bench.credit("sun").change.total_nano == (
        -200 * tariff.feed_in_micro_per_kwh - 300 * tariff.retail_micro_per_kwh
    )
