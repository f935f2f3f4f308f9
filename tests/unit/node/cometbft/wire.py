"""CometBFT's end of ABCI: encoding requests and decoding responses."""

from gridpact.node.cometbft import messages as abci
from gridpact.node.protobuf.codec import Message, decode, encode, encode_bytes_field, fields_of

RECHECK = 1
"""`CheckTx` type for a transaction that is checked again after a block."""


def write_request(number: int, request: Message) -> bytes:
    """Encode a request, without the length prefix."""
    return encode_bytes_field(number, encode(request))


def read_response(data: bytes) -> tuple[int, Message]:
    """Decode a response frame into (number, message)."""
    known = {number + 1: response for number, (_, response) in abci.REQUESTS.items()}
    ((number, _, raw),) = fields_of(data)
    assert isinstance(raw, bytes)
    return number, decode({abci.EXCEPTION: abci.ResponseException, **known}[number], raw)
