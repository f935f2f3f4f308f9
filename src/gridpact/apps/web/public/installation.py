"""The web app manifest, with which browsers install the app on a home screen.

There is no service worker: browsers install the app without one, and so the device caches no page.
"""

from typing import Any

from litestar import Response, get
from litestar.response import Redirect

from gridpact.apps.web.assets import THEME_COLOUR, asset_address
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.framework.site import Part
from gridpact.apps.web.sign_in.auth import HOME

_ICONS = (
    ("icon-192.png", "192x192", "any"),
    ("icon-512.png", "512x512", "any"),
    ("icon-maskable.png", "512x512", "maskable"),
)


@get("/manifest.webmanifest")
async def send_manifest(request: WebRequest) -> Response[dict[str, Any]]:
    """Describe the app. Browsers ask without cookies, so it is the same for everyone."""
    site = get_context(request).site
    manifest = {
        "id": "/",
        "name": site.name,
        "lang": site.language,
        "start_url": "/start",
        "scope": "/",
        # A "standalone" window has no back button, and iOS then offers no way out of a PDF.
        "display": "minimal-ui",
        "theme_color": THEME_COLOUR,
        "background_color": THEME_COLOUR,
        "icons": [
            {"src": asset_address(name), "sizes": sizes, "type": "image/png", "purpose": purpose}
            for name, sizes, purpose in _ICONS
        ],
    }
    return Response(manifest, media_type="application/manifest+json")


@get("/start")
async def open_start_page(request: WebRequest) -> Redirect:
    """Lead each role to its landing page, and a visitor to signing in."""
    context = get_context(request)
    entrance = "/demo" if context.folder.is_demo else "/sign-in"
    return Redirect(entrance if context.role is None else HOME[context.role], status_code=303)


INSTALLATION = Part([send_manifest, open_start_page])
