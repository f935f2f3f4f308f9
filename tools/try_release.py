"""Install a release into empty environments, and use it there without a checkout.

The wheel that `make release` built, and the last commit by its Git URL, each have to trade the
built-in day, audit it, and set up and bill a community. The source archive, without any extra, has
to verify a bill. Without arguments, every Python from 3.11 that the PATH has does so:
`python tools/try_release.py [PYTHON...]`.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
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


def pythons() -> list[str]:
    """Find interpreters on the PATH; a name that some manager left there may start nothing."""
    found = [path for minor in range(11, 30) if (path := shutil.which(f"python3.{minor}"))]
    return [
        path
        for path in found
        if not subprocess.run(
            [path, "-c", "import venv"], capture_output=True, check=False
        ).returncode
    ]


def run(command: list[str | Path], folder: Path) -> str:
    """Run a command that must succeed, and return what it printed."""
    # A checkout on PYTHONPATH would be tried in place of what is installed.
    environment = {key: value for key, value in os.environ.items() if key != "PYTHONPATH"}
    done = subprocess.run(
        command,
        cwd=folder,
        env=environment,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    if done.returncode:
        sys.exit(f"{' '.join(map(str, command))}\nfailed:\n{done.stdout[-3000:]}")
    return done.stdout


def install(python: str, package: str, folder: Path) -> None:
    """Install a package into the folder's environment, which starts empty."""
    environment = folder / "environment"
    run([python, "-m", "venv", "--clear", environment], folder)
    run([environment / "bin" / "python", "-m", "pip", "install", "--no-compile", package], folder)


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


def main(chosen: list[str]) -> None:
    """Print a line for each interpreter and package; stop at the first command that fails."""
    (wheel,), (source,) = ROOT.glob("dist/*.whl"), ROOT.glob("dist/*.tar.gz")
    commit = run(["git", "rev-parse", "HEAD"], ROOT).strip()
    url = ROOT.as_uri().replace("file://", "git+file://localhost")  # pip 23 requires a host.
    packages = {"wheel": f"{wheel}[web]", "Git": f"gridpact[web] @ {url}@{commit}"}
    for python in chosen or pythons():
        version = run([python, "--version"], ROOT).strip()
        for origin, package in packages.items():
            with tempfile.TemporaryDirectory() as name:
                folder = Path(name)
                install(python, package, folder)
                printed = use(TRADE, folder)
                bill_community(folder)
                print(f"{version}, {origin}: traded, audited and billed", flush=True)
                if origin == "wheel":
                    install(python, str(source), folder)
                    # `ledger prove` has printed this command.
                    use((re.findall(r"verify bill\.proof --root \w+", printed)[-1],), folder)
                    print(f"{version}, source archive: verified a bill", flush=True)


if __name__ == "__main__":
    main(sys.argv[1:])
