"""The certificate score component: attribution and validity period."""

import msgspec
from tests.support.certificate_harness import GRANULAR, CertificateBench, next_slot
from tests.support.ledger_harness import DAY, MARKET

from gridpact.core.model.certificates import Scheme
from gridpact.ledger.rules.genesis import PAPER_SCORING
from gridpact.ledger.rules.keys import score_key
from gridpact.ledger.settlement.score_parts import ScoreParts

DAY_SLOTS = 96


def with_certificates(scheme: Scheme = GRANULAR) -> CertificateBench:
    """Sun has 900 certificates, Ann has used 300 Wh."""
    bench = CertificateBench(scheme, scores=PAPER_SCORING)
    bench.trade_day(sun=[900], ann=[-300])
    bench.end_day()
    bench.accept(bench.issue(900))
    bench.barrier()
    return bench


def points_after(bench: CertificateBench, day: str, place: int = 1) -> list[int]:
    """Complete a quiet day and return W_gc of Sun, Ann and Bob."""
    first_s = next_slot(place)
    bench.trade_day(day, first_s=first_s, sun=[0])
    bench.end_day(first_s=first_s)
    return [
        bench.value(score_key(name, MARKET), ScoreParts).certificates_micro // 10**6
        if bench.entry(score_key(name, MARKET)) is not None
        else 0
        for name in ("sun", "ann", "bob")
    ]


def test_sold_certificates_count_for_the_buyer_even_after_retirement() -> None:
    """Source: [XIONG23], eq. (20)."""
    bench = with_certificates()
    assert points_after(bench, "one") == [100, 0, 0]
    bench.accept(bench.transfer("sun", "ann", [450]))
    assert points_after(bench, "two", 2) == [50, 50, 0]
    bench.accept(bench.retire("ann"), bench.lock("sun"))
    assert (bench.held("ann"), bench.own("ann")) == ([150], [(DAY, 450)])
    assert points_after(bench, "three", 3) == [50, 50, 0]


def test_expired_certificates_stop_counting_and_are_pruned() -> None:
    bench = with_certificates(msgspec.structs.replace(GRANULAR, valid_days=1))
    assert points_after(bench, "next", DAY_SLOTS) == [100, 0, 0]
    assert points_after(bench, "later", DAY_SLOTS + 1) == [0, 0, 0]
    assert (bench.held("sun"), bench.own("sun")) == ([900], [])
    bench.accept(bench.expire())
    bench.barrier()
    assert (bench.held("sun"), bench.own("sun")) == ([], [])
