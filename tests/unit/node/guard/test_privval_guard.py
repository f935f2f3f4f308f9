"""The guard's reading of CometBFT's votes, and the signer's obedience to it."""

from pathlib import Path

import pytest
from tests.unit.node.signer.test_privval import CHAIN_ID, Asker

from gridpact.node.cometbft.guard import CometbftReader
from gridpact.node.guard.report import read_report
from gridpact.node.signer import allow, make_key
from gridpact.node.signer.guard_link import ASKING, INDISPENSABLE
from gridpact.node.signer.privval_messages import (
    PRECOMMIT_TYPE,
    PREVOTE_TYPE,
    PROPOSAL_TYPE,
    Proposal,
    Vote,
    extension_bytes,
    proposal_bytes,
    vote_bytes,
)
from gridpact.node.signer.recovery import Rollback, write_rollback
from gridpact.node.signer.statements import Floor


@pytest.mark.parametrize(
    ("data", "point"),
    [
        (vote_bytes(CHAIN_ID, Vote(PREVOTE_TYPE, 7)), (7, 0, 2)),
        (vote_bytes(CHAIN_ID, Vote(PRECOMMIT_TYPE, 7, 300)), (7, 300, 3)),
        (proposal_bytes(CHAIN_ID, Proposal(height=7, round=1, pol_round=-1)), (7, 1, 1)),
        (vote_bytes(f"other-{CHAIN_ID}", Vote(PREVOTE_TYPE, 7)), None),
        (extension_bytes(CHAIN_ID, Vote(PRECOMMIT_TYPE, 7, 1)), None),
        (b"", None),
        (b"\xff" * 40, None),
    ],
)
def test_sign_bytes_are_read(data: bytes, point: tuple[int, int, int] | None) -> None:
    mark = CometbftReader(CHAIN_ID).read("a", data)
    assert (mark and mark.point) == point


def test_signer_obeys_the_guard(tmp_path: Path) -> None:
    folder = tmp_path / "signer"
    make_key(folder, kind="cometbft", chain=bytes(32), name="a", passphrase=None, chain_id=CHAIN_ID)
    with Asker(folder) as asker:
        (folder / ASKING).touch()
        asker.refused(Vote(PREVOTE_TYPE, 3), "quorum")
        (folder / ASKING).unlink()
        write_rollback(folder, Rollback(shown=Floor((7, 0, 2), 7)))
        asker.refused(Vote(PREVOTE_TYPE, 99), "gridpact validator signer allow")
    assert read_report(folder).is_rolled_back
    assert allow(folder).reach[0] == 7
    assert not read_report(folder).is_rolled_back
    with Asker(folder) as asker:
        asker.refused(Vote(PREVOTE_TYPE, 7, 5), "height 7")
        (folder / INDISPENSABLE).touch()
        asker.refused(Vote(PREVOTE_TYPE, 5), "height 5")
        asker.refused(Proposal(PROPOSAL_TYPE, height=7, round=0, pol_round=-1), "height 7")
        asker.gets(Vote(PREVOTE_TYPE, 7))
        (folder / INDISPENSABLE).unlink()
        asker.gets(Vote(PREVOTE_TYPE, 8))
