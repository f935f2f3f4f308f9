"""Goal: microgrids that bargain deliver certificates with their green power."""

import msgspec
from tests.support.bargain_harness import DEPOSIT, RULES, bids_of, certified, genesis_of
from tests.support.certificate_harness import ISSUER, ROOF, CertificateBench
from tests.support.ledger_harness import Bench

from gridpact.core.model import Phase, Role
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.node import SimulatedKeys


class GreenBargains(CertificateBench):
    """Build the three microgrids of `bargain_harness`, with certificates attached to sales."""

    def __init__(self) -> None:
        keys = SimulatedKeys(7)
        Bench.__init__(self, genesis_of(keys, RULES, [(ISSUER, Role.ISSUER)]), keys)
        self.join(*bids_of(), deposit_nano=DEPOSIT)
        self.accept(self.zone(SCHEMES["granular"]))
        self.barrier()
        barn = msgspec.structs.replace(ROOF, capacity_w=20_000)
        self.accept(self.device("sun", "roof", barn))
        self.barrier()


def test_buyers_get_certificates_for_the_delivered_energy() -> None:
    """The sun sells 3,000 Wh to Ann and 1,000 to Bob, and generates 4,200 instead of 5,000: after
    its own 1,000 there are 2,400 for Ann and 800 for Bob."""
    bench = GreenBargains()
    bench.open()
    bids = bids_of()
    bench.accept(*(bench.microgrid(name, bid) for name, bid in bids.items()))
    bench.move(Phase.CLOSED)
    bench.accept(bench.clearing(certified(bids)))
    bench.walk(Phase.DELIVERED)
    for name, seen in {"ann": (3_000, 0), "bob": (1_000, 0), "sun": (1_000, 4_200)}.items():
        bench.accept(bench.reading(name, *seen))
    bench.walk(Phase.FINAL)
    bench.accept(bench.issue(4_200))
    bench.barrier()
    assert [bench.held(name) for name in ("sun", "ann", "bob")] == [[1_000], [2_400], [800]]
