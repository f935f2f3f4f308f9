"""A validator's record of its peers' signed statements, and the evidence of double signing."""

from collections.abc import Callable, Iterable
from typing import Annotated, Any

import msgspec
from msgspec import Meta

from gridpact.node.signer.statements import Mark, Reader, Statement

SLOTS_MAX = 1024
"""Number of each validator's recent votes that are kept in memory to detect a second one."""
BLOCKS_MAX = 4
"""Number of those votes that may be proposals, which contain a whole block."""
STORED_BYTES_MAX = 2**16
"""Size up to which a statement is stored; a view change of 100 validators needs a quarter."""
SIGNATURE_BYTES = 64
EVIDENCE_PER_KEY = 4

FindKey = Callable[[Statement], bytes | None]
"""Returns the signer's current public key if it verifies a statement, and otherwise None."""


class Evidence(msgspec.Struct, frozen=True):
    """A verified case of double signing."""

    validator: str
    key: bytes
    """The public key that signed twice."""
    position: str
    """The position with two signatures, in words."""
    statements: Annotated[tuple[Statement, ...], Meta(max_length=2)] = ()
    """Both statements. Empty if CometBFT holds them, or they held a block that was removed."""


class Witness:
    """Keeps each validator's latest statements, and compares its recent votes.

    One vote per slot is verified, so that a forgery cannot take its place in the comparison. The
    latest statements are not: they come from their signer, and a false one harms only the sender.

    Args:
        stored: the results of `list_stored` from before a restart, in any order.
    """

    def __init__(
        self,
        reader: Reader,
        find_key: FindKey,
        stored: Iterable[Statement] = (),
        evidence: Iterable[Evidence] = (),
    ) -> None:
        self._reader, self._find_key = reader, find_key
        self._latest: dict[str, dict[int, tuple[Mark, Statement]]] = {}
        self._votes: dict[str, dict[tuple[int, ...], tuple[Mark, Statement]]] = {}
        self._proposed: dict[str, list[tuple[int, ...]]] = {}
        """The slots in `_votes` that were filled with a whole block, oldest first."""
        self.evidence = tuple(evidence)
        """It is replaced whole, because other threads read it."""
        self.version = 0
        """Increases whenever `list_stored` changes."""
        for statement in stored:
            if mark := reader.read(statement.signer, statement.data):
                self.remember(statement, mark)

    def remember(self, statement: Statement, mark: Mark) -> None:
        """Keep a statement that came from its signer."""
        # An oversized statement would spoil the file and the messages that carry the others.
        is_long = not mark.has_block and len(statement.data) > STORED_BYTES_MAX
        if is_long or len(statement.signature) != SIGNATURE_BYTES:
            return
        lanes = self._latest.setdefault(statement.signer, {})
        if mark.lane not in lanes or lanes[mark.lane][0].point < mark.point:
            lanes[mark.lane] = (mark, statement)
            self.version += not mark.has_block
        if mark.slot:
            self._remember_vote(statement, mark)

    def _remember_vote(self, statement: Statement, mark: Mark) -> None:
        votes = self._votes.setdefault(statement.signer, {})
        known = votes.get(mark.slot)
        # A short vote replaces the proposal for the same block, since it proves as much.
        is_wanted = known is None or (
            known[0].has_block and not mark.has_block and known[0].choice == mark.choice
        )
        if not is_wanted or self._find_key(statement) is None:
            return
        votes[mark.slot] = (mark, statement)
        if mark.has_block:
            proposed = self._proposed.setdefault(statement.signer, [])
            proposed.append(mark.slot)
            old = proposed.pop(0) if len(proposed) > BLOCKS_MAX else ()
            if old in votes and votes[old][0].has_block:
                del votes[old]
        if len(votes) > SLOTS_MAX:
            del votes[next(iter(votes))]

    def find_conflict(self, statement: Statement, mark: Mark) -> Statement | None:
        """Return a different vote of the same signer in the same slot."""
        known = self._votes.get(statement.signer, {}).get(mark.slot)
        return known[1] if known is not None and known[0].choice != mark.choice else None

    def accuse(self, first: Statement, second: Statement) -> Evidence | None:
        """Verify two untrusted statements as evidence; keep and return it if it is new."""
        mark, other = (self._reader.read(s.signer, s.data) for s in (first, second))
        if mark is None or other is None or first.signer != second.signer:
            return None
        if not mark.slot or mark.slot != other.slot or mark.choice == other.choice:
            return None
        key = self._find_key(first)
        if key is None or key != self._find_key(second):
            return None
        return self.add(
            Evidence(first.signer, key, self._reader.describe(mark.slot), (first, second))
        )

    def add(self, evidence: Evidence) -> Evidence | None:
        """Keep verified evidence and return it, unless it is known or the key has enough."""
        cases = [known for known in self.evidence if known.validator == evidence.validator]
        is_known = any(known.position == evidence.position for known in cases)
        if is_known or sum(known.key == evidence.key for known in cases) >= EVIDENCE_PER_KEY:
            return None
        # Otherwise a validator could make its peers store more blocks with every rotation.
        closed = [known for known in cases if known.key != evidence.key]
        kept = (self._strip_blocks(known) if known in closed else known for known in self.evidence)
        self.evidence = (*kept, evidence)
        return evidence

    def list_latest(self, signer: str) -> list[Statement]:
        """Return a validator's latest statement of each lane."""
        return [statement for _, statement in self._latest.get(signer, {}).values()]

    def list_stored(self) -> list[Statement]:
        """Return the latest statements that belong on disk: those without transactions."""
        return [
            statement
            for lanes in self._latest.values()
            for mark, statement in lanes.values()
            if not mark.has_block
        ]

    def forget_blocks(self) -> None:
        """Drop every statement that contains transactions, because a member is being erased."""
        tables: list[dict[Any, tuple[Mark, Statement]]]
        tables = [*self._latest.values(), *self._votes.values()]
        for entries in tables:
            for place in [place for place, (mark, _) in entries.items() if mark.has_block]:
                del entries[place]
        self.evidence = tuple(map(self._strip_blocks, self.evidence))

    def _strip_blocks(self, evidence: Evidence) -> Evidence:
        marks = (self._reader.read(s.signer, s.data) for s in evidence.statements)
        has_block = any(mark is None or mark.has_block for mark in marks)
        return msgspec.structs.replace(evidence, statements=()) if has_block else evidence
