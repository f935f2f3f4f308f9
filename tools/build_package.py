"""Build Debian packages into dist: `make package` and `make packages`.

Nothing is compiled, so a machine with one release of Debian can build the packages for all.
"""

import argparse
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
from typing import NamedTuple

from hatchling.builders.utils import get_reproducible_timestamp
from hatchling.builders.wheel import WheelBuilder
from licences import COPYLEFT, PERMISSIVE, allowed, licence_of

ROOT = Path(__file__).resolve().parent.parent
LICENCE_FILE = re.compile(r"(?i)\.dist-info/licenses/|(^|/)(licen[cs]e|copying|notice)[^/]*$")


class Release(NamedTuple):
    """A release of Debian, with the versions of its Python and its C library."""

    number: str
    python: str
    libc: str


RELEASES = (Release("12", "3.11", "2.36"), Release("13", "3.13", "2.41"))


def run(*command: str | Path, cwd: Path = ROOT, **variables: str) -> str:
    """Return a command's output, or end with it if the command fails."""
    environment = os.environ | variables
    result = subprocess.run(
        command, cwd=cwd, env=environment, capture_output=True, text=True, check=False
    )
    if result.returncode:
        sys.exit(f"{result.stdout}{result.stderr}{command[0]} failed")
    return result.stdout.strip()


def find_own_release() -> Release:
    """Return this machine's release."""
    system = run("py3versions", "--default").removeprefix("python")
    number = platform.freedesktop_os_release().get("VERSION_ID", "sid")
    return Release(number, system, platform.libc_ver()[1])


def choose_installer(release: Release) -> list[str]:
    """Return the command that installs the wheels for a release, on any machine."""
    # pip would choose the dependencies for the running Python, even with --python-version.
    uv = [sys.executable, "-m", "uv", "pip", "install", "--python", sys.executable]
    # Wheels for the oldest C library also run with the later ones.
    tag = f"{platform.machine()}-manylinux_{RELEASES[0].libc.replace('.', '_')}"
    return [*uv, "--python-version", release.python, "--python-platform", tag]


def install_wheels(installer: list[str], wheel: Path, target: Path) -> None:
    """Install gridpact with the extra `web` into a folder, at the pinned versions."""
    options = "--constraint", "constraints.txt", "--no-compile", "--target", target
    # With hard links, debhelper would change the modes of the files in uv's cache.
    run(*installer, *options, f"{wheel}[web]", UV_LINK_MODE="copy")
    shutil.rmtree(target / "bin")  # These scripts name the Python of this build.
    for pattern in (".lock", "*.dist-info/direct_url.json", "*.dist-info/uv_cache.json"):
        for path in target.glob(pattern):
            path.unlink()


def describe_licence(package: Distribution) -> Iterator[str]:
    """Yield a package's section of the copyright file, or end if its licence is not allowed."""
    licence, metadata = licence_of(package), package.metadata
    if package.name != "gridpact" and not allowed(licence, PERMISSIVE | COPYLEFT):
        sys.exit(f"{package.name}: {licence or 'states no licence'}; see tools/licences.py")
    yield f"{'=' * 79}\n{package.name} {package.version}\nLicence: {licence}"
    for field in ("Author", "Author-email", "Home-page", "Project-URL"):
        yield from (f"{field}: {value}" for value in metadata.get_all(field, []))
    for file in sorted(package.files or ()):
        if LICENCE_FILE.search(str(file)) and file.suffix not in {".py", ".html"}:
            yield f"\n--- {file}\n{file.read_binary().decode(errors='replace')}"


