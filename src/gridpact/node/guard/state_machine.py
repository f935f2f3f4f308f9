"""A validator's guard, which asks the peers for its own last signatures and answers for theirs.

This is a pure state machine. Its host supplies messages and the time, sends `take_messages`, and
stores `shown` and the witness's memory.
"""

from collections.abc import Collection, Mapping
from enum import Enum
from itertools import batched
from typing import Protocol

from gridpact.node.guard.copies import REPORTED_MS, CopyDetector
from gridpact.node.guard.messages import (
    STATEMENTS_MAX,
    Accuse,
    Answer,
    Ask,
    Message,
    Share,
    Unanimous,
    decode_message,
    encode_message,
)
from gridpact.node.guard.witness import Witness
from gridpact.node.signer.recovery import Rollback
from gridpact.node.signer.statements import (
    START,
    Mark,
    Point,
    Reader,
    Statement,
    raise_floor,
)


class Phase(Enum):
    """Whether a validator may sign."""

    ASKING = "asking"
    """No quorum has answered yet."""
    SILENT = "silent"
    """A peer has shown a signature that its own record lacks. Only an operator ends this."""
    CLEARED = "cleared"
    """It may sign, but only above the floor if it has one."""


class Validators(Protocol):
    """The validator set, as far as the guard's host knows it."""

    def list_peers(self) -> Collection[str]:
        """Return the names of the other validators."""

    def count_faults(self) -> int:
        """Return how many of the peers may be Byzantine."""

    def is_quorum(self, names: Collection[str]) -> bool:
        """Return whether these validators are a quorum."""

    def list_unanimous(self) -> list[str]:
        """Return the sorted voters if every quorum needs them all, and otherwise nothing."""

    def find_key(self, statement: Statement) -> bytes | None:
        """Return the signer's current public key if it verifies the statement."""


