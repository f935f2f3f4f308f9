"""The statements of the PBFT family and of Raft."""

from abc import ABC, abstractmethod
from typing import Any

import msgspec

from gridpact.consensus.frames import Frame, build_signed_bytes
from gridpact.consensus.pbft import messages as pbft
from gridpact.consensus.pbft.sign_state import PbftPosition, PbftPromises
from gridpact.consensus.pbft.views import term_of
from gridpact.consensus.protocol import Position, Promises
from gridpact.consensus.raft import messages as raft
from gridpact.consensus.raft.sign_state import RaftPosition, RaftPromises
from gridpact.node.signer.statements import Floor, Mark, Point, Statement

ELECTION, PROGRESS, PROPOSAL = range(3)
"""Lanes: view changes and Raft's votes; votes for blocks and acknowledgements; PBFT's proposals."""
_VOTED, _LOCKED = 1, 2
"""Steps within one position."""
_NAME_BYTES_MAX = 64
_UNREADABLE = (msgspec.MsgspecError, UnicodeDecodeError, RecursionError)
_decode_frame = msgspec.msgpack.Decoder(Frame).decode


class FrameReader(ABC):
    """The `Reader` of a replica's frames, with the rules for a replica that must not vote."""

    polls: tuple[str, ...] = ()
    """Timers that only fetch committed blocks."""

    def __init__(self, chain: bytes, promises: Promises) -> None:
        self._chain = chain
        self._decode = msgspec.msgpack.Decoder[Any](promises.grammar).decode

    def open_frame(self, sender: str, receiver: str, frame: bytes) -> Statement | None:
        """Return the statement in a frame, without verifying it."""
        try:
            opened = _decode_frame(frame)
        except _UNREADABLE:
            return None
        data = build_signed_bytes(self._chain, sender, receiver, opened.body)
        return Statement(sender, data, opened.signature)

    def parse(self, signer: str, data: bytes) -> tuple[Any, Mark | None]:
        """Return the message in untrusted sign bytes and its meaning, or (None, None)."""
        prefix = build_signed_bytes(self._chain, signer, "")[:-1]
        if not data.startswith(prefix):
            return None, None
        receiver, _, body = data[len(prefix) :].partition(b"\x00")
        if len(receiver) > _NAME_BYTES_MAX:
            return None, None  # padding, with which a peer's stored votes would fill the memory
        try:
            message = self._decode(body)
        except _UNREADABLE:
            return None, None
        return message, self._mark(message, signer.encode(), receiver)

    def read(self, signer: str, data: bytes) -> Mark | None:
        """Return the meaning of untrusted sign bytes; see `Reader`."""
        return self.parse(signer, data)[1]

    @abstractmethod
    def _mark(self, message: Any, signer: bytes, receiver: bytes) -> Mark | None: ...

    @abstractmethod
    def describe(self, point: tuple[int, ...]) -> str:
        """Return a point or a slot in words."""

    @abstractmethod
    def list_points(self, position: Position) -> dict[int, Point]:
        """Return the furthest point of each lane that a sign state accounts for."""

    @abstractmethod
    def has_reached(self, log: Position, floor: Floor) -> bool:
        """Return whether a log holds everything that the statements below a floor relied on."""

    @abstractmethod
    def is_catch_up(self, message: Any, floor: Floor | None) -> bool:
        """Return whether a replica that must not vote may still receive or send this message."""

    @abstractmethod
    def is_above(self, message: Any, mark: Mark | None, floor: Floor) -> bool:
        """Return whether a message can neither be nor cause a vote at or below a floor."""

    def list_record(self, *positions: Position) -> dict[int, Point]:
        """Return the furthest point of each lane that any of these sign states accounts for."""
        points = [self.list_points(position) for position in positions]
        return {lane: max(known[lane] for known in points) for lane in points[0]}


