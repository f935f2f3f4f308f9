"""Days that have waited for their readings are settled one at a time."""

import shutil

import msgspec
import pytest
from tests.support.node_runs import advance, at, read_phase
from tests.support.trading_community import found

from gridpact.community.office import LEDGER
from gridpact.core.codec import decode
from gridpact.core.model import Phase
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.kernel import entries
from gridpact.ledger.kernel.envelope import Envelope
from gridpact.ledger.rules.transactions import Kind, MovePhase
from gridpact.node.verification.audit import audit_ledger
from gridpact.operations import metering
from gridpact.operations.view import read_ledger

SETTLEMENT = {Phase.METERED, Phase.SETTLED, Phase.FINAL}
RETURN_S = at(7, 12)
"""When the node returns. By then, the wait for the first three days has ended."""


@pytest.fixture(scope="module")
def template(tmp_path_factory):
    folder = found(tmp_path_factory.mktemp("backlog"), "auction", "--term", "wait=3d").folder
    assert advance(folder, at(4)) == []
    return folder


@pytest.fixture
def folder(template, tmp_path):
    return shutil.copytree(template, tmp_path / "c")


def list_phases_by_block(folder):
    with read_ledger(folder / LEDGER) as view:
        for height in range(1, view.store.height() + 1):
            envelopes = [decode(Envelope, row.envelope) for row in view.store.transactions(height)]
            yield [decode(MovePhase, e.public) for e in envelopes if e.kind == Kind.PHASE]


def test_a_block_settles_one_day_after_its_gates(folder):
    assert advance(folder, RETURN_S, away_until_s=RETURN_S) == []
    assert [read_phase(folder, at(number)) for number in (1, 2, 3)] == [Phase.FINAL] * 3
    mixed_blocks = []
    for phases in list_phases_by_block(folder):
        starts = [body.first_start_s for body in phases if body.phase in SETTLEMENT]
        assert len({(start_s - at(1)) // SECONDS_PER_DAY for start_s in starts}) <= 1
        if 0 < len(starts) < len(phases) and starts[0] < at(3):
            mixed_blocks.append([body.phase in SETTLEMENT for body in phases])
    assert mixed_blocks
    assert all(settles == sorted(settles) for settles in mixed_blocks)


def test_a_rejected_day_does_not_hold_up_later_days(folder, monkeypatch):
    build_report = metering.build_report

    def spoil_first_day(meter, first_s, *details):
        request = build_report(meter, first_s, *details)
        if first_s != at(1):
            return request
        return request._replace(body=msgspec.structs.replace(request.body, meter="unknown"))

    monkeypatch.setattr(metering, "build_report", spoil_first_day)
    assert advance(folder, RETURN_S, away_until_s=RETURN_S)
    phases = [read_phase(folder, at(number)) for number in (1, 2, 3)]
    assert phases == [Phase.DELIVERED, Phase.FINAL, Phase.FINAL]


def test_a_node_that_packs_after_every_block_agrees_with_an_auditor(folder, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(entries, "DECODED_BYTES_MAX", 0)
        assert advance(folder, RETURN_S, away_until_s=RETURN_S) == []
    assert audit_ledger(folder / LEDGER).violations == []
