"""Test clients for sites. Building an application's routes is slow, so they are reused.

A route handler therefore holds no object of a site, and finds it in `app.state`.
"""

from collections import defaultdict
from contextlib import contextmanager

from litestar.testing import TestClient

from gridpact.apps.web.app import attach_site, build_routes

_idle_apps = defaultdict(list)


@contextmanager
def borrow_app(site, hosts, address=""):
    """Yield a site's application, whose lifespan must have ended when the block does."""
    idle = _idle_apps[tuple(handler for part in site.parts for handler in part.handlers)]
    app = idle.pop() if idle else build_routes(site)
    attach_site(app, site, hosts, address)
    yield app
    app.state.clear()
    idle.append(app)


@contextmanager
def connect(site, host="testserver.local", address=""):
    """Serve a site to a client in this process."""
    with (
        borrow_app(site, [host], address) as app,
        TestClient(app, base_url=f"http://{host}") as client,
    ):
        yield client
