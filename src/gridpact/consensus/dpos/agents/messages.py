"""The messages that EA-DPoS adds to PBFT."""

from typing import Annotated

import msgspec
from msgspec import Meta

from gridpact.consensus.configuration import VOTERS_MAX
from gridpact.consensus.dpos.agents.credit import Accuracy, Merit
from gridpact.consensus.dpos.hardened.queue import Queue
from gridpact.consensus.pbft.messages import HeightMessage, PbftMessage
from gridpact.consensus.votes import Digest, Number

Names = Annotated[list[str], Meta(max_length=VOTERS_MAX)]


class Word(HeightMessage, frozen=True, tag=11):
    """A validator's report at the start of a turn: lottery ticket, ballot and absentees.

    `view` is 0, and `height` is that of the last commit before the turn.
    """

    seed: Digest
    """Seed of the lottery that the sender took part in."""
    nonce: Number | None
    """The winning nonce that makes the sender an agent; None if it did not win."""
    named: Names
    """Sorted names of the validators that the sender votes for if it is an agent."""
    absent: Names
    """Sorted names of the members not heard in the previous turn. Only supervisors' lists count."""


class Round(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """The election state that a turn's last block stores in `Change.notes`."""

    queue: Queue
    merits: Annotated[list[tuple[str, Merit]], Meta(max_length=VOTERS_MAX)]
    """Merits of all validators, sorted by name."""
    seed: Digest
    """Seed of the lottery for the next election."""
    holder: str
    """The replica that collected the reports, and for which they were signed."""
    words: Annotated[list[tuple[str, Word, bytes]], Meta(max_length=VOTERS_MAX)]
    """Triples of (sender, turn report, signature), sorted by sender."""
    accuracy: Annotated[Accuracy, Meta(max_length=VOTERS_MAX)] = ()
    """Accuracy of each validator's carbon results after the turn's last block, as the application
    reports it; empty if it has none."""


AgentMessage = PbftMessage | Word
