"""The admin endpoint in the Caddyfile, as a real Caddy reads and reloads it."""

import json
import shutil
import subprocess
from http.client import HTTPConnection

import pytest
from tests.support.daemons import HOST, find_free_port, run_daemon

from gridpact.apps.server import caddy, services

pytestmark = pytest.mark.skipif(not shutil.which("caddy"), reason="caddy is missing; install it")
BLOG = "# Mine\nblog.localhost {\n\treverse_proxy 127.0.0.1:8000\n}\n"


@pytest.fixture(autouse=True)
def _own_files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)  # The socket's path is relative, because its length is limited.
    monkeypatch.setattr(caddy, "CADDYFILE", tmp_path / "Caddyfile")
    monkeypatch.setattr(caddy, "ADMIN_SOCKET", (tmp_path / "admin.sock").relative_to(tmp_path))
    for name in ("HOME", "XDG_DATA_HOME", "XDG_CONFIG_HOME"):
        monkeypatch.setenv(name, str(tmp_path))


def add_site(name, port):
    with caddy.provide_site(name, f"https://{name}.localhost", port):
        pass
    return caddy.CADDYFILE.read_text()


@pytest.mark.parametrize("site", [("werk", "8421"), ("blog", "8000")], ids=["new", "by hand"])
@pytest.mark.parametrize(
    ("options", "admin"),
    [
        ("", {"listen": "unix/admin.sock"}),
        ("# Options\n\n{ # {\n\tlocal_certs\n}\n", {"listen": "unix/admin.sock"}),
        ("{\r\n\t# admin off\r\n}\r\n", {"listen": "unix/admin.sock"}),
        ("{\n\tadmin off\n}\n", {"disabled": True}),
        ("{\n\tadmin unix/mine.sock\n}\n", {"listen": "unix/mine.sock"}),
    ],
)
def test_the_admin_endpoint_is_a_socket_unless_the_caddyfile_sets_it(options, admin, site):
    caddy.CADDYFILE.write_text(options + BLOG)
    text = add_site(*site)
    assert json.loads(services.call("caddy", "adapt"))["admin"] == admin
    assert [line for line in (options + BLOG).splitlines() if line not in text.splitlines()] == []
    assert add_site(*site) == text


def test_caddy_is_restarted_for_the_socket_and_then_reloads_through_it(monkeypatch):
    verbs, port = [], find_free_port()
    site = f"http://{HOST}:{port} {{\n\tbind {HOST}\n\trespond first\n}}\n"
    caddy.CADDYFILE.write_text(site + BLOG)
    text = add_site("blog", "8000").replace(BLOG, "")  # HTTPS would need port 443.
    caddy.CADDYFILE.write_text(text)
    monkeypatch.setattr(caddy, "call", lambda _, verb, __: verbs.append(verb))
    caddy.load_sites()
    with run_daemon(["caddy", "run"], port, umask=0o022, stderr=subprocess.DEVNULL):
        for answer in ("second", "third"):
            caddy.CADDYFILE.write_text(text.replace("first", answer))
            services.call("caddy", "reload", "--config", caddy.CADDYFILE, "--force")
            connection = HTTPConnection(HOST, port)
            connection.request("GET", "/")
            assert connection.getresponse().read().decode() == answer
            connection.close()
        assert caddy.ADMIN_SOCKET.stat().st_mode & 0o022 == 0  # Connecting needs write access.
        caddy.load_sites()
    assert verbs == ["restart", "reload-or-restart"]