class Guard:
    """Decides whether a validator may sign.

    Args:
        instance: 16 random bytes, new at each start.
        record: the furthest point of each lane in the validator's durable sign state.
        must_ask: whether to wait for a quorum. Without it, a proof still silences the validator.
        rollback: the stored proofs, and those that an operator has accepted.
    """

    def __init__(
        self,
        name: str,
        instance: bytes,
        reader: Reader,
        validators: Validators,
        witness: Witness,
        record: Mapping[int, Point],
        *,
        must_ask: bool,
        rollback: Rollback,
    ) -> None:
        self.name, self.witness, self.floor = name, witness, rollback.floor
        self.shown = rollback.shown
        """How far peers have proved that this validator signed, if that exceeds its record."""
        self._instance, self._reader, self._validators = instance, reader, validators
        self._record = record
        self._signed: dict[int, tuple[Point, Point]] = {}
        """The first and the last point of each lane that this process has signed."""
        self._answered = {name}
        self._unanimous: dict[str, list[str]] = {}
        """The voters that each peer has named in `Unanimous`."""
        self._is_waiting = must_ask
        self._copies = CopyDetector()
        self._copy_reports_ms: dict[str, int] = {}
        """When each peer last saw a copy of this validator; replaced whole, for other threads."""
        self._outbox: list[tuple[str, bytes]] = []

    @property
    def phase(self) -> Phase:
        """Whether the validator may sign."""
        if self.shown is not None:
            return Phase.SILENT
        return Phase.ASKING if self._is_waiting else Phase.CLEARED

    @property
    def is_indispensable(self) -> bool:
        """Whether every quorum needs every voter, so the others enforce this one's forgotten votes.

        They must all confirm it, because a restored log may predate the admission of more voters.
        """
        voters = self._validators.list_unanimous() if self._unanimous else []
        others = (name for name in voters if name != self.name)
        return self.name in voters and all(self._unanimous.get(name) == voters for name in others)

    def take_messages(self) -> list[tuple[str, bytes]]:
        """Return and forget the pending (peer, message) pairs."""
        messages, self._outbox = self._outbox, []
        return messages

    def list_unanswered(self) -> list[str]:
        """Return the peers that have not answered this process."""
        return [peer for peer in self._validators.list_peers() if peer not in self._answered]

    def list_copies(self, now_ms: int) -> list[str]:
        """Return the validators that run twice, including this one if enough peers say so."""
        reports = sum(now_ms - at_ms < REPORTED_MS for at_ms in self._copy_reports_ms.values())
        # A report is no proof, so it takes more peers than may be faulty.
        is_copied = reports > self._validators.count_faults()
        return self._copies.list_copies(now_ms) + ([self.name] if is_copied else [])

    # Events

    def on_connected(self, peer: str, now_ms: int) -> None:
        """Ask on a new outbound connection, and resend the answer and any evidence."""
        self._send(peer, Ask(self._instance))
        self._answer(peer, now_ms)
        for evidence in self.witness.evidence:
            if evidence.statements:
                self._send(peer, Accuse(*evidence.statements))

    def ask_again(self) -> None:
        """Ask the peers that have not answered, and recount in case the quorum has changed."""
        for peer in self.list_unanswered():
            self._send(peer, Ask(self._instance))
        self._count_answers()

    def on_message(self, peer: str, data: bytes, now_ms: int) -> None:
        """Handle an untrusted message of a peer's guard."""
        match decode_message(data):
            case Ask(instance):
                self._copies.note(peer, instance, now_ms)
                self._answer(peer, now_ms)
            case Answer(instance, statements, sees_copy):
                for statement in statements:
                    self._examine(statement)
                if sees_copy:
                    self._copy_reports_ms = self._copy_reports_ms | {peer: now_ms}
                if instance == self._instance:
                    self._answered.add(peer)
                    self._count_answers()
            case Unanimous(instance, voters) if instance == self._instance:
                self._unanimous[peer] = voters
            case Share(statements):
                for statement in statements:
                    mark = self._examine(statement)
                    if mark is not None and statement.signer == peer:
                        self.witness.remember(statement, mark)
            case Accuse(first, second):
                self._examine(first)
                self._examine(second)
                self._accuse(first, second)

    def on_statement(self, statement: Statement, mark: Mark) -> None:
        """Note a consensus message that has arrived from its signer."""
        self._compare(statement, mark)
        self.witness.remember(statement, mark)

    def on_signed(self, mark: Mark) -> None:
        """Note a signature of this process, before it leaves the machine."""
        first, last = self._signed.get(mark.lane, (mark.point, mark.point))
        self._signed[mark.lane] = (min(first, mark.point), max(last, mark.point))

    def share(self, statements: list[Statement]) -> None:
        """Send short statements to all peers."""
        for batch in batched(statements, STATEMENTS_MAX):
            self._broadcast(Share(list(batch)))

    # Rules

    def _count_answers(self) -> None:
        if self._is_waiting and self._validators.is_quorum(self._answered):
            self._is_waiting = False

    def _answer(self, peer: str, now_ms: int) -> None:
        """Answer in every phase; otherwise validators that start together would wait forever."""
        if instance := self._copies.get_instance(peer):
            if voters := self._validators.list_unanimous():
                self._send(peer, Unanimous(instance, voters))
            sees_copy = peer in self._copies.list_copies(now_ms)
            self._send(peer, Answer(instance, self.witness.list_latest(peer), sees_copy))

    def _examine(self, statement: Statement) -> Mark | None:
        """Compare a relayed statement with this validator's record, or with its memory of peers."""
        mark = self._reader.read(statement.signer, statement.data)
        if mark is None:
            return None
        if statement.signer != self.name:
            self._compare(statement, mark)
        elif self._is_forgotten(mark) and self._is_authentic(statement):
            self.shown = raise_floor(self.shown or self.floor, mark)
        return mark

    def _is_authentic(self, statement: Statement) -> bool:
        """Believe only this validator's own signature, so that no Byzantine peer can silence it."""
        return self._validators.find_key(statement) is not None

    def _is_forgotten(self, mark: Mark) -> bool:
        """Return whether neither the record, this process nor the operator accounts for a mark."""
        if mark.point <= self._record.get(mark.lane, START):
            return False
        if any(known is not None and known.covers(mark) for known in (self.floor, self.shown)):
            return False
        signed = self._signed.get(mark.lane)
        return signed is None or not signed[0] <= mark.point <= signed[1]

    def _compare(self, statement: Statement, mark: Mark) -> None:
        if earlier := self.witness.find_conflict(statement, mark):
            self._accuse(earlier, statement)

    def _accuse(self, first: Statement, second: Statement) -> None:
        # Only new evidence is passed on, so the flood ends after one round.
        if self.witness.accuse(first, second):
            self._broadcast(Accuse(first, second))

    def _send(self, peer: str, message: Message) -> None:
        self._outbox.append((peer, encode_message(message)))

    def _broadcast(self, message: Message) -> None:
        data = encode_message(message)
        self._outbox += [(peer, data) for peer in self._validators.list_peers()]
