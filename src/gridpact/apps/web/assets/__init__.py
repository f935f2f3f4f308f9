"""Stylesheet and scripts, served under URLs that contain a hash of their content."""

from __future__ import annotations

from functools import cache
from importlib.resources import files

from litestar import Response, get
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.core.codec import sha256
from gridpact.core.text.palette import css_variables

__all__ = ["asset_address", "send_asset"]

KINDS = {"css": "text/css; charset=utf-8", "js": "text/javascript; charset=utf-8"}


@cache
def _read_asset(name: str) -> str:
    text = (files(__name__) / name).read_text(encoding="utf-8")
    return css_variables() + text if name == "style.css" else text


@cache
def asset_address(name: str) -> str:
    """Return the address of a file in this folder, such as `style.css`."""
    return f"/assets/{sha256(_read_asset(name).encode()).hex()[:12]}/{name}"


@get("/assets/{version:str}/{name:str}", include_in_schema=False)
async def send_asset(version: FromPath[str], name: FromPath[str]) -> Response[str]:
    """Serve a static file with long-lived cache headers."""
    kind = KINDS.get(name.rpartition(".")[2])
    if kind is None or name not in {asset.name for asset in files(__name__).iterdir()}:
        raise NotFoundException
    headers = {"cache-control": "public, max-age=31536000, immutable"}
    return Response(_read_asset(name), headers=headers, media_type=kind)
