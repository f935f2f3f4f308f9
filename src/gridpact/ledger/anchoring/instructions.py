"""Index instructions, by which a child chain packages its data for a parent chain's trace.

Each functional node records the hash of its data. When all have done so, a security node records
the hash of the encrypted package that leaves the chain. Finally the substation records the hash of
its share of the result. Each record is visible to others only from the next barrier, so the order
within a phase does not matter.

Source: [SUN23], 3.1.
"""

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
    """Forwards a parent chain's trace request from a substation to its nodes."""

    master: Hash
    """Genesis hash of the parent chain."""
    grid_company: Name
    """Party that requested the job on the parent chain."""
    job: Natural
    """Nonce of the trace request on the parent chain."""
    nodes: Annotated[list[Name], Meta(min_length=1, max_length=NODES_MAX)]
    """Functional nodes, which package loads, power and lines of their own part."""
    security: Name
    """Security node, which encrypts and signs outgoing data."""


class NotePackage(Wire, frozen=True):
    """Records the hash of a functional node's part, or of the security node's package."""

    substation: Name
    instruction: Natural
    """Nonce of the instruction."""
    package: Hash
    """Hash of the encrypted bytes."""


class NoteShare(Wire, frozen=True):
    """Records the hash of the share of the result that the sender has received."""

    instruction: Natural
    share: Hash


class RecordedHash(Wire, frozen=True):
    """A hash with the number of the phase in which it was recorded."""

    data: Annotated[bytes, Meta(max_length=32)]
    """The hash; empty until it is recorded."""
    phase: Natural


NOTHING = RecordedHash(b"", 0)


class Instruction(Wire, frozen=True):
    """A child chain's contribution to a trace: its packages and its share of the result."""

    master: Hash
    grid_company: Name
    job: Natural
    nodes: list[Name]
    security: Name
    phase: Natural
    """Number of the phase in which the instruction was issued."""
    parts: list[RecordedHash]
    """The data hash that each functional node has recorded, in the order of `nodes`."""
    package: RecordedHash
    share: Annotated[bytes, Meta(max_length=32)]


def instruction_key(substation: str, nonce: int) -> str:
    """Return the key of a trace instruction, given its substation and transaction nonce."""
    return f"instruction/{substation}/{nonce}"


def instruct_nodes(call: Call, body: InstructNodes, _: None) -> Verdict:
    """Create an instruction. Rejections: UNKNOWN_PARTY, TRACE_TERMS_WRONG for a duplicate node."""
    names = (*body.nodes, body.security)
    if any(call.draft.entry(party_key(name)) is None for name in names):
        return Verdict.UNKNOWN_PARTY
    if len(set(body.nodes)) < len(body.nodes):
        return Verdict.TRACE_TERMS_WRONG
    request = (body.master, body.grid_company, body.job, body.nodes, body.security)
    instruction = Instruction(*request, call.draft.phase, [NOTHING] * len(body.nodes), NOTHING, b"")
    call.draft.put(instruction_key(call.sender, call.envelope.nonce), instruction)
    return Verdict.ACCEPTED


def note_part(call: Call, body: NotePackage, _: None) -> Verdict:
    """Record the hash of a functional node's part.

    Rejections: UNKNOWN_TRACE_JOB, NOT_ASKED, ALREADY_SENT.
    """
    instruction = _visible_instruction(call.draft, body.substation, body.instruction)
    if instruction is None:
        return Verdict.UNKNOWN_TRACE_JOB
    if call.sender not in instruction.nodes:
        return Verdict.NOT_ASKED
    index = instruction.nodes.index(call.sender)
    if instruction.parts[index].data:
        return Verdict.ALREADY_SENT
    noted = RecordedHash(body.package, call.draft.phase)
    parts = [*instruction.parts[:index], noted, *instruction.parts[index + 1 :]]
    call.draft.put(
        instruction_key(body.substation, body.instruction), replace(instruction, parts=parts)
    )
    return Verdict.ACCEPTED


def note_package(call: Call, body: NotePackage, _: None) -> Verdict:
    """Record the hash of the security node's outgoing package.

    Rejections: UNKNOWN_TRACE_JOB, TRACE_STATE_WRONG: parts are missing; NOT_ASKED, ALREADY_SENT.
    """
    instruction = _visible_instruction(call.draft, body.substation, body.instruction)
    if instruction is None:
        return Verdict.UNKNOWN_TRACE_JOB
    if not all(_is_visible(call.draft, part) for part in instruction.parts):
        return Verdict.TRACE_STATE_WRONG
    if call.sender != instruction.security:
        return Verdict.NOT_ASKED
    if instruction.package.data:
        return Verdict.ALREADY_SENT
    updated = replace(instruction, package=RecordedHash(body.package, call.draft.phase))
    call.draft.put(instruction_key(body.substation, body.instruction), updated)
    return Verdict.ACCEPTED


def note_share(call: Call, body: NoteShare, _: None) -> Verdict:
    """Record the hash of the substation's share of the result.

    Rejections: UNKNOWN_TRACE_JOB, TRACE_STATE_WRONG if no package has been sent, ALREADY_SENT.
    """
    instruction = _visible_instruction(call.draft, call.sender, body.instruction)
    if instruction is None:
        return Verdict.UNKNOWN_TRACE_JOB
    if not _is_visible(call.draft, instruction.package):
        return Verdict.TRACE_STATE_WRONG
    if instruction.share:
        return Verdict.ALREADY_SENT
    call.draft.put(
        instruction_key(call.sender, body.instruction), replace(instruction, share=body.share)
    )
    return Verdict.ACCEPTED


def _visible_instruction(draft: Draft, substation: str, nonce: int) -> Instruction | None:
    """Return a substation's trace instruction if it predates the last barrier, else None."""
    instruction = draft.get(instruction_key(substation, nonce), Instruction)
    return instruction if instruction is not None and instruction.phase < draft.phase else None


def _is_visible(draft: Draft, noted: RecordedHash) -> bool:
    return bool(noted.data) and noted.phase < draft.phase


INSTRUCTION_LEAVES = (Leaf("instruction", Instruction, Privacy.PUBLIC),)
INSTRUCTION_KINDS: dict[int, KindRule] = {
    Kind.INSTRUCTION: KindRule(Role.SUBSTATION, instruct_nodes, since=5),
    Kind.NODE_PART: KindRule(Role.MEMBER, note_part, since=5),
    Kind.CHAIN_PACKAGE: KindRule(Role.MEMBER, note_package, since=5),
    Kind.CHAIN_SHARE: KindRule(Role.SUBSTATION, note_share, since=5),
}