def write_source(source: Path, release: Release) -> None:
    """Complete the folder in which dpkg-buildpackage runs, which has the installed wheels."""
    debian = shutil.copytree(ROOT / "deploy/debian", source / "debian")
    for unit in ROOT.glob("deploy/*@.service"):
        shutil.copy(unit, source)
    packages = sorted(
        distributions(path=[str(source / "site-packages")]),
        key=lambda package: (package.name != "gridpact", package.name.lower()),
    )
    lines = ["gridpact comes with these Python packages, unmodified, in /usr/lib/gridpact."]
    lines += [line for package in packages for line in describe_licence(package)]
    (debian / "copyright").write_text("\n".join(lines), "utf-8")
    (maintainer,) = re.findall(r"Maintainer: (.*)", (debian / "control").read_text("utf-8"))
    # A tilde sorts before the release. The suffix makes the next Debian's package an upgrade.
    version = f"{packages[0].version.replace('.dev', '~dev')}+deb{release.number}"
    (debian / "changelog").write_text(
        f"gridpact ({version}) unstable; urgency=medium\n\n  * Build of gridpact.\n\n"
        f" -- {maintainer}  {formatdate(get_reproducible_timestamp())}\n",
        "utf-8",
    )
    shutil.copy(ROOT / "CHANGELOG.md", source)


def try_command(package: Path, release: Release, folder: Path) -> None:
    """Unpack the package, and let its own environment found a community and load the web app."""
    run("dpkg-deb", "--extract", package, folder)
    dependency = f"usr/bin/python{release.python}"
    (folder / dependency).symlink_to(f"/{dependency}")  # The environment's link is relative.
    script = folder / "usr/bin/gridpact"
    interpreter, *options = script.read_text("utf-8").splitlines()[0].removeprefix("#!/").split()
    python = folder / interpreter, *options
    print(run(*python, script, "--version"))
    run(*python, script, "server", "update", "--help")
    founding = "community", "init", "sonnfeld", "--name", "Sonnfeld"
    run(*python, script, *founding, cwd=folder, GRIDPACT_PASSPHRASE=os.urandom(16).hex())
    run(*python, "-c", "import gridpact.apps.sites.folder, gridpact.apps.web.server")


def build_package(release: Release, wheel: Path) -> Path:
    """Write a release's package to dist, in place of any earlier one, and return its path."""
    source = wheel.with_name("source")
    install_wheels(choose_installer(release), wheel, source / "site-packages")
    write_source(source, release)
    # Nothing is compiled, so build-essential is not needed.
    options = "--build=binary", "--no-sign", "--no-pre-clean", "--ignore-builtin-builddeps"
    target = {"RELEASE": release.number, "PYTHON": f"python{release.python}", "LIBC": release.libc}
    run("dpkg-buildpackage", *options, cwd=source, MAKEFLAGS="", **target)
    shutil.rmtree(source)
    (package,) = wheel.parent.glob("*.deb")
    (ROOT / "dist").mkdir(exist_ok=True)
    for former in ROOT.glob(f"dist/gridpact_*+deb{release.number}_*.deb"):
        former.unlink()
    return Path(shutil.move(package, ROOT / "dist"))


def main() -> None:
    """Build the named releases' packages, or build this machine's and try its command."""
    known = {release.number: release for release in RELEASES}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("releases", nargs="*", help=f"any of {', '.join(known)}")
    arguments = parser.parse_args()
    if unknown := set(arguments.releases) - known.keys():
        parser.error(f"Debian {min(unknown)} is unknown; choose from {', '.join(known)}")
    if not all(map(shutil.which, ("dh", "dpkg-buildpackage", "py3versions"))):
        sys.exit("The package is built on Debian, after `apt install debhelper python3`.")
    with TemporaryDirectory(prefix="gridpact-package-") as work:
        (wheel,) = map(Path, WheelBuilder(str(ROOT)).build(directory=work, versions=["standard"]))
        for release in map(known.get, arguments.releases):
            print(build_package(release, wheel))
        if not arguments.releases:
            own = find_own_release()
            package = build_package(own, wheel)
            print(package)
            try_command(package, own, Path(work, "unpacked"))


if __name__ == "__main__":
    main()
