"""Payload gossip between validators: pushed on submission, or requested by transaction id.

Each frame holds one canonical message, whose type is given by the channel. Peers are not trusted:
`Adapter.take` checks every payload against the hash in its envelope.
"""

import asyncio
import contextlib
import random
from collections.abc import Callable, Collection, Sequence
from pathlib import Path

from gridpact.core.codec import CodecError, Hash, Wire, decode, encode, sha256
from gridpact.node.cometbft.adapter import Adapter
from gridpact.node.p2p import Limits, LinkError, Member, Mesh, Reason
from gridpact.node.runtime.frames import in_parts, item_bytes

LINK_VERSION = 2
ITEMS_BYTES_MAX = 4 * 2**20
"""Maximum size of the payloads in one frame; longer lists are split."""
LIMITS = Limits(
    frame_bytes_max=16 * 2**20,
    unsent_bytes_max=32 * 2**20,
    frame_s=30.0,
    retry_most_s=2.0,
)
"""Connection limits. Pushes to a slow peer are dropped, and it requests what it lacks."""
PUSH, WANT = 1, 2
"""Channels of `Push` and `Want`."""


class Push(Wire, frozen=True):
    """New or requested (envelope, payload) pairs."""

    items: list[tuple[bytes, bytes]]


class Want(Wire, frozen=True):
    """Ids of transactions whose payloads the sender lacks."""

    ids: list[Hash]


def pushes(items: Sequence[tuple[bytes, bytes]]) -> list[bytes]:
    """Encode payloads as `Push` messages within the frame limit."""
    return [encode(Push(part)) for part in in_parts(items, item_bytes, ITEMS_BYTES_MAX)]


class PayloadLink:
    """One validator's payload connections.

    Args:
        adapter: stores the payloads.
        genesis_hash: identifies the chain; peers of other chains are rejected.
        key: the file with the private key of `own`.

    Raises:
        InputError: a certificate or the key is invalid, or a validator is listed twice.
    """

    def __init__(
        self, adapter: Adapter, genesis_hash: bytes, own: Member, key: Path, peers: Sequence[Member]
    ) -> None:
        self._adapter = adapter
        self.mesh = Mesh(
            own,
            key,
            peers,
            chain=genesis_hash,
            version=LINK_VERSION,
            received=self._on_frame,
            chance=random.Random(),
            limits=LIMITS,
        )
        self._arrival = asyncio.Event()
        self.handlers: dict[int, Callable[[str, bytes], None]] = {}
        """Receivers of the other channels, which are called with the peer and the frame."""

    def push(self, items: Sequence[tuple[bytes, bytes]]) -> None:
        """Push payloads to all connected peers that keep up; the others request them later."""
        messages = pushes([item for item in items if item[1]])
        for peer in self.mesh.peers:
            self._send_all(peer, messages)

    async def fetch(self, ids: Collection[bytes], timeout_s: float) -> None:
        """Request payloads from all peers until all have arrived or the timeout expires."""
        missing = set(ids)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(timeout_s):
                while True:
                    for peer in self.mesh.peers:
                        self.mesh.send(peer, WANT, encode(Want(sorted(missing))))
                    retry_at = asyncio.get_running_loop().time() + timeout_s / 4
                    while missing and asyncio.get_running_loop().time() < retry_at:
                        self._arrival.clear()
                        with contextlib.suppress(TimeoutError):
                            await asyncio.wait_for(self._arrival.wait(), timeout_s / 4)
                        missing -= {
                            sha256(envelope) for envelope, _ in self._adapter.find_payloads(missing)
                        }
                    if not missing:
                        return

    def _send_all(self, peer: str, messages: Sequence[bytes]) -> None:
        """Send messages until the peer's send buffer is full."""
        for message in messages:
            if not self.mesh.send(peer, PUSH, message):
                return

    def _on_frame(self, peer: str, channel: int, data: bytes) -> None:
        try:
            if channel == PUSH:
                for envelope, sealed in decode(Push, data).items:
                    self._adapter.take(envelope, sealed)
                self._arrival.set()
            elif channel == WANT:
                self._send_all(peer, pushes(self._adapter.find_payloads(decode(Want, data).ids)))
            elif channel in self.handlers:
                self.handlers[channel](peer, data)
            else:
                raise LinkError(
                    Reason.MALFORMED, f"the peer sent a frame on the unknown channel {channel}"
                )
        except CodecError as error:
            raise LinkError(Reason.MALFORMED, str(error)) from error
