"""Build the Debian package for this machine's release, and try its command: `make package`.

The arguments are the command that installs Python packages at their pinned versions.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from email.utils import formatdate
from importlib.metadata import Distribution, distributions
from pathlib import Path
from tempfile import TemporaryDirectory

from hatchling.builders.utils import get_reproducible_timestamp
from hatchling.builders.wheel import WheelBuilder
from licences import COPYLEFT, PERMISSIVE, allowed, licence_of

ROOT = Path(__file__).resolve().parent.parent
LICENCE_FILE = re.compile(r"(?i)\.dist-info/licenses/|(^|/)(licen[cs]e|copying|notice)[^/]*$")


def run(*command: str | Path, cwd: Path = ROOT, **variables: str) -> str:
    """Return a command's output, or end with it if the command fails."""
    environment = os.environ | variables
    result = subprocess.run(
        command, cwd=cwd, env=environment, capture_output=True, text=True, check=False
    )
    if result.returncode:
        sys.exit(f"{result.stdout}{result.stderr}{command[0]} failed")
    return result.stdout.strip()


def check_machine() -> None:
    """End unless this machine can build a package that fits its own Python."""
    if not all(map(shutil.which, ("dh", "dpkg-buildpackage", "py3versions"))):
        sys.exit("The package is built on Debian, after `apt install debhelper python3`.")
    own, system = f"python3.{sys.version_info.minor}", run("py3versions", "--default")
    if own != system:
        sys.exit(f".venv has {own}, not {system}; use a new clone and PYTHON=/usr/bin/python3.")


def install_wheels(installer: list[str], target: Path) -> str:
    """Install gridpact with the extra `web` into a folder, and return its Debian version."""
    builder = WheelBuilder(str(ROOT))
    (wheel,) = builder.build(directory=str(target.parent), versions=["standard"])
    # With hard links, debhelper would change the modes of the files in uv's cache.
    run(*installer, "--no-compile", "--target", target, f"{wheel}[web]", UV_LINK_MODE="copy")
    shutil.rmtree(target / "bin")  # These scripts name the Python of this build.
    for pattern in (".lock", "*.dist-info/direct_url.json", "*.dist-info/uv_cache.json"):
        for path in target.glob(pattern):
            path.unlink()
    return builder.metadata.version.replace(".dev", "~dev")  # A tilde sorts before the release.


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


def write_source(source: Path, installer: list[str]) -> None:
    """Fill the folder in which dpkg-buildpackage runs."""
    debian = shutil.copytree(ROOT / "deploy/debian", source / "debian")
    for unit in ROOT.glob("deploy/*@.service"):
        shutil.copy(unit, source)
    version = install_wheels(installer, source / "site-packages")
    packages = sorted(
        distributions(path=[str(source / "site-packages")]),
        key=lambda package: (package.name != "gridpact", package.name.lower()),
    )
    lines = ["gridpact comes with these Python packages, unmodified, in /usr/lib/gridpact."]
    lines += [line for package in packages for line in describe_licence(package)]
    (debian / "copyright").write_text("\n".join(lines), "utf-8")
    (maintainer,) = re.findall(r"Maintainer: (.*)", (debian / "control").read_text("utf-8"))
    (debian / "changelog").write_text(
        f"gridpact ({version}) unstable; urgency=medium\n\n  * Build of gridpact.\n\n"
        f" -- {maintainer}  {formatdate(get_reproducible_timestamp())}\n",
        "utf-8",
    )
    shutil.copy(ROOT / "CHANGELOG.md", source)


def try_command(package: Path, folder: Path) -> None:
    """Unpack the package, and let its own environment found a community and load the web app."""
    run("dpkg-deb", "--extract", package, folder)
    dependency = f"usr/bin/python3.{sys.version_info.minor}"
    (folder / dependency).symlink_to(f"/{dependency}")  # The environment's link is relative.
    script = folder / "usr/bin/gridpact"
    interpreter, *options = script.read_text("utf-8").splitlines()[0].removeprefix("#!/").split()
    python = folder / interpreter, *options
    print(run(*python, script, "--version"))
    run(*python, script, "server", "update", "--help")
    founding = "community", "init", "sonnfeld", "--name", "Sonnfeld"
    run(*python, script, *founding, cwd=folder, GRIDPACT_PASSPHRASE=os.urandom(16).hex())
    run(*python, "-c", "import gridpact.apps.sites.folder, gridpact.apps.web.server")


def main() -> None:
    """Write the package to dist, in place of any earlier one."""
    check_machine()
    with TemporaryDirectory(prefix="gridpact-package-") as temporary:
        work = Path(temporary)
        write_source(work / "source", sys.argv[1:])
        # Nothing is compiled, so build-essential is not needed.
        options = "--build=binary", "--no-sign", "--no-pre-clean", "--ignore-builtin-builddeps"
        run("dpkg-buildpackage", *options, cwd=work / "source", MAKEFLAGS="")
        (package,) = work.glob("*.deb")
        (ROOT / "dist").mkdir(exist_ok=True)
        for former in ROOT.glob("dist/gridpact_*.deb"):
            former.unlink()
        print(shutil.move(package, ROOT / "dist"))
        try_command(ROOT / "dist" / package.name, work / "unpacked")


if __name__ == "__main__":
    main()
