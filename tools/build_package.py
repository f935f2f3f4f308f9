"""Build the Debian package into dist, and bill a month with it: `make package`.

The package brings its own Python and nothing is compiled, so it serves every release of Debian.
"""

import json
import os
import platform
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from email.utils import formatdate
from importlib.metadata import Distribution, distributions
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from hatchling.builders.utils import get_reproducible_timestamp
from hatchling.builders.wheel import WheelBuilder
from licences import COPYLEFT, PERMISSIVE, allowed, licence_of
from try_release import bill_community, serve_page

ROOT = Path(__file__).resolve().parent.parent
PREFIX = "/usr/lib/gridpact"
PINS = ROOT / "deploy/debian/interpreter.txt"
LIBC = "2.36"
"""The C library of Debian 12. Wheels for it also run with the later ones."""
PART_OF_LIBC = re.compile(r"lib(c|dl|m|pthread|rt|util)\.so")
LICENCE_FILE = re.compile(r"(?i)\.dist-info/licenses/|(^|/)(licen[cs]e|copying|notice)[^/]*$")

type CondaRecord = dict[str, Any]
"""The metadata that micromamba records for an installed package."""


def run(*command: str | Path, cwd: Path = ROOT, **variables: str) -> str:
    """Return a command's output, or end with it if the command fails."""
    environment = os.environ | variables
    result = subprocess.run(
        command, cwd=cwd, env=environment, capture_output=True, text=True, check=False
    )
    if result.returncode:
        sys.exit(f"{result.stdout}{result.stderr}{command[0]} failed")
    return result.stdout.strip()


def install_interpreter(target: Path) -> dict[str, CondaRecord]:
    """Install the pinned Python and its libraries for use in PREFIX, and return them by name."""
    # The other dependencies are Tk, readline, ncurses, a linker and the like.
    packages = "--override-channels", "--channel", "conda-forge", "--no-deps", "--file", PINS
    # With hard links, debhelper would change the modes of the files in micromamba's cache.
    files = "--prefix", target, "--relocate-prefix", PREFIX, "--copy", "--no-pyc"
    run("micromamba", "create", "--yes", *packages, *files, MAMBA_REGISTER_ENVS="false")
    records = [json.loads(path.read_bytes()) for path in sorted(target.glob("conda-meta/*.json"))]
    # micromamba always adds pip, which debian/rules leaves out.
    return {record["name"]: record for record in records if record["name"] != "pip"}


def install_wheels(python: Path, wheel: Path, target: Path) -> None:
    """Install gridpact with the extra `web` into a folder, at the pinned versions."""
    # pip would take wheels that need this machine's C library, which may be newer.
    tag = f"{platform.machine()}-manylinux_{LIBC.replace('.', '_')}"
    uv = sys.executable, "-m", "uv", "pip", "install", "--python", python, "--python-platform", tag
    options = "--constraint", "constraints.txt", "--no-compile", "--target", target
    # With hard links, debhelper would change the modes of the files in uv's cache.
    run(*uv, *options, f"{wheel}[web]", UV_LINK_MODE="copy")
    shutil.rmtree(target / "bin")  # These scripts name the Python of this build.
    for pattern in (".lock", "*.dist-info/direct_url.json", "*.dist-info/uv_cache.json"):
        for path in target.glob(pattern):
            path.unlink()


def describe_licence(name: str, version: str, licence: str) -> str:
    """Return the heading of a part in the copyright file, or end if its licence is not allowed."""
    if name != "gridpact" and not allowed(licence, PERMISSIVE | COPYLEFT):
        sys.exit(f"{name}: {licence or 'states no licence'}; see tools/licences.py")
    return f"{'=' * 79}\n{name} {version}\nLicence: {licence}"


def describe_wheel(package: Distribution) -> Iterator[str]:
    """Yield a Python package's section of the copyright file."""
    yield describe_licence(package.name, package.version, licence_of(package))
    for field in ("Author", "Author-email", "Home-page", "Project-URL"):
        yield from (f"{field}: {value}" for value in package.metadata.get_all(field, []))
    for file in sorted(package.files or ()):
        if LICENCE_FILE.search(str(file)) and file.suffix not in {".py", ".html"}:
            yield f"\n--- {file}\n{file.read_binary().decode(errors='replace')}"


def describe_conda_package(record: CondaRecord) -> Iterator[str]:
    """Yield the section of the copyright file for Python or one of its libraries."""
    yield describe_licence(record["name"], record["version"], record["license"])
    yield f"Build: {record['build']} of conda-forge"
    for path in sorted(Path(record["extracted_package_dir"]).glob("info/licenses/**")):
        if path.is_file():
            yield f"\n--- {path.name}\n{path.read_text('utf-8', errors='replace')}"


