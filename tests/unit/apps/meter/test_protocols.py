"""Decoders of the serial protocols, and the diagnosis of unreadable data."""

import random
from itertools import permutations

import pytest
from tests.unit.apps.meter import telegrams as build
from tests.unit.apps.meter.telegrams import STREAMS, obis, string, structure, uint32

from gridpact.apps.meter.sources.encryption import Keys
from gridpact.apps.meter.sources.hdlc import HdlcDecoder
from gridpact.apps.meter.sources.mbus import MBusDecoder
from gridpact.apps.meter.sources.p1 import P1Decoder
from gridpact.apps.meter.sources.serial_port import StreamMonitor
from gridpact.apps.meter.sources.sml import SmlDecoder

KEYS = Keys(key=build.KEY.hex())
DECODERS = {
    "p1": P1Decoder,
    "mbus": MBusDecoder,
    "hdlc": HdlcDecoder,
    "sml": lambda _: SmlDecoder(),
}
EXPECTED = {"1.8.0": 1_234_560, "2.8.0": 70}


def decode(kind, data, keys=KEYS, chunk=7):
    """Return the readings in a stream as Wh by register name, without the errors."""
    decoder = DECODERS[kind](keys)
    return [
        {register.name: milliwh / 1000 for register, milliwh in result.items()}
        for start in range(0, len(data), chunk)
        for result in decoder.feed(data[start : start + chunk])
        if isinstance(result, dict)
    ]


def diagnose(kind, message, keys=KEYS):
    """Receive a message every ten seconds for under a minute; return the reported faults."""
    monitor = StreamMonitor(kind, DECODERS[kind](keys), 9600)
    return [
        result.reason
        for now_s in range(60)
        for result in monitor.feed(b"" if now_s % 10 else message, now_s)
        if not result and result.is_fault
    ]


@pytest.mark.parametrize("kind", STREAMS)
@pytest.mark.parametrize("chunk", [1, 7, 10_000])
def test_stream_is_decoded_from_the_middle_of_a_message(kind, chunk):
    stream = STREAMS[kind]
    assert decode(kind, stream[30:] + stream * 2, chunk=chunk) == [EXPECTED] * 2


@pytest.mark.parametrize("kind", STREAMS)
def test_damaged_message_never_yields_wrong_values_and_the_decoder_recovers(kind):
    stream, rng = STREAMS[kind], random.Random(1)
    for index in range(len(stream)):
        flipped = bytes([stream[index] ^ 1 << rng.randrange(8)])
        for damaged in (stream[:index] + flipped + stream[index + 1 :], stream[:index]):
            readings = decode(kind, damaged + stream * 4, chunk=10**6)
            assert readings
            assert all(values == EXPECTED for values in readings)


@pytest.mark.parametrize("kind", STREAMS)
def test_noise_yields_no_reading(kind):
    assert decode(kind, random.Random(2).randbytes(200_000), chunk=4096) == []


def test_p1_prefers_the_total_to_the_tariff_registers():
    tariffs = ["1-0:1.8.1(000010.500*kWh)", "1-0:1.8.2(000020.000*kWh)", "1-0:2.8.1(1*kWh)"]
    stream = build.p1(*tariffs) + build.p1("1-0:1.8.0*255(000031.000*kWh)", *tariffs)
    assert decode("p1", stream) == [
        {"1.8.1": 10_500, "1.8.2": 20_000, "2.8.1": 1000},
        {"1.8.0": 31_000, "2.8.1": 1000},
    ]


def test_p1_checksum_may_lack_leading_zeros():
    stream = [build.p1(f"1-0:1.8.0({wh:06}*Wh)", crc_format="{:X}") for wh in range(300)]
    assert len(set(map(len, stream))) > 1
    assert decode("p1", b"".join(stream), chunk=99) == [{"1.8.0": wh} for wh in range(300)]


def dsmr3(wh):
    return build.p1(f"1-0:1.8.1({wh / 1000:09.3f}*kWh)", "1-0:2.8.1(00007.000*kWh)", crc_format="")


def add_parity(data):
    return bytes(byte | byte.bit_count() % 2 << 7 for byte in data)


@pytest.mark.parametrize("encode", [bytes, add_parity])
def test_p1_without_checksum_is_confirmed_by_neighbouring_telegrams(encode):
    stream = b"".join(encode(dsmr3(wh)) for wh in range(100, 107))
    assert [values["1.8.1"] for values in decode("p1", stream)] == [102, 103, 104]


def test_p1_parity_error_is_detected():
    assert decode("p1", add_parity(dsmr3(100)).replace(b"\xb7", b"\xb6") * 9) == []


def test_noise_on_p1_without_checksum_never_becomes_energy():
    """Every third telegram has a changed or lost character in its register lines."""
    rng, decoder, true_wh, accepted = random.Random(3), P1Decoder(KEYS), [], 0
    for _ in range(5000):
        true_wh.append((true_wh[-1] if true_wh else 1_234_000) + rng.randrange(10))
        telegram = bytearray(dsmr3(true_wh[-1]))
        if rng.random() < 1 / 3:
            index = rng.randrange(17, len(telegram))
            telegram[index : index + 1] = rng.choice([b"", bytes([rng.choice(b"0123456789")])])
        for result in decoder.feed(bytes(telegram)):
            if isinstance(result, dict):
                values = {register.name: milliwh for register, milliwh in result.items()}
                assert values.pop("2.8.1") == 7_000_000
                assert true_wh[-5] * 1000 <= values.pop("1.8.1") <= true_wh[-1] * 1000
                assert not values
                accepted += 1
    assert accepted > 500


