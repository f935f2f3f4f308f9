"""Builders of invented meter messages in each serial protocol."""

import binascii

from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from gridpact.apps.meter.sources.p1 import checksum

KEY, AUTHENTICATION_KEY = bytes(range(16)), bytes(range(16, 32))
CLOCK = bytes.fromhex("07ea0603030c000aff800000")


def x25(data):
    """Compute CRC-16/X-25 independently of the product, from the mirrored CRC-16/CCITT."""
    crc = binascii.crc_hqx(bytes(int(f"{byte:08b}"[::-1], 2) for byte in data), 0xFFFF)
    return (int(f"{crc:016b}"[::-1], 2) ^ 0xFFFF).to_bytes(2, "little")


def p1(*lines, crc_format="{:04X}"):
    text = ("/XMP5 EXAMPLE\r\n\r\n" + "".join(f"{line}\r\n" for line in lines) + "!").encode()
    return text + crc_format.format(checksum(text)).encode() + b"\r\n"


def encrypt(plaintext, *, authenticate=False):
    title, counter = b"XMPtest1", b"\x00\x00\x02\x39"
    security = b"\x30" if authenticate else b"\x20"
    sealed = AESGCM(KEY).encrypt(title + counter, plaintext, security + AUTHENTICATION_KEY)
    body = security + counter + sealed[: -4 if authenticate else -16]
    length = b"\x82" + len(body).to_bytes(2) if authenticate else bytes((0x81, len(body)))
    return b"\xdb\x08" + title + length + body


def string(content):
    return bytes((0x09, len(content))) + content


def uint32(value):
    return b"\x06" + value.to_bytes(4)


def structure(*values):
    return bytes((0x02, len(values))) + b"".join(values)


def obis(quantity, kind=8, channel=0):
    return string(bytes((1, channel, quantity, kind, 0, 255)))


def notification(body, timestamp=b"\x0c" + CLOCK):
    return b"\x0f\x40\x00\x00\x00" + timestamp + body


def scaled_list(import_wh, export_wh):
    """Return a notification whose values have scalers and units, as Aidon's and Austria's do."""

    def entry(code, value, scaler, unit):
        return structure(code, uint32(value), structure(bytes((15, scaler)), bytes((22, unit))))

    return notification(
        structure(
            entry(obis(1, kind=7), 0x7E7E, 0, 27),  # Power, with HDLC flags in its value.
            entry(obis(1), import_wh, 0, 30),
            entry(obis(2), export_wh // 10, 1, 30),
            entry(obis(3), 999, 0, 32),  # Reactive energy.
        )
    )


def split(message, size):
    """Return (segment, is last) pairs."""
    starts = range(0, len(message), size)
    return [(message[start : start + size], start == starts[-1]) for start in starts]


def mbus_frames(message, size=40):
    frames = []
    for sequence, (segment, is_last) in enumerate(split(message, size)):
        content = bytes((0x53, 0xFF, sequence | (0x10 if is_last else 0), 1, 0x67)) + segment
        length = len(content) & 0xFF
        frames.append(bytes((0x68, length, length, 0x68, *content, sum(content) & 0xFF, 0x16)))
    return frames


def hdlc_frames(message, size=2000):
    frames = []
    for segment, is_last in split(b"\xe6\xe7\x00" + message, size):
        frame_format = (0xA000 if is_last else 0xA800) | (len(segment) + 10)
        header = frame_format.to_bytes(2) + b"\x41\x08\x83\x13"
        content = header + x25(header) + segment
        frames.append(b"\x7e" + content + x25(content) + b"\x7e")
    return frames


def sml_entry(quantity, value, scaler=-1, unit=30):
    name = bytes((0x07, 1, 0, quantity, 8, 0, 255))
    scale = bytes((0x62, unit, 0x52, scaler & 0xFF))
    time = b"\x72\x62\x01\x65\x00\x00\x00\x09"
    return b"\x77" + name + b"\x01" + time + scale + b"\x59" + value.to_bytes(8) + b"\x01"


def sml_file(*entries):
    public_key = b"\x83\x02" + bytes(48)  # Its length takes two bytes.
    content = b"\x73" + public_key + bytes((0x70 | len(entries),)) + b"".join(entries) + b"\x00"
    padding, escape = -len(content) % 4, b"\x1b" * 4
    file = escape + b"\x01" * 4 + content.replace(escape, escape * 2) + bytes(padding)
    file += escape + bytes((0x1A, padding))
    return file + x25(file)


_NOTIFICATION = scaled_list(1_234_560, 70)
STREAMS = {
    "p1": encrypt(p1("1-0:1.8.0(1234560*Wh)", "1-0:2.8.0(70*Wh)"), authenticate=True),
    "mbus": b"".join(mbus_frames(encrypt(_NOTIFICATION))),
    "hdlc": b"".join(hdlc_frames(encrypt(_NOTIFICATION, authenticate=True), size=50)),
    "sml": sml_file(sml_entry(1, 12_345_600), sml_entry(2, 700)),
}
"""One message per protocol, with 1,234,560 Wh of import and 70 Wh of export."""