def write_source(source: Path, interpreter: dict[str, CondaRecord]) -> None:
    """Complete the folder in which dpkg-buildpackage runs, which has Python and the wheels."""
    debian = shutil.copytree(ROOT / "deploy/debian", source / "debian")
    for unit in ROOT.glob("deploy/*@.service"):
        shutil.copy(unit, source)
    packages = sorted(
        distributions(path=[str(source / "site-packages")]),
        key=lambda package: (package.name != "gridpact", package.name.lower()),
    )
    lines = [f"gridpact comes with these Python packages, Python and its libraries in {PREFIX}."]
    lines += [line for package in packages for line in describe_wheel(package)]
    lines += [line for record in interpreter.values() for line in describe_conda_package(record)]
    (debian / "copyright").write_text("\n".join(lines), "utf-8")
    (maintainer,) = re.findall(r"Maintainer: (.*)", (debian / "control").read_text("utf-8"))
    # A tilde sorts before the release. The suffix sorts after "+deb13", so that apt also takes
    # this package as an upgrade of one with the same version that uses Debian's Python.
    version = packages[0].version.replace(".dev", "~dev")
    version += f"+python{interpreter['python']['version']}"
    (debian / "changelog").write_text(
        f"gridpact ({version}) unstable; urgency=medium\n\n  * Build of gridpact.\n\n"
        f" -- {maintainer}  {formatdate(get_reproducible_timestamp())}\n",
        "utf-8",
    )


def build_package(work: Path) -> Path:
    """Write the package to dist, in place of any earlier one, and return its path."""
    source = work / "source"
    (wheel,) = WheelBuilder(str(ROOT)).build(directory=str(work), versions=["standard"])
    interpreter = install_interpreter(source / "interpreter")
    python = (source / "interpreter/bin/python").resolve()
    install_wheels(python, Path(wheel), source / "site-packages")
    write_source(source, interpreter)
    # Nothing is compiled, so build-essential is not needed.
    options = "--build=binary", "--no-sign", "--no-pre-clean", "--ignore-builtin-builddeps"
    run("dpkg-buildpackage", *options, cwd=source, MAKEFLAGS="", PYTHON=python.name, LIBC=LIBC)
    shutil.rmtree(source)
    (package,) = work.glob("*.deb")
    (ROOT / "dist").mkdir(exist_ok=True)
    for former in ROOT.glob("dist/gridpact_*.deb"):
        former.unlink()
    return Path(shutil.move(package, ROOT / "dist"))


def try_package(package: Path, folder: Path) -> None:
    """Unpack the package, and let its own Python bill a month and serve a page."""
    run("dpkg-deb", "--extract", package, folder)
    # The command's first line names the installed Python, so a copy gets the unpacked one.
    command = folder / "environment/bin/gridpact"
    command.parent.mkdir(parents=True)
    command.write_text((folder / "usr/bin/gridpact").read_text().replace("#!", f"#!{folder}", 1))
    command.chmod(0o755)
    run(command, "server", "update", "--help")
    bill_community(folder)
    serve_page(folder)
    # A module whose library is not pinned would take this machine's, which a server may lack.
    prefix = Path(f"{folder}{PREFIX}")
    libraries = run("ldd", prefix / "bin/python", *prefix.glob("lib/python*/lib-dynload/*.so"))
    for name, path in re.findall(r"(\S+) => (.*)", libraries):
        if not (path.startswith(str(prefix)) or PART_OF_LIBC.match(name)):
            sys.exit(f"Python needs {name}. Add its package to {PINS}.")


def main() -> None:
    """Stop with the remedy if a program is missing."""
    if not all(map(shutil.which, ("dh", "dpkg-buildpackage"))):
        sys.exit("The package is built on Debian, after `apt install debhelper`.")
    if not shutil.which("micromamba"):
        sys.exit(
            "micromamba is missing, which fetches the package's Python from conda-forge. "
            "Install it as https://mamba.readthedocs.io describes, and put it on the PATH."
        )
    # With so little data, Numba's optimisation would take longer than it saves.
    os.environ["NUMBA_OPT"] = "0"
    with TemporaryDirectory(prefix="gridpact-package-") as work:
        package = build_package(Path(work).resolve())
        try_package(package, Path(work, "unpacked").resolve())
    print(f"{package} has billed a month and served a page.")


if __name__ == "__main__":
    main()
