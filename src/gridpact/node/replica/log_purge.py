"""Removal of an erased member's payloads from a replica's write-ahead logs and traces."""

from pathlib import Path

from gridpact.consensus.state_machine import Compact
from gridpact.core.codec import decode
from gridpact.core.files import sync_folder
from gridpact.node.replica.blocks import Point
from gridpact.node.replica.folders import RETIRED
from gridpact.node.replica.host import Host
from gridpact.node.replica.trace import delete_traces
from gridpact.node.storage.errors import store_errors


def purge_log(home: Path, height: int, compact: Compact | None, host: Host) -> bool:
    """Remove the blocks up to a height from the files, if the protocol has discarded them.

    Args:
        compact: the latest compaction that the engine has asked for.

    Returns:
        Whether the blocks are gone. PBFT discards them only when a quorum signs a checkpoint.

    Raises:
        StoreError: the log cannot be rewritten.
    """
    data = host.read_snapshot()
    if not data or decode(Point, data).height < height:
        if compact is not None:
            # Checkpoints are sent once, so a replica that was down has to ask again.
            host.feed(compact)
        return False
    host.records.rewrite()
    if host.recorder is not None:
        host.recorder.stop("a member was erased")
    delete_traces(home)
    with store_errors(home):
        for log in home.glob(f"{RETIRED.format(name='*')}/*.wal"):
            log.unlink()
            sync_folder(log.parent)
    return True
