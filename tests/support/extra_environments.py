"""Virtual environments with the libraries of one extra, which are links to the installed ones."""

import sysconfig
import tomllib
import venv
from importlib.metadata import distribution
from pathlib import Path

from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

PROJECT = tomllib.loads((Path(__file__).parents[2] / "pyproject.toml").read_text("utf-8"))[
    "project"
]
EXTRAS = PROJECT["optional-dependencies"]


def list_distributions(extra):
    """Return the names of all distributions that pip installs for an extra; "" is no extra."""
    visited, pending = set(), [("gridpact", ""), ("gridpact", extra)]
    while pending:
        name, selected = pending.pop()
        if (name, selected) in visited:
            continue
        visited.add((name, selected))
        if name == "gridpact":  # Its installed metadata may be older than pyproject.toml.
            lines = EXTRAS[selected] if selected else PROJECT["dependencies"]
        else:
            lines = distribution(name).requires or []
        for requirement in map(Requirement, lines):
            if not requirement.marker or requirement.marker.evaluate({"extra": selected}):
                needed = canonicalize_name(requirement.name)
                pending += [(needed, option) for option in ("", *requirement.extras)]
    return {name for name, _ in visited}


def create_environment(folder, extra):
    """Create an environment in which only an extra is installed, and return its interpreter."""
    venv.create(folder, symlinks=True)
    packages = Path(sysconfig.get_path("purelib", "venv", {"base": str(folder)}))
    # With time-machine, the programs in it follow the tests' clock.
    for name in list_distributions(extra) | {"time-machine"}:
        installed = distribution(name)
        for entry in {file.parts[0] for file in installed.files} - {"..", "__pycache__"}:
            if not (packages / entry).exists():
                (packages / entry).symlink_to(installed.locate_file(entry))
    return folder / "bin" / "python"
