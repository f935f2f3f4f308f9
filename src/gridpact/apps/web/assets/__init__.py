"""Stylesheet, scripts and icons, served under URLs that contain a hash of their content."""

from functools import cache
from importlib.resources import files

from litestar import Response, get
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.core.codec import sha256

__all__ = ["THEME_COLOUR", "asset_address", "send_asset"]

KINDS = {"css": "text/css", "js": "text/javascript", "png": "image/png", "svg": "image/svg+xml"}
STYLESHEET = "app.css"
"""File name of the stylesheet, which joins all files of `styles/`."""
THEME_COLOUR = "#10382a"
"""Colour of the browser's bars around the app: `--band` in base.css."""


@cache
def _read_asset(name: str) -> bytes:
    if name != STYLESHEET:
        return (files(__name__) / name).read_bytes()
    # The rules of the sections follow those of base.css, so that they can override them.
    sheets = (files(__name__) / "styles").iterdir()
    in_order = sorted(sheets, key=lambda sheet: (sheet.name != "base.css", sheet.name))
    return b"\n".join(sheet.read_bytes() for sheet in in_order)


@cache
def asset_address(name: str) -> str:
    """Return the address of a file in this folder, such as `app.js`."""
    return f"/assets/{sha256(_read_asset(name)).hex()[:12]}/{name}"


@get("/assets/{version:str}/{name:str}", include_in_schema=False)
async def send_asset(version: FromPath[str], name: FromPath[str]) -> Response[bytes]:
    """Serve a static file with long-lived cache headers."""
    kind = KINDS.get(name.rpartition(".")[2])
    names = {STYLESHEET, *(asset.name for asset in files(__name__).iterdir())}
    if kind is None or name not in names:
        raise NotFoundException
    headers = {"cache-control": "public, max-age=31536000, immutable"}
    return Response(_read_asset(name), headers=headers, media_type=kind)
