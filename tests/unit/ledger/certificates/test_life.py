"""The life cycle of a certificate: issued for a metered Wh, transferred and retired once."""

from tests.support.certificate_harness import CertificateBench

from gridpact.core.model import Verdict


def test_issue_transfer_and_retire() -> None:
    bench = CertificateBench()
    bench.trade_day(sun=[900, 0, 400], ann=[-300, -200, -600])
    bench.end_day(slots=3)
    bench.accept(bench.issue(1_300))
    bench.barrier()
    assert bench.held("sun") == [900, 0, 400]
    bench.accept(bench.transfer("sun", "ann", [500, 0, 400]))
    bench.barrier()
    assert (bench.held("sun"), bench.held("ann")) == ([400, 0, 0], [500, 0, 400])
    bench.accept(bench.retire("ann"))
    assert bench.use("ann").used_wh == [300, 200, 600]
    assert bench.use("ann").retired_wh == [300, 0, 400]
    assert bench.held("ann") == [200, 0, 0]
    bench.refuse(bench.retire("ann"), Verdict.USE_MISSING)
