"""The signing guard of a CometBFT validator.

Votes travel on CometBFT's own connections, where the node does not see them. Each node therefore
sends its own signatures to its peers. CometBFT itself detects and proves duplicate votes.
"""

import asyncio
import contextlib
import socket
import struct
from collections.abc import Callable
from pathlib import Path

from gridpact.core.files import OWNER_ONLY
from gridpact.node.cometbft.adapter import Adapter
from gridpact.node.cometbft.payload_exchange import PayloadLink
from gridpact.node.guard.messages import GUARD_CHANNEL
from gridpact.node.guard.report import SigningReport
from gridpact.node.guard.service import GuardService, must_ask
from gridpact.node.guard.state_machine import Phase
from gridpact.node.guard.validators import RosterValidators
from gridpact.node.guard.witness import Evidence
from gridpact.node.membership.roster import Roster
from gridpact.node.protobuf.codec import WireError, encode_bytes_field, read_varint
from gridpact.node.runtime.ports import unix_address
from gridpact.node.signer.cometbft_signer import PRECOMMIT, PREVOTE, PROPOSE, CometbftPosition
from gridpact.node.signer.folder import POSITION, read_settings
from gridpact.node.signer.guard_link import ASKING, FLOORED, GUARD_SOCKET, INDISPENSABLE, REFUSED
from gridpact.node.signer.privval_messages import PRECOMMIT_TYPE, PREVOTE_TYPE, PROPOSAL_TYPE
from gridpact.node.signer.sign_state import read_position
from gridpact.node.signer.statements import Mark, Statement
from gridpact.node.storage.errors import store_errors

_LANE = 0
_SIGNATURE_BYTES = 64
_DATAGRAM_MAX = 4096
_STEPS = {PROPOSAL_TYPE: PROPOSE, PREVOTE_TYPE: PREVOTE, PRECOMMIT_TYPE: PRECOMMIT}
_HEAD = struct.Struct("<BBBq")
"""Start of canonical sign bytes: the key and value of the type, and those of the height."""
_ROUND = struct.Struct("<Bq")
_TYPE_KEY, _HEIGHT_KEY, _ROUND_KEY = 0x08, 0x11, 0x19


class CometbftReader:
    """Reads the canonical sign bytes of votes and proposals. Points are (height, round, step)."""

    def __init__(self, chain_id: str) -> None:
        self._chain_id = chain_id.encode()

    def read(self, signer: str, data: bytes) -> Mark | None:
        """Return the meaning of untrusted sign bytes; see `Reader`."""
        try:
            _, start = read_varint(data, 0) or (0, len(data))
            type_key, kind, height_key, height = _HEAD.unpack_from(data, start)
            round_key, round_number = _ROUND.unpack_from(data, start + _HEAD.size)
        except WireError, struct.error:
            return None
        chain_field = encode_bytes_field(7 if kind == PROPOSAL_TYPE else 6, self._chain_id)
        is_vote = (type_key, height_key) == (_TYPE_KEY, _HEIGHT_KEY) and kind in _STEPS
        if not is_vote or not data.endswith(chain_field):
            return None
        # Protocol buffers omit a round of 0.
        round_number = round_number if round_key == _ROUND_KEY else 0
        return Mark(_LANE, (height, round_number, _STEPS[kind]), height)

    def describe(self, point: tuple[int, ...]) -> str:
        """Return the height and the round."""
        return f"height {point[0]}, round {point[1]}"


