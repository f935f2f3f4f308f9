"""A two-level trace equals a single-chain trace, and each child chain receives its share."""

from contextlib import closing
from pathlib import Path

import pytest
from tests.unit.energy.carbon.flows import random_flow

from gridpact.core.model.trace_jobs import TraceMode, TraceState
from gridpact.energy.carbon import trace
from gridpact.energy.carbon.masking.checks import AGREEMENT_TOLERANCE
from gridpact.lab.faulty_providers import command_of
from gridpact.ledger.anchoring.instructions import Instruction
from gridpact.node import LedgerStore, audit_ledger
from gridpact.node.verification.anchoring import compare_anchors
from gridpact.simulation.outsourcing.jobs import Hosts, JobTerms, outsource_on_ledger
from gridpact.simulation.outsourcing.packages import part_of_flow

FLOW = random_flow(4, 12, 8, acyclic=True)
FACTORS = [0.1 + 0.1 * i for i in range(len(FLOW.network.source_ids))]
SEED = 3


def test_each_chain_packages_its_part_and_gets_its_share(tmp_path: Path) -> None:
    terms = JobTerms(TraceMode.RESIDUAL, 100, 501, 600.0)
    clouds = [command_of("honest")]
    done = outsource_on_ledger(
        part_of_flow(FLOW, FACTORS), clouds, 3, tmp_path, terms, SEED, Hosts(slaves=True)
    )
    assert done.job.state is TraceState.DONE
    expected = trace(FLOW, FACTORS)
    assert done.load_t_per_h == pytest.approx(expected.load_t_per_h.sum(), rel=AGREEMENT_TOLERANCE)
    master = LedgerStore.open(tmp_path / "ledger", writable=False)
    with closing(master):
        for index, name in enumerate(done.job.terms.substations):
            slave = LedgerStore.open(tmp_path / "chains" / name / "ledger", writable=False)
            with closing(slave):
                assert compare_anchors(slave, master) == (slave.height(), "")
                (instruction,) = (
                    e.value for _, e in slave.entries() if isinstance(e.value, Instruction)
                )
            assert instruction.package.data == done.job.packages[index]
            assert instruction.share == done.job.shares[index]
            assert audit_ledger(tmp_path / "chains" / name / "ledger").ok
    assert audit_ledger(tmp_path / "ledger").ok
