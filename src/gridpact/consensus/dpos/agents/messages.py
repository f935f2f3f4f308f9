"""Messages of validators besides those of delegates."""

from __future__ import annotations

from typing import Annotated

import msgspec
from msgspec import Meta

from gridpact.consensus.configuration import VOTERS_MAX
from gridpact.consensus.dpos.agents.credit import Merit
from gridpact.consensus.dpos.hardened.queue import Queue
from gridpact.consensus.pbft.messages import HeightMessage, PbftMessage
from gridpact.consensus.votes import Digest, Number

Names = Annotated[list[str], Meta(max_length=VOTERS_MAX)]


class Word(HeightMessage, frozen=True, tag=11):
    """Sent by each validator when a turn begins. `view`: 0; `height`: of the decision before it."""

    seed: Digest
    """Of the lottery that it has taken part in."""
    nonce: Number | None
    """Makes it an agent; None: it has drawn nothing."""
    named: Names
    """Validators that it elects if it is an agent, by name."""
    absent: Names
    """Members that it has not heard in the turn before, by name; of supervisors this counts."""


class Round(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """Notes of a block about the members: see `Change.notes`."""

    queue: Queue
    merits: Annotated[list[tuple[str, Merit]], Meta(max_length=VOTERS_MAX)]
    """Of all validators, by name."""
    seed: Digest
    """Of the lottery before the next election."""
    holder: str
    """Receiver that the signatures of the words name."""
    words: Annotated[list[tuple[str, Word, bytes]], Meta(max_length=VOTERS_MAX)]
    """(sender, its word, its signature), by name."""


AgentMessage = PbftMessage | Word
