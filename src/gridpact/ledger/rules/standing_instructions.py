"""A member's standing instructions to its agent, which the ledger stores but never interprets."""

from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Wire
from gridpact.core.model import Verdict
from gridpact.ledger.kernel import Account, Privacy, account_key
from gridpact.ledger.rules.interfaces import Call
from gridpact.ledger.rules.keys import Leaf

DOCUMENT_BYTES_MAX = 32_768


class SetInstructions(Wire, frozen=True):
    """Replaces the sender's standing instructions, which are the payload."""


class StoredInstructions(Wire, frozen=True):
    """A member's standing instructions."""

    document: Annotated[bytes, Meta(max_length=DOCUMENT_BYTES_MAX)]
    """A JSON object; see `gridpact.operations.agents.instructions`."""


INSTRUCTIONS_LEAF = Leaf("standing-instructions", StoredInstructions, Privacy.OWNED)


def instructions_key(member: str) -> str:
    """Return the key of a member's standing instructions; it is absent until they are given."""
    return f"{INSTRUCTIONS_LEAF.name}/{member}"


def set_instructions(call: Call, _: SetInstructions, instructions: StoredInstructions) -> Verdict:
    """Replace the sender's standing instructions.

    The ledger stores up to 32 KiB and does not interpret them.

    Rejections: UNKNOWN_PARTY.
    """
    if call.draft.get(account_key(call.sender), Account) is None:
        return Verdict.UNKNOWN_PARTY
    call.draft.put(instructions_key(call.sender), instructions)
    return Verdict.ACCEPTED