class PbftReader(FrameReader):
    """Points are (view, height, step). A proposal and both votes must name the same block."""

    polls = ("catch-up",)

    def _mark(self, message: Any, signer: bytes, receiver: bytes) -> Mark | None:
        if isinstance(message, pbft.ViewChange):
            height = message.height + (message.locked is not None)
            return Mark(ELECTION, (message.view, 0, 0), height)
        if not isinstance(message, pbft.PrePrepare | pbft.Prepare | pbft.Commit):
            return None
        slot = (message.view, message.height)
        if isinstance(message, pbft.PrePrepare):
            digest = pbft.digest_of(message.payload)
            return Mark(PROPOSAL, (*slot, _VOTED), message.height, slot, digest, has_block=True)
        step = _LOCKED if isinstance(message, pbft.Commit) else _VOTED
        return Mark(PROGRESS, (*slot, step), message.height, slot, message.digest)

    def describe(self, point: tuple[int, ...]) -> str:
        """Return the view and the height."""
        return f"view {term_of(point[0])}, height {point[1]}"

    def list_points(self, position: PbftPosition) -> dict[int, Point]:
        """Return the last vote, which is a commit if the block was locked."""
        # SDBFT adopts later locks without voting, and they replace the lock of the last vote.
        lock = (position.locked_height, position.locked_view)
        step = _LOCKED if lock >= (position.height, position.view) else _VOTED
        point = (position.view, position.height, step)
        return dict.fromkeys((ELECTION, PROGRESS, PROPOSAL), point)

    def has_reached(self, log: PbftPosition, floor: Floor) -> bool:
        """Return whether the height is committed, so that a forgotten lock no longer matters."""
        return log.decided >= floor.height

    def is_catch_up(self, message: Any, floor: Floor | None) -> bool:
        """Allow state transfer. Checkpoints cannot conflict, because execution is deterministic."""
        return isinstance(message, pbft.Question | pbft.Answer | pbft.Summary | pbft.Checkpoint)

    def is_above(self, message: Any, mark: Mark | None, floor: Floor) -> bool:
        """Compare view and height only, because a later step may be for a forgotten vote."""
        if isinstance(message, pbft.ViewChange):
            # The others may need it again to start that view. It hides no lock, because those
            # that were forgotten have expired.
            return message.view >= floor.point[0]
        return mark is None or mark.point[:2] > floor.point[:2]


class RaftReader(FrameReader):
    """Points are (term, log index, step). A validator supports one candidate in each term."""

    def _mark(self, message: Any, signer: bytes, receiver: bytes) -> Mark | None:
        term = message.term
        if isinstance(message, raft.VoteRequest) and not message.trial:
            return Mark(ELECTION, (term, 0, _VOTED), 0, (term,), signer)
        if isinstance(message, raft.VoteReply) and message.granted and not message.trial:
            return Mark(ELECTION, (term, 0, _VOTED), 0, (term,), receiver)
        if isinstance(message, raft.AppendReply) and message.accepted:
            return Mark(PROGRESS, (term, message.index, 0), message.index)
        if isinstance(message, raft.Append) and not message.entries:
            # Not its last index: a leader may send entries before they are on its own disk.
            return Mark(PROGRESS, (term, message.commit, 0), message.commit, (term,), signer)
        return None

    def describe(self, point: tuple[int, ...]) -> str:
        """Return the term, and the log index if there is one."""
        return f"term {point[0]}" + (f", index {point[1]}" if any(point[1:2]) else "")

    def list_points(self, position: RaftPosition) -> dict[int, Point]:
        """Return the last vote and the last acknowledged entry."""
        return {
            ELECTION: (position.term, 0, _VOTED if position.voted_for else 0),
            PROGRESS: (position.term, position.highest, 0),
        }

    def has_reached(self, log: RaftPosition, floor: Floor) -> bool:
        """Return whether a leader of that term or a later one has refilled the log."""
        return log.term >= floor.point[0] and log.index >= max(floor.height, 1)

    def is_catch_up(self, message: Any, floor: Floor | None) -> bool:
        """Allow replication, but not for a leader that a forgotten vote may have deposed."""
        is_replication = isinstance(message, raft.Append | raft.AppendReply | raft.InstallSnapshot)
        return is_replication and floor is not None and message.term >= floor.point[0]

    def is_above(self, message: Any, mark: Mark | None, floor: Floor) -> bool:
        """Allow replication in the floor's term, and elections only in later terms."""
        return self.is_catch_up(message, floor) or message.term > floor.point[0]


def make_reader(chain: bytes, promises: Promises) -> FrameReader | None:
    """Return the reader of a protocol, or None for a plugin with sign rules of its own."""
    if isinstance(promises, PbftPromises):
        return PbftReader(chain, promises)
    return RaftReader(chain, promises) if isinstance(promises, RaftPromises) else None
