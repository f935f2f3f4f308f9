"""Persistence of a replica's records in the write-ahead log and in the signer's sign state.

Effects that depend on records run only after `persist` has returned. A disk or signer failure stops
the host, because the replica would otherwise acknowledge state that is not durable.
"""

from collections.abc import Callable, Sequence

from gridpact.consensus.protocol import Position, Promises
from gridpact.node.replica.wal import WriteAheadLog
from gridpact.node.signer import SignerClient


class Records:
    """The durable records of one replica.

    Args:
        signer: stores the sign state separately from the log.
        position: the sign state that the log's records imply.
        shortened: see `ConsensusProtocol.shortened`.
    """

    def __init__(
        self,
        wal: WriteAheadLog,
        signer: SignerClient,
        promises: Promises,
        position: Position,
        shortened: Callable[[Sequence[bytes]], list[bytes]],
    ) -> None:
        self._wal, self._signer, self._promises = wal, signer, promises
        self._position, self._shortened = position, shortened

    @property
    def position(self) -> Position:
        """The sign state that the durable records imply."""
        return self._position

    def persist(self, records: tuple[bytes, ...]) -> None:
        """Append records to the log and advance the signer; both are durable on return.

        Raises:
            StoreError: the disk or the signer failed.
        """
        # Invariant: the log is synced before the signer advances. A crash in between leaves the log
        # ahead, which recovery accepts; a log behind the signer means a stale restore.
        self._wal.append(records)
        self._position = self._promises.passed(self._position, records)
        self._signer.advance(self._position)
        self._wal.shorten(self._shortened)

    def rewrite(self) -> None:
        """Remove the records that the latest snapshot covers from the disk, or raise StoreError."""
        self._wal.rewrite(self._shortened)
