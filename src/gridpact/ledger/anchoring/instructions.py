"""Index instructions: a slave chain packages its own data for a trace that its master asks for.

Functional nodes note the hash of what each knows, and once all have, a security node that of the
encrypted package which leaves the chain; in the end the substation notes that of its share of the
result. What was noted counts for others from the next barrier on, so that order does not matter.

Source: [SUN23], 3.1.
"""

from __future__ import annotations

from typing import Annotated

from msgspec import Meta
from msgspec.structs import replace

from gridpact.core.codec import Hash, Name, Natural, Wire
from gridpact.core.model import Role, Verdict
from gridpact.ledger.kernel import Draft, Privacy
from gridpact.ledger.rules.interfaces import Call, KindRule
from gridpact.ledger.rules.keys import Leaf, party_key
from gridpact.ledger.rules.transactions import Kind

NODES_MAX = 64


class InstructNodes(Wire, frozen=True):
    """The sender, a substation, passes on what the master chain asks for."""

    master: Hash
    """Genesis hash of the master chain."""
    grid_company: Name
    """The party whose job it is there."""
    job: Natural
    """Nonce of its request."""
    nodes: Annotated[list[Name], Meta(min_length=1, max_length=NODES_MAX)]
    """Functional nodes, which package loads, power and lines of their own part."""
    security: Name
    """The security node, which encrypts and signs what leaves the chain."""


class NotePackage(Wire, frozen=True):
    """A node's part, or the package of the security node."""

    substation: Name
    instruction: Natural
    """Nonce of the instruction."""
    package: Hash
    """Of the encrypted bytes."""


class NoteShare(Wire, frozen=True):
    """The sender has received its share of the result."""

    instruction: Natural
    share: Hash


class Noted(Wire, frozen=True):
    """A hash, and the number of the phase in which it was noted."""

    data: Annotated[bytes, Meta(max_length=32)]
    """Empty: nothing yet."""
    phase: Natural


NOTHING = Noted(b"", 0)


class Instruction(Wire, frozen=True):
    """The part of a slave chain in a trace: its packages, and its share of the result."""

    master: Hash
    grid_company: Name
    job: Natural
    nodes: list[Name]
    security: Name
    phase: Natural
    """In which it was given."""
    parts: list[Noted]
    """By functional node."""
    package: Noted
    share: Annotated[bytes, Meta(max_length=32)]


def instruction_key(substation: str, nonce: int) -> str:
    """Name an instruction by who gave it and the nonce of its transaction."""
    return f"instruction/{substation}/{nonce}"


def instruct_nodes(call: Call, body: InstructNodes, _: None) -> Verdict:
    """Begin an instruction. Refusals: UNKNOWN_PARTY, TRACE_TERMS_WRONG: a node twice."""
    names = (*body.nodes, body.security)
    if any(call.draft.entry(party_key(name)) is None for name in names):
        return Verdict.UNKNOWN_PARTY
    if len(set(body.nodes)) < len(body.nodes):
        return Verdict.TRACE_TERMS_WRONG
    asked = (body.master, body.grid_company, body.job, body.nodes, body.security)
    begun = Instruction(*asked, call.draft.phase, [NOTHING] * len(body.nodes), NOTHING, b"")
    call.draft.put(instruction_key(call.sender, call.envelope.nonce), begun)
    return Verdict.ACCEPTED


def note_part(call: Call, body: NotePackage, _: None) -> Verdict:
    """Note what a functional node has packaged.

    Refusals: UNKNOWN_TRACE_JOB, NOT_ASKED, ALREADY_SENT.
    """
    held = _given(call.draft, body.substation, body.instruction)
    if held is None:
        return Verdict.UNKNOWN_TRACE_JOB
    if call.sender not in held.nodes:
        return Verdict.NOT_ASKED
    place = held.nodes.index(call.sender)
    if held.parts[place].data:
        return Verdict.ALREADY_SENT
    noted = Noted(body.package, call.draft.phase)
    parts = [*held.parts[:place], noted, *held.parts[place + 1 :]]
    call.draft.put(instruction_key(body.substation, body.instruction), replace(held, parts=parts))
    return Verdict.ACCEPTED


def note_package(call: Call, body: NotePackage, _: None) -> Verdict:
    """Note what leaves the chain.

    Refusals: UNKNOWN_TRACE_JOB, TRACE_STATE_WRONG: parts are missing; NOT_ASKED, ALREADY_SENT.
    """
    held = _given(call.draft, body.substation, body.instruction)
    if held is None:
        return Verdict.UNKNOWN_TRACE_JOB
    if not all(_counts(call.draft, part) for part in held.parts):
        return Verdict.TRACE_STATE_WRONG
    if call.sender != held.security:
        return Verdict.NOT_ASKED
    if held.package.data:
        return Verdict.ALREADY_SENT
    noted = replace(held, package=Noted(body.package, call.draft.phase))
    call.draft.put(instruction_key(body.substation, body.instruction), noted)
    return Verdict.ACCEPTED


def note_share(call: Call, body: NoteShare, _: None) -> Verdict:
    """Note what came back.

    Refusals: UNKNOWN_TRACE_JOB, TRACE_STATE_WRONG: nothing has left the chain; ALREADY_SENT.
    """
    held = _given(call.draft, call.sender, body.instruction)
    if held is None:
        return Verdict.UNKNOWN_TRACE_JOB
    if not _counts(call.draft, held.package):
        return Verdict.TRACE_STATE_WRONG
    if held.share:
        return Verdict.ALREADY_SENT
    call.draft.put(instruction_key(call.sender, body.instruction), replace(held, share=body.share))
    return Verdict.ACCEPTED


def _given(draft: Draft, substation: str, nonce: int) -> Instruction | None:
    """Return an instruction that others have been able to see since the last barrier."""
    held = draft.get(instruction_key(substation, nonce), Instruction)
    return held if held is not None and held.phase < draft.phase else None


def _counts(draft: Draft, noted: Noted) -> bool:
    return bool(noted.data) and noted.phase < draft.phase


INSTRUCTION_LEAVES = (Leaf("instruction", Instruction, Privacy.PUBLIC),)
INSTRUCTION_KINDS: dict[int, KindRule] = {
    Kind.INSTRUCTION: KindRule(Role.SUBSTATION, instruct_nodes, since=5),
    Kind.NODE_PART: KindRule(Role.MEMBER, note_part, since=5),
    Kind.CHAIN_PACKAGE: KindRule(Role.MEMBER, note_package, since=5),
    Kind.CHAIN_SHARE: KindRule(Role.SUBSTATION, note_share, since=5),
}
