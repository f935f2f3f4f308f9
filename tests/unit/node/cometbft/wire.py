"""The other end of ABCI: what CometBFT writes, and how it reads our answers."""

from __future__ import annotations

from gridpact.node.cometbft import messages as abci
from gridpact.node.cometbft.protobuf import Message, decode, encode, encode_bytes_field, fields_of

RECHECK = 1
"""The transaction was taken before; a block has been decided since."""


def write_request(number: int, request: Message) -> bytes:
    """The frame of a request, without its length."""
    return encode_bytes_field(number, encode(request))


def read_response(data: bytes) -> tuple[int, Message]:
    """(number, message) of an answer's frame."""
    known = {number + 1: response for number, (_, response) in abci.REQUESTS.items()}
    ((number, _, raw),) = fields_of(data)
    assert isinstance(raw, bytes)
    return number, decode({abci.EXCEPTION: abci.ResponseException, **known}[number], raw)
