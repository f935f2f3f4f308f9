"""Messages between the signing guards of validators, on one channel of the peer connections."""

from typing import Annotated

import msgspec
from msgspec import Meta

from gridpact.core.codec import Name
from gridpact.node.signer.statements import Statement

GUARD_CHANNEL = 13
STATEMENTS_MAX = 8
"""Maximum number of statements in one message."""

Instance = Annotated[bytes, Meta(min_length=16, max_length=16)]
"""A random number that a validator's process draws when it starts."""
Statements = Annotated[list[Statement], Meta(max_length=STATEMENTS_MAX)]


class _Message(msgspec.Struct, frozen=True, array_like=True):
    pass


class Ask(_Message, frozen=True, tag=1):
    """Requests the sender's own latest statements. It is sent on every new connection."""

    instance: Instance


class Answer(_Message, frozen=True, tag=2):
    """The latest statements of the recipient that the sender holds."""

    instance: Instance
    """The request's instance, so that an answer to an earlier process does not count."""
    statements: Statements
    sees_copy: bool
    """Whether two processes currently connect to the sender under the recipient's name."""


class Share(_Message, frozen=True, tag=3):
    """Statements for the recipient to compare, and to keep if they are the sender's own."""

    statements: Statements


class Accuse(_Message, frozen=True, tag=4):
    """Two statements that are said to conflict."""

    first: Statement
    second: Statement


class Unanimous(_Message, frozen=True, tag=5):
    """Precedes an `Answer` if every quorum needs every voter, as far as the sender knows."""

    instance: Instance
    voters: Annotated[list[Name], Meta(max_length=3)]
    """Sorted. Four or more voters always tolerate the loss of one."""


Message = Ask | Answer | Share | Accuse | Unanimous
encode_message = msgspec.msgpack.Encoder().encode
_decode = msgspec.msgpack.Decoder(Message).decode


def decode_message(data: bytes) -> Message | None:
    """Decode untrusted bytes; return None if they are malformed or from a later release."""
    try:
        message: Message = _decode(data)
    except msgspec.MsgspecError, UnicodeDecodeError, RecursionError:
        return None
    return message