class CometbftGuard:
    """Connects a guard to CometBFT's signer, the application and the payload connections.

    Args:
        folder: the signer's folder.
    """

    def __init__(self, folder: Path, roster: Roster, adapter: Adapter, link: PayloadLink) -> None:
        self._folder, self._roster, self._adapter, self._link = folder, roster, adapter, link
        self._was_refused = self._was_floored = False
        self._settled = asyncio.Event()
        self._cleanup = contextlib.ExitStack()
        self.report: Callable[[], SigningReport] = SigningReport
        """Returns the current state."""

    def start(self, restart: Callable[[], None]) -> None:
        """Start after the signer, but before the mesh and CometBFT, which `restart` restarts."""
        folder, adapter, settings = self._folder, self._adapter, read_settings(self._folder)
        self._name, self._restart, self._record = settings.name, restart, self._read_position()
        self._validators = RosterValidators(
            settings.name, settings.kind, folder, self._roster, self._read_weights
        )
        self._service = GuardService(
            settings.name,
            folder,
            CometbftReader(settings.chain_id),
            self._validators,
            {_LANE: self._record.point},
            must_ask=must_ask(adapter.application),
        )
        self._cleanup.callback(self._service.close)
        self._listen(folder / GUARD_SOCKET)
        self._service.changed, self.report = self._on_change, self._service.report
        self._link.handlers[GUARD_CHANNEL] = self._receive
        adapter.misbehaved = self._note_misbehavior
        self._service.start(self._link.mesh)
        self._on_change()

    def close(self) -> None:
        """Close the socket and the files, after the mesh."""
        self._cleanup.close()

    async def until_settled(self) -> None:
        """Wait until the asking has ended or is overdue; CometBFT never repeats a refused vote."""
        await self._settled.wait()

    def _receive(self, peer: str, data: bytes) -> None:
        """Handle a message of a peer's guard."""
        # A peer may show a vote that it got from CometBFT before the signer's datagram is read.
        if (current := self._read_position()) != self._record:
            self._service.guard.on_signed(self._record)
            self._service.guard.on_signed(current)
        self._service.receive(peer, data)
        self._service.write_statements()
        self._lift_floor()

    def _lift_floor(self) -> None:
        """Let the signer vote at its floor's height if the others cannot commit it alone."""
        guard, path = self._service.guard, self._folder / INDISPENSABLE
        if guard.floor is None or not guard.is_indispensable or path.exists():
            return
        with store_errors(self._folder):
            path.touch(OWNER_ONLY)
        self._was_refused |= self._was_floored
        self._on_change()

    def _note_misbehavior(self, validator: str, key: bytes, height: int) -> None:
        """Keep a duplicate vote that CometBFT has committed, which may be by a retired key."""
        self._service.guard.witness.add(Evidence(validator, key, f"height {height}"))
        self._service.flush()

    def _listen(self, path: Path) -> None:
        """Forbid signatures until `_on_change`, and receive the signer's datagrams."""
        listener = self._cleanup.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        with store_errors(self._folder), unix_address(path) as address:
            (self._folder / ASKING).touch(OWNER_ONLY)
            (self._folder / INDISPENSABLE).unlink(missing_ok=True)
            path.unlink(missing_ok=True)
            listener.bind(address)
        self._cleanup.callback(path.unlink, missing_ok=True)
        listener.setblocking(False)
        loop = asyncio.get_running_loop()
        loop.add_reader(listener, self._read_signer, listener)
        self._cleanup.callback(loop.remove_reader, listener)

    def _read_weights(self) -> dict[str, int]:
        return dict(self._adapter.application.engine_state.validators)

    def _read_position(self) -> Mark:
        position = read_position(self._folder / POSITION, CometbftPosition)
        return Mark(_LANE, position.place, position.height)

    def _read_signer(self, listener: socket.socket) -> None:
        with contextlib.suppress(BlockingIOError):
            datagram = listener.recv(_DATAGRAM_MAX)
            if datagram == REFUSED:
                self._was_refused = True
                self._on_change()
                return
            if datagram == FLOORED:
                self._was_floored = True
                self._lift_floor()  # the fetched blocks may have changed the voters
                return
            signature, data = datagram[:_SIGNATURE_BYTES], datagram[_SIGNATURE_BYTES:]
            self._service.guard.share([Statement(self._name, data, signature)])
            self._service.flush()

    def _on_change(self) -> None:
        phase = self._service.guard.phase
        if phase is not Phase.ASKING or self._service.is_overdue:
            self._settled.set()
        if phase is Phase.CLEARED:
            with store_errors(self._folder):
                (self._folder / ASKING).unlink(missing_ok=True)
            if self._was_refused:
                self._was_refused = False
                self._restart()  # it then replays its log and asks for the votes again
