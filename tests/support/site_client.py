"""Test clients for sites. Building an application's routes is slow, so they are reused."""

from collections import defaultdict
from contextlib import contextmanager

from litestar.testing import TestClient

from gridpact.apps.web.app import attach_site, build_routes

_idle_apps = defaultdict(list)


@contextmanager
def connect(site, host="testserver.local", address=""):
    """Serve a site to a client in this process."""
    idle = _idle_apps[tuple(handler for part in site.parts for handler in part.handlers)]
    app = idle.pop() if idle else build_routes(site)
    attach_site(app, site, [host], address)
    with TestClient(app, base_url=f"http://{host}") as client:
        yield client
    app.state.clear()
    idle.append(app)
