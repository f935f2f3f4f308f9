"""List the licences of all packages that the extras bring; fail for one that is not allowed.

Reads what the Python that runs it has installed, and no network: `python tools/licences.py`.
"""

import sys
import tomllib
from importlib.metadata import Distribution, PackageNotFoundError, distribution
from pathlib import Path

from packaging.requirements import Requirement

PROJECT = Path(__file__).resolve().parent.parent / "pyproject.toml"
PERMISSIVE = frozenset(
    {
        "0BSD",
        "Apache Software License",
        "Apache-2.0",
        "Apache-2.0 WITH LLVM-exception",
        "BSD",
        "BSD 2-Clause License",
        "BSD License",
        "BSD-2-Clause",
        "BSD-3-Clause",
        "CC0-1.0",
        "ISC License (ISCL)",
        "MIT",
        "MIT License",
        "MIT-0",
        "MIT-CMU",
        "PSF-2.0",
        "Public Domain",
        "Python-2.0",
        "Zlib",
        "blessing",  # SQLite's dedication to the public domain
        "bzip2-1.0.6",
    }
)
COPYLEFT = frozenset(
    {
        "GNU Lesser General Public License v2 or later (LGPLv2+)",
        "MPL-2.0",
        "Mozilla Public License 2.0 (MPL 2.0)",
    }
)
"""Their terms cover only the package itself. `docs/how-to/installation.md` names the packages."""


def required() -> list[str]:
    """Read what gridpact itself requires, with all extras."""
    project = tomllib.loads(PROJECT.read_text(encoding="utf-8"))["project"]
    extras = [text for extra in project["optional-dependencies"].values() for text in extra]
    return project["dependencies"] + [text for text in extras if not text.startswith("gridpact[")]


def installed(requirements: list[str]) -> tuple[dict[str, Distribution], set[str]]:
    """Follow requirements to all packages behind them: the installed, and names of the others."""
    found: dict[str, Distribution] = {}
    missing: set[str] = set()
    seen: set[str] = set()
    waiting = [Requirement(text) for text in requirements]
    while waiting:
        wanted = waiting.pop()
        key = f"{wanted.name} {sorted(wanted.extras)}"
        if key in seen:
            continue
        seen.add(key)
        try:
            package = distribution(wanted.name)
        except PackageNotFoundError:
            missing.add(wanted.name)
            continue
        found[package.name.lower()] = package
        for needed in map(Requirement, package.requires or ()):
            extras = wanted.extras or {""}
            if not needed.marker or any(needed.marker.evaluate({"extra": it}) for it in extras):
                waiting.append(needed)
    return found, missing


def licence_of(package: Distribution) -> str:
    """Read the expression that a package states, or else its classifiers, or a heading."""
    metadata = package.metadata
    if expression := metadata.get("License-Expression"):
        return expression
    classifiers = [
        text.rpartition(" :: ")[2]
        for text in metadata.get_all("Classifier", [])
        if text.startswith("License :: ") and not text.endswith(":: OSI Approved")
    ]
    return " AND ".join(classifiers) or metadata.get("License", "").strip().partition("\n")[0]


def allowed(licence: str, names: frozenset[str]) -> bool:
    """Whether a side of an OR has only such names; brackets are in none, so they are refused."""
    return any(names.issuperset(side.split(" AND ")) for side in licence.split(" OR "))


def main() -> None:
    """Print the table, then what is missing or not allowed."""
    found, missing = installed(required())
    problems = [f"{name}: not installed" for name in sorted(missing)]
    for name, package in sorted(found.items()):
        licence = licence_of(package)
        note = "" if allowed(licence, PERMISSIVE) else " (copyleft)"
        if not allowed(licence, PERMISSIVE | COPYLEFT):
            note = " (not allowed)"
            problems.append(f"{name}: {licence or 'states no licence'}; see {Path(__file__).name}")
        print(f"{name:20} {package.version:14} {licence}{note}")
    if problems:
        sys.exit("\n".join(problems))


if __name__ == "__main__":
    main()
