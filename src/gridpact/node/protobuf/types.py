"""The message types that ABCI and the remote signer's protocol share."""

from typing import Annotated

from gridpact.node.protobuf.codec import Message


class Timestamp(Message, frozen=True):
    """A protobuf timestamp, counted from the Unix epoch."""

    seconds: Annotated[int, 1] = 0
    nanos: Annotated[int, 2] = 0


class PublicKey(Message, frozen=True):
    """A validator's key; Ed25519 is the only kind we use."""

    ed25519: Annotated[bytes, 1] = b""
