"""Validation of an uploaded logo, and its conversion to the PNG that documents embed.

Converting once means that issuing never reads an SVG, a colour profile or a photo's metadata.
"""

import re
import struct
from base64 import b64decode
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NoReturn, cast
from xml.parsers import expat

from gridpact.community.typesetting import load_fonts
from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.text.translation import Message

BYTES_MAX = 2 * 2**20
SIDE_MAX_PX = 5000
"""Maximum width and height of a logo, because a small file can unpack to a huge picture."""
ELEMENTS_MAX, DEPTH_MAX = 10_000, 50
PIXELS_PER_INCH = 500
_PAGE = b"""
#set page(width: auto, height: auto, margin: 0pt, fill: white)
#let picture = image.with(read("logo", encoding: none))
#context if measure(picture(height: 18mm)).width > 45mm { picture(width: 45mm) } else {
  picture(height: 18mm)
}
"""
_PNG, _JPEG = b"\x89PNG\r\n\x1a\n", b"\xff\xd8\xff"
_JPEG_FRAMES = set(range(0xC0, 0xD0)) - {0xC4, 0xC8, 0xCC}
_EMBEDDED = re.compile(r"data:image/(?:png|jpe?g);base64,([\w+/=\s]*)", re.ASCII)
_EXTERNAL_STYLE = re.compile(r"""@import|url\((?![\s"']*(?:#|data:))""", re.IGNORECASE)
_UNREADABLE = Message("The picture is damaged, or is not a PNG, JPEG or SVG file.")


def convert_logo(data: bytes) -> bytes:
    """Return a PNG, JPEG or SVG picture as a PNG on white that fits 45 by 18 mm.

    Raises:
        InputError: the picture is too large, is damaged, or refers to other files.
    """
    import typst

    if len(data) > BYTES_MAX:
        _reject(Message("The logo is larger than {limit} MB.", limit=BYTES_MAX // 2**20))
    if data.startswith((_PNG, _JPEG)):
        _check_pixels(data)
    else:
        _check_svg(data)
    # The folder is the compiler's root, so it can read no other file.
    with TemporaryDirectory() as folder:
        Path(folder, "logo").write_bytes(data)
        Path(folder, "main.typ").write_bytes(_PAGE)
        try:
            compiler = typst.Compiler(Path(folder, "main.typ"), font_paths=load_fonts())
            png = cast("bytes", compiler.compile(format="png", ppi=PIXELS_PER_INCH))
        except typst.TypstError:
            _reject(_UNREADABLE)
    if min(_read_size(png)) < PIXELS_PER_INCH // 25:
        _reject(Message("The logo would be less than 1 mm wide or high. Crop it."))
    return png


def _check_pixels(data: bytes) -> None:
    width, height = _read_size(data)
    if max(width, height) > SIDE_MAX_PX:
        _reject(
            Message(
                "The picture has {width} by {height} pixels. Scale it down to at most {limit}.",
                width=width,
                height=height,
                limit=SIDE_MAX_PX,
            )
        )


def _read_size(data: bytes) -> tuple[int, int]:
    """Return the width and height in the header of a PNG or JPEG file."""
    with suppress(struct.error):
        if data.startswith(_PNG):
            return cast("tuple[int, int]", struct.unpack_from(">II", data, 16))
        position = 2
        while data.startswith(_JPEG):
            _, marker, length, _, height, width = struct.unpack_from(">BBHBHH", data, position)
            if marker in _JPEG_FRAMES:
                return width, height
            position += 1 if marker == 0xFF else 2 + length
    raise InputError([Problem("logo", _UNREADABLE)])


def _check_svg(data: bytes) -> None:
    """Reject an SVG that would look different without a browser or without other files."""
    open_elements: list[str] = []
    styles: list[str] = []
    count = 0

    def start(name: str, attributes: dict[str, str]) -> None:
        nonlocal count
        name, count = name.rpartition(":")[2], count + 1
        if not open_elements and name != "svg":
            _reject(_UNREADABLE)
        open_elements.append(name)
        if count > ELEMENTS_MAX or len(open_elements) > DEPTH_MAX:
            _reject(Message("The SVG file is too complex. Export the logo as PNG."))
        if name in {"script", "foreignObject"}:
            _reject_content(f"<{name}>")
        for key, value in attributes.items():
            if key.rpartition(":")[2] != "href":
                styles.append(value)
            elif embedded := _EMBEDDED.fullmatch(value):
                _check_pixels(b64decode(embedded[1]))
            elif not value.startswith("#"):
                _reject_content(value)

    parser = expat.ParserCreate()
    parser.StartElementHandler = start
    parser.EndElementHandler = lambda _: open_elements.pop()
    parser.CharacterDataHandler = styles.append
    parser.EntityDeclHandler = lambda name, *_: _reject_content(f"<!ENTITY {name}>")
    try:
        parser.Parse(data, True)
    except expat.ExpatError, ValueError, LookupError:  # also bad Base64 or an unknown encoding
        _reject(_UNREADABLE)
    if match := _EXTERNAL_STYLE.search("".join(styles)):
        _reject_content(match.string[match.start() :][:40])


def _reject_content(text: str) -> NoReturn:
    _reject(
        Message(
            "The SVG file has a script or an external reference: {text}. Export the logo as PNG.",
            text=shown(text[:60]),
        )
    )


def _reject(message: Message) -> NoReturn:
    raise InputError([Problem("logo", message)])