def test_authentication_tag_is_verified_if_its_key_is_given():
    keys = Keys(key=build.KEY.hex(), authentication_key=build.AUTHENTICATION_KEY.hex())
    assert decode("p1", STREAMS["p1"], keys) == [EXPECTED]
    assert "authentication tag" in diagnose("p1", STREAMS["p1"][:-1] + b"?", keys)[0]


@pytest.mark.parametrize("size", [250, 251, 252, 255, 258])
def test_mbus_frame_may_be_longer_than_its_length_field(size):
    message = build.encrypt(build.scaled_list(1_234_560, 70).ljust(248, b"\0"))
    assert decode("mbus", b"".join(build.mbus_frames(message, size))) == [EXPECTED]


KAIFA_START = [string(b"KFM_001"), string(b"6970000000000001"), string(b"MA304H4")]
KAIFA_ENERGY = [string(build.CLOCK), *map(uint32, (1_234_560, 70, 5, 6))]
KAMSTRUP_ENERGY = [obis(1, channel=1), uint32(123_456), obis(2, channel=1), uint32(7)]


def kaifa(*values):
    return build.notification(structure(*KAIFA_START, *values), timestamp=string(build.CLOCK))


@pytest.mark.parametrize("size", [20, 2000])
@pytest.mark.parametrize(
    ("message", "expected"),
    [
        pytest.param(build.scaled_list(1_234_560, 70), EXPECTED, id="Aidon"),
        pytest.param(kaifa(*[uint32(9)] * 10, *KAIFA_ENERGY), EXPECTED, id="Kaifa three-phase"),
        pytest.param(kaifa(*[uint32(9)] * 6, *KAIFA_ENERGY), EXPECTED, id="Kaifa single-phase"),
        pytest.param(kaifa(*[uint32(9)] * 10), {}, id="Kaifa power only"),
        pytest.param(
            kaifa(obis(1), uint32(1_234_560), obis(2), uint32(70)), EXPECTED, id="Kaifa Sweden"
        ),
        pytest.param(
            build.notification(structure(b"\x0a\x0eKamstrup_V0001", *KAMSTRUP_ENERGY)),
            EXPECTED,
            id="Kamstrup",
        ),
    ],
)
def test_han_lists_are_decoded(message, expected, size):
    frames = build.hdlc_frames(message, size)
    assert decode("hdlc", b"".join(frames)) == [expected]
    sharing_flags = b"".join(frame[:-1] for frame in frames) + b"\x7e"
    assert decode("hdlc", sharing_flags) == [expected]


def test_hdlc_message_with_a_lost_segment_is_dropped():
    frames = build.hdlc_frames(build.scaled_list(1_234_560, 70), size=12)
    for lost in range(len(frames)):
        assert decode("hdlc", b"".join(frames[:lost] + frames[lost + 1 :] + frames)) == [EXPECTED]


def test_sml_handles_escapes_and_ignores_other_units():
    file = build.sml_file(build.sml_entry(1, 0x1B1B1B1B, scaler=0), build.sml_entry(2, 5, unit=27))
    assert decode("sml", file) == [{"1.8.0": 0x1B1B1B1B}]


@pytest.mark.parametrize("kind", ["p1", "mbus", "hdlc"])
@pytest.mark.parametrize(("key", "cause"), [("", "is encrypted"), ("ab" * 16, "does not decrypt")])
def test_missing_or_wrong_key_is_named(kind, key, cause):
    assert cause in diagnose(kind, STREAMS[kind], Keys(key=key))[0]


@pytest.mark.parametrize(("kind", "actual"), list(permutations(STREAMS, 2)))
def test_other_protocol_is_named(kind, actual):
    assert f'kind = "{actual}"' in diagnose(kind, STREAMS[actual], Keys())[0]


@pytest.mark.parametrize(
    ("kind", "message", "cause"),
    [
        ("p1", b"\x00\xf8\x80\x00", "baud rate, now 9600"),
        ("p1", build.p1("1-0:1.8.0(5*Wh)").replace(b"(5", b"(6"), "checksum is wrong"),
        ("sml", STREAMS["sml"][:-1] + b"?", "checksum is wrong"),
        ("sml", STREAMS["sml"][:-20], "no message is intact"),
        ("sml", add_parity(dsmr3(1)), 'kind = "p1"'),
        ("hdlc", *build.hdlc_frames(build.notification(structure(*KAMSTRUP_ENERGY))), "the unit"),
    ],
)
def test_cause_of_unreadable_data_is_named_within_a_minute(kind, message, cause):
    assert cause in diagnose(kind, message)[0]


def test_occasional_damage_is_not_reported():
    stream = STREAMS["sml"]
    assert diagnose("sml", stream[:-1] + b"?" + stream + b"trailer") == []
