"""The protobuf wire format: round trips, and malformed input raising only `WireError`."""

import inspect
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.support.searches import examples
from tests.unit.node.cometbft.wire import read_response, write_request

from gridpact.node.cometbft import messages as abci
from gridpact.node.protobuf.codec import (
    Field,
    Message,
    WireError,
    decode,
    encode,
    read_varint,
    varint,
)

VALUES: dict[type, st.SearchStrategy[Any]] = {
    int: st.integers(-(2**63), 2**63 - 1),
    bool: st.booleans(),
    str: st.text(max_size=20),
    bytes: st.binary(max_size=20),
}


def values_of(field: Field) -> st.SearchStrategy[Any]:
    if field.unsigned:
        return st.integers(0, 2**64 - 1)
    return VALUES[field.kind] if field.kind in VALUES else some(field.kind)


def some(kind: type[Message]) -> st.SearchStrategy[Message]:
    """Return a strategy for any message of a type."""
    fields = {}
    for field in kind.FIELDS.values():
        values = values_of(field)
        fields[field.name] = st.lists(values, max_size=3).map(tuple) if field.repeated else values
    return st.builds(kind, **fields)


@pytest.mark.parametrize("number", abci.REQUESTS)
@examples(20, 100)
@given(data=st.data())
def test_every_message_reads_back(number: int, data: st.DataObject) -> None:
    request_type, response_type = abci.REQUESTS[number]
    request = data.draw(some(request_type))
    assert abci.read_request(write_request(number, request)) == (number, request)
    response = data.draw(some(response_type))
    decoded = read_response(abci.write_response(number, response))
    assert decoded == (number + 1, response)


@given(st.binary(max_size=200))
def test_any_bytes_are_a_request_or_a_wire_error(data: bytes) -> None:
    try:
        number, _ = abci.read_request(data)
    except WireError:
        return
    assert number in abci.REQUESTS


@given(number=st.sampled_from(sorted(abci.REQUESTS)), data=st.data())
def test_a_damaged_request_is_a_request_or_a_wire_error(number: int, data: st.DataObject) -> None:
    raw = bytearray(write_request(number, data.draw(some(abci.REQUESTS[number][1]))))
    for place in data.draw(st.lists(st.integers(0, len(raw) - 1), max_size=4)):
        raw[place] = data.draw(st.integers(0, 255))
    raw = raw[: data.draw(st.integers(0, len(raw)))]
    try:
        abci.read_request(bytes(raw))
    except WireError:
        return


# Byte-level examples of the public format


@pytest.mark.parametrize(
    ("message", "data"),
    [
        (abci.Echo("hi"), "0a02" + b"hi".hex()),
        (abci.Timestamp(150, -1), "089601" + "10ffffffffffffffffff01"),
        (abci.ResponseInfo("", "", 2, 3, b"\x04"), "1802" + "2003" + "2a0104"),
        (abci.RequestQuery(b"", "", 0, prove=True), "2001"),
        (abci.ResponseCheckTx(), ""),
        (abci.ResponsePrepareProposal((b"", b"a")), "0a00" + "0a0161"),
        (abci.ValidatorUpdate(abci.PublicKey(b"k"), 7), "0a03" + "0a016b" + "1007"),
    ],
)
def test_known_bytes(message: Message, data: str) -> None:
    assert encode(message).hex() == data
    assert decode(type(message), bytes.fromhex(data)) == message


def test_unknown_fields_are_skipped_and_the_last_value_counts() -> None:
    data = bytes.fromhex("f80105" + "0a0161" + "fd0101020304" + "f9010102030405060708" + "0a0162")
    assert decode(abci.Echo, data) == abci.Echo("b")


@pytest.mark.parametrize(
    ("data", "words"),
    [
        ("0a", "truncated"),
        ("0a05aa", "declares 5 bytes, but only 1 remain"),
        ("0801", "wire type 0 is not valid for a field of type str"),
        ("0d01020304", "wire type 5 is not valid for a field of type str"),
        ("0aff", "truncated"),
        ("0a01ff", "not UTF-8"),
        ("0b", "wire type 3"),
        ("0201", "number 0"),
        ("0a" + "80" * 10 + "01", "maximum of ten"),
        ("0a" + "ff" * 9 + "02", "64 bits"),
    ],
)
def test_malformed_input_is_described(data: str, words: str) -> None:
    with pytest.raises(WireError, match=words):
        decode(abci.Echo, bytes.fromhex(data))


def test_a_frame_holds_exactly_one_known_request() -> None:
    echo = write_request(abci.ECHO, abci.Echo("a"))
    for wrong in (b"", echo + echo, write_request(4, abci.Empty())):
        with pytest.raises(WireError):
            abci.read_request(wrong)


@given(st.integers(0, 2**64 - 1))
def test_numbers_read_back_wherever_they_begin(value: int) -> None:
    data = b"\xff" + varint(value)
    assert read_varint(data, 1) == (value, len(data))
    for cut in range(1, len(data)):
        assert read_varint(data[:cut], 1) is None


def test_tables_name_the_attributes() -> None:
    for request, response in abci.REQUESTS.values():
        for kind in (request, response):
            names = {field.name for field in kind.FIELDS.values()}
            assert names == set(inspect.signature(kind).parameters)
