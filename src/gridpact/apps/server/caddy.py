"""The instances' sites in Caddy. The Caddyfile only gains their import and an admin socket."""

import json
import re
import shutil
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from gridpact.apps.server.services import call
from gridpact.core.errors import GridpactError, InputError, Problem
from gridpact.core.files import read_text, write_atomically

CADDYFILE = Path("/etc/caddy/Caddyfile")
ADMIN_SOCKET = Path("/var/lib/caddy/admin.sock")
"""Only Caddy and root can open it. On Caddy's default port, any local user can reroute a site."""
_IMPORT = "import gridpact-*.caddy"
_GLOBAL_OPTIONS = re.compile(r"(?:[^\S\n]*(?:#.*)?\n)*[^\S\n]*\{[^\S\n]*(?:#.*)?\n")
"""The start of a Caddyfile, up to the line that opens its global options."""


def normalize_url(url: str) -> str:
    """Return an HTTPS address as browsers send it, or raise InputError."""
    from gridpact.apps.web.server import Place

    # The text goes into configuration files, so it may contain nothing but a host and a port.
    match = re.fullmatch(r"https://(\w[\w.-]*)(?::([1-9][0-9]{0,4}))?/?", url.lower())
    if match is None or int(match[2] or 0) >= 2**16:
        text = f"{url!r} is not an HTTPS address; give one such as https://sonnfeld.example.org"
        raise InputError([Problem("--url", text)])
    Place(url=url).check()
    port = "" if match[2] in {None, "443"} else f":{match[2]}"
    return f"https://{match[1].encode('idna').decode()}{port}"


def is_installed() -> bool:
    """Return whether this server has Caddy, and not another proxy."""
    return shutil.which("caddy") is not None and CADDYFILE.is_file()


def _locate_site(name: str) -> Path:
    return CADDYFILE.with_name(f"gridpact-{name}.caddy")


def _write_site(path: Path, text: str) -> None:
    write_atomically(path, text.encode())
    path.chmod(0o644)  # Caddy's user must read it, whatever root's umask is.


def _has_own_site(caddyfile: str, url: str, port: str) -> bool:
    """Return whether the administrator has written the site into the Caddyfile by hand."""
    words = set(re.split(r"[\s,]+", re.sub(r"#.*|https?://", "", caddyfile)))
    upstreams = {f"{host}:{port}" for host in ("127.0.0.1", "localhost", "")}
    return url.removeprefix("https://") in words and bool(upstreams & words)


@contextmanager
def provide_site(name: str, url: str, port: str) -> Iterator[None]:
    """Write and check a site, and restore Caddy's files if the check or the block fails."""
    site, caddyfile = _locate_site(name), read_text(CADDYFILE)
    has_own_site = _has_own_site(caddyfile, url, port)
    has_import = _IMPORT in map(str.strip, caddyfile.splitlines())
    edited = caddyfile if has_own_site or has_import else f"{caddyfile}\n{_IMPORT}\n"
    with ExitStack() as undo:
        if site.exists():
            undo.callback(_write_site, site, read_text(site))
        else:
            undo.callback(site.unlink, missing_ok=True)
        site.unlink(missing_ok=True)
        config = _adapt(edited, url)
        if not has_own_site:
            # Caddy would merge `example.org` with `https://example.org`; one would hide the other.
            if _has_address(config, url):
                text = f"{url} is a site in {CADDYFILE} already; delete it there, or choose another"
                raise InputError([Problem("--url", text)])
            heading = "# `gridpact server add` rewrites this file."
            _write_site(site, f"{heading}\n{url} {{\n\treverse_proxy 127.0.0.1:{port}\n}}\n")
        if {"listen", "disabled"}.isdisjoint(config.get("admin", ())):
            edited = _add_global_option(edited, f"admin unix/{ADMIN_SOCKET}")
        _adapt(edited, url)
        yield
        if edited != caddyfile:  # Writing in place keeps the owner, the mode, and a link.
            CADDYFILE.write_text(edited, "utf-8")
        undo.pop_all()


def _add_global_option(caddyfile: str, option: str) -> str:
    if match := _GLOBAL_OPTIONS.match(caddyfile):
        return f"{match[0]}\t{option}\n{caddyfile[match.end() :]}"
    return f"{{\n\t{option}\n}}\n\n{caddyfile}"


def load_sites() -> None:
    """Make Caddy serve the sites of its files."""
    # A reload calls the admin address in the file, where Caddy listens only after a restart.
    is_new = str(ADMIN_SOCKET) in read_text(CADDYFILE) and not ADMIN_SOCKET.exists()
    call("systemctl", "restart" if is_new else "reload-or-restart", "caddy")


def _adapt(caddyfile: str, url: str) -> Any:
    """Return a Caddyfile as parsed JSON, or raise InputError if Caddy rejects it."""
    trial = CADDYFILE.with_name(".gridpact-trial")  # Imports are relative to the file.
    write_atomically(trial, caddyfile.encode(), 0o600)
    try:
        return json.loads(call("caddy", "adapt", "--adapter", "caddyfile", "--config", trial))
    except GridpactError as error:
        reason = str(error).splitlines()[-1].replace(trial.name, CADDYFILE.name)
        text = f"cannot take {url}; correct the file, or choose another address: {reason}"
        raise InputError([Problem(str(CADDYFILE), text)]) from error
    finally:
        trial.unlink()


def _has_address(config: Any, url: str) -> bool:
    """Return whether Caddy's JSON configuration serves an address."""
    address = urlsplit(url)
    return any(
        address.hostname in matcher.get("host", ())
        for server in config.get("apps", {}).get("http", {}).get("servers", {}).values()
        if any(listener.endswith(f":{address.port or 443}") for listener in server["listen"])
        for route in server.get("routes", ())
        for matcher in route.get("match", ())
    )


def remove_site(name: str) -> bool:
    """Delete an instance's site, and return whether it had one."""
    if not (site := _locate_site(name)).exists():
        return False
    site.unlink()
    if is_installed():
        call("systemctl", "try-reload-or-restart", "caddy")
    return True
