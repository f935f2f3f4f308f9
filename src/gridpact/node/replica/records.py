"""Making records durable: in the log, and what they promise at the signer.

What depends on them happens only after `persist` has returned. Whatever the disk or the signer
refuses ends the host: a replica that goes on would promise what it cannot keep.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from gridpact.consensus.protocol import Position, Promises
from gridpact.node.replica.wal import WriteAheadLog
from gridpact.node.signer import SignerClient


class Records:
    """The records of one replica.

    Args:
        signer: keeps the promises outside of the log.
        position: what the log promises.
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

    def persist(self, records: tuple[bytes, ...]) -> None:
        """Return once records are durable and the signer knows.

        Raises:
            StoreError: the disk or the signer refused.
        """
        self._wal.append(records)
        self._position = self._promises.passed(self._position, records)
        self._signer.advance(self._position)
        self._wal.shorten(self._shortened)
