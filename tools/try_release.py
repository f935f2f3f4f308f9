"""Install a release into empty environments, and use it there without a checkout.

The wheel that `make release` built, and the last commit by its Git URL, each have to trade the
built-in day, audit it, and set up, bill and serve a community. The source archive, without any
extra, has to verify a bill.
"""

import os
import re
import socket
import subprocess
import sys
import tempfile
import time
from contextlib import closing, suppress
from http import HTTPStatus
from http.client import HTTPConnection
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
START_WAIT_S = 180
MEMBERS = """\
Name,metering point,direction,to
Ada,load_ada,consumption,2024-06-10
Ben,load_ben,consumption,2024-06-10
Ben,pv_ben,generation,2024-06-10
"""
SENDER = {
    "street": "Hauptplatz 1",
    "post_code": "4020",
    "town": "Linz",
    "tax_number": "12 345/6789",
    "iban": "AT611904300234573201",
}
TRADE = (
    "--version",
    "run --out day",
    "ledger audit day/ledger",
    "ledger prove day/ledger --bill h0-a-008 --output bill.proof",
    "manual --site manual",
)
SET_UP = (
    "init village",
    "community try members.csv village/homes.csv --price 0.12",
    "community init sonnfeld --name Sonnfeld --unsealed",
)
BILL = (
    "community members sonnfeld members.csv",
    "community import sonnfeld village/homes.csv",
    "community close sonnfeld 2024-06 --date 2024-07-01",
    "ledger audit sonnfeld/ledger",
)


def run(command: list[str | Path], folder: Path) -> str:
    """Run a command that must succeed, and return what it printed."""
    done = subprocess.run(
        command,
        cwd=folder,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    if done.returncode:
        sys.exit(f"{' '.join(map(str, command))}\nfailed:\n{done.stdout[-3000:]}")
    return done.stdout


def install(package: str, folder: Path) -> None:
    """Install a package into the folder's environment, which starts empty."""
    environment = folder / "environment"
    run([sys.executable, "-m", "venv", "--clear", "--without-pip", environment], folder)
    pip = [sys.executable, "-m", "pip", "--python", environment]
    run([*pip, "install", "--no-compile", package], folder)


def use(commands: tuple[str, ...], folder: Path) -> str:
    """Run gridpact's commands in the folder's environment, and return what they printed."""
    gridpact = folder / "environment" / "bin" / "gridpact"
    return "".join(run([gridpact, *command.split()], folder) for command in commands)


def bill_community(folder: Path) -> None:
    """Set up a community, bill a month, and audit its ledger."""
    (folder / "members.csv").write_text(MEMBERS, encoding="utf-8")
    use(SET_UP, folder)
    settings = folder / "sonnfeld" / "community.toml"
    text = settings.read_text(encoding="utf-8")
    for key, value in SENDER.items():
        text = text.replace(f'{key} = ""', f'{key} = "{value}"')
    settings.write_text(text, encoding="utf-8")
    use(BILL, folder)
    if not any(folder.glob("sonnfeld/documents/*/*.pdf")):
        sys.exit("community close wrote no document")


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
    """Print a line for each package, and stop at the first command that fails."""
    # A checkout on PYTHONPATH would be tried in place of what is installed.
    os.environ.pop("PYTHONPATH", None)
    (wheel,), (source,) = ROOT.glob("dist/*.whl"), ROOT.glob("dist/*.tar.gz")
    commit = run(["git", "rev-parse", "HEAD"], ROOT).strip()
    packages = {"wheel": f"{wheel}[web]", "Git": f"gridpact[web] @ git+{ROOT.as_uri()}@{commit}"}
    for origin, package in packages.items():
        with tempfile.TemporaryDirectory() as name:
            folder = Path(name)
            install(package, folder)
            printed = use(TRADE, folder)
            bill_community(folder)
            serve_page(folder)
            print(f"{origin}: traded, audited, billed and served", flush=True)
            if origin == "wheel":
                install(str(source), folder)
                # `ledger prove` has printed this command.
                use((re.findall(r"verify bill\.proof --root \w+", printed)[-1],), folder)
                print("source archive: verified a bill", flush=True)


if __name__ == "__main__":
    main()
