"""Members' own devices in a billing community: accepted readings and their visibility."""

import asyncio
import tomllib

import pytest

from gridpact.apps.web.data.device_store import KEPT_S, DeviceReading, Devices
from gridpact.community.office import INTERVAL_S, MARKET
from gridpact.core.model import Quality, Verdict
from gridpact.ledger.kernel.envelope import SALT_BYTES, envelope_signed_by, sealed_payload
from gridpact.ledger.rules.transactions import Kind, ReadingPayload, ReportReading
from gridpact.node.signer.keyfile import SigningKey

NOW_S = 1_766_577_600
BEFORE_S = NOW_S - INTERVAL_S
CHAIN = b"\1" * 32


class Device:
    """Signs readings with a key that it was given."""

    def __init__(self, found, chain=CHAIN):
        self.owner, self.name, self.key = found.owner, found.device, SigningKey(found.key)
        self.chain, self.nonce = chain, 0

    def reading(self, start_s=BEFORE_S, *, version=1, wh=250, **others):
        """Return a signed transaction."""
        self.nonce += 1
        names = {"market": MARKET, "owner": self.owner, "meter": self.name} | others
        sealed = sealed_payload(bytes(SALT_BYTES), ReadingPayload(version, Quality.MEASURED, wh, 0))
        envelope = envelope_signed_by(
            self.key.sign,
            genesis_hash=self.chain,
            sender=self.name,
            nonce=self.nonce,
            kind=int(Kind.READING),
            expiry_s=2**40,
            body=ReportReading(names["market"], start_s, names["owner"], names["meter"]),
            sealed=sealed,
        )
        return envelope, sealed


@pytest.fixture
def devices(tmp_path):
    store = Devices(tmp_path / "devices.sqlite", "Sonnfeld", CHAIN, lambda: NOW_S)
    yield store
    store.close()


def hand_in(devices, signed):
    return asyncio.run(devices.submit(*signed))


def test_a_reading_counts_once_and_can_be_corrected(devices):
    device = Device(devices.connect("m1"))
    assert hand_in(devices, device.reading()) == Verdict.ACCEPTED
    assert hand_in(devices, device.reading(wh=900)) == Verdict.VERSION_STALE
    assert hand_in(devices, device.reading(version=2, wh=300)) == Verdict.ACCEPTED
    assert devices.list_readings("m1", 0) == [DeviceReading(BEFORE_S, 300, 0)]
    assert devices.list_readings("m2", 0) == []


@pytest.mark.parametrize(
    ("others", "verdict"),
    [
        ({"start_s": NOW_S}, Verdict.NOT_DELIVERED),
        ({"start_s": NOW_S - KEPT_S - INTERVAL_S}, Verdict.READING_CLOSED),
        ({"start_s": BEFORE_S + 1}, Verdict.UNKNOWN_SLOT),
        ({"owner": "m2"}, Verdict.METER_FOREIGN),
        ({"market": "rural"}, Verdict.UNKNOWN_MARKET),
    ],
)
def test_readings_are_validated_as_in_a_market(devices, others, verdict):
    assert hand_in(devices, Device(devices.connect("m1")).reading(**others)) == verdict
    assert devices.list_readings("m1", 0) == devices.list_readings("m2", 0) == []


def test_only_the_devices_own_key_signs_and_only_once(devices):
    known = devices.connect("m1")
    device = Device(known)
    signed = device.reading()
    assert hand_in(devices, signed) == Verdict.ACCEPTED
    assert hand_in(devices, signed) == Verdict.NONCE_USED
    device.nonce += 1
    assert hand_in(devices, device.reading()) == Verdict.NONCE_AHEAD
    elsewhere = Device(known, chain=b"\2" * 32)
    elsewhere.nonce = 1
    assert hand_in(devices, elsewhere.reading()) == Verdict.BAD_SIGNATURE
    devices.connect("m1")  # the new one takes its place
    assert hand_in(devices, device.reading()) == Verdict.UNKNOWN_SENDER


def test_other_transaction_types_are_rejected(devices):
    envelope, sealed = Device(devices.connect("m1")).reading()
    assert hand_in(devices, (envelope[:-1], sealed)) == Verdict.MALFORMED_ENVELOPE
    assert hand_in(devices, (envelope, sealed[:-1] + b"\1")) == Verdict.PAYLOAD_MISMATCH


def test_a_member_connects_and_disconnects_a_device(ada):
    device = tomllib.loads(ada.post("/me/device").text)
    assert (device["server"], device["owner"]) == ("http://testserver.local", "m1")
    assert len(bytes.fromhex(device["key"])) == 32
    assert "Disconnect" in ada.get("/me/device").text
    ada.post("/me/device/end")
    assert "Disconnect" not in ada.get("/me/device").text
