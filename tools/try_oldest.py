"""Use this checkout with the lowest versions of its dependencies that `pyproject.toml` allows.

Versions without a wheel for the Python in the argument are skipped, so only the oldest supported
Python tests all bounds. It needs the package `uv`, which `make try-oldest` installs.
"""

from __future__ import annotations

import os
import socket
import subprocess
import sys
import tempfile
import time
from contextlib import closing, suppress
from http import HTTPStatus
from http.client import HTTPConnection
from pathlib import Path

from try_release import ROOT, bill_community, run, use

START_WAIT_S = 180


def install_oldest(python: str, folder: Path) -> None:
    """Install the checkout with the extra `web` into a new environment in the folder."""
    uv, environment = [sys.executable, "-m", "uv"], folder / "environment"
    run([*uv, "venv", "--python", python, environment], folder)
    install = [*uv, "pip", "install", "--python", environment, "--resolution", "lowest-direct"]
    wheels = ["--only-binary=:all:", "--no-binary=gridpact"]
    # In the clone, uv reads the project's settings, as it does for a user.
    run([*install, *wheels, "--editable", ".[web]"], ROOT)


def serve_page(folder: Path) -> None:
    """Serve the billed community, and fetch its sign-in page."""
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    command = [folder / "environment/bin/gridpact", "serve", "sonnfeld", "--port", str(port)]
    deadline, status = time.monotonic() + START_WAIT_S, None
    quiet = subprocess.DEVNULL
    with subprocess.Popen(command, cwd=folder, stdin=quiet, stdout=quiet) as server:
        try:
            while status is None and server.poll() is None and time.monotonic() < deadline:
                time.sleep(0.2)
                connection = HTTPConnection("127.0.0.1", port, timeout=START_WAIT_S)
                with closing(connection), suppress(ConnectionError):
                    connection.request("GET", "/sign-in")
                    status = connection.getresponse().status
        finally:
            server.kill()
    if status != HTTPStatus.OK:
        sys.exit(f"The sign-in page was not served (status {status}).")


def main() -> None:
    """Stop at the first command that fails."""
    os.environ.pop("PYTHONPATH", None)
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        # Numba would otherwise replace the checkout's compiled functions with older ones.
        os.environ["NUMBA_CACHE_DIR"] = str(folder / "numba")
        os.environ["NUMBA_OPT"] = "0"  # With so little data, optimising takes longer than it saves.
        install_oldest(sys.argv[1], folder)
        use(("--help", "community close --help"), folder)
        bill_community(folder)
        serve_page(folder)
        use(("lab study auction --out study",), folder)
    print("The lowest versions showed help, billed a month, served a page and ran a study.")


if __name__ == "__main__":
    main()
