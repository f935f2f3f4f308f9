"""Who may import whom, and what the lower layers may not touch.

Method: every module under `src/gridpact` is parsed, never run, and held against the tables below;
then small offending sources prove that each check bites. The tables are the law, and
`docs/adr/` says why it is so.
"""

from __future__ import annotations

import ast
import subprocess
import sys
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import pytest
from tests.syntax import nodes_of

SRC = Path(__file__).resolve().parent.parent / "src"
PACKAGE = "gridpact"

FOUNDATION = (
    "version",
    "errors",
    "plugins",
    "files",
    "spreadsheets",
    "units",
    "codec",
    "compiling",
    "quantize",
)
"""Layer 0, in order: each may import those before it."""
LAYER = {
    **dict.fromkeys(FOUNDATION, 0),
    "model": 1,
    "mechanisms.listing": 1,  # mechanisms/__init__.py, which names all markets and loads none
    "carbon": 2,
    "consensus": 2,
    "grid": 2,
    "ledger": 2,
    "routing": 2,
    "settlement": 2,
    "contracts": 3,
    "routing.solving": 3,  # proposes paths; replicas check them with `routing`
    "agents": 4,
    "certificates": 4,  # beside the mechanisms: a register that goes with any of them
    "allowances": 4,
    "anchoring": 4,
    "goods": 4,
    "inputs": 4,
    "invoicing": 4,  # plain data to documents and back; the community fills them
    "mechanisms": 4,
    "application": 5,
    "mechanisms.solving": 5,
    "mechanisms.files": 5,
    "node": 6,
    "day": 7,
    "live": 8,
    "outsourcing": 8,
    "reports": 8,
    "mechanisms.playing": 8,
    "mechanisms.report": 9,
    "community": 9,  # reads meters, splits energy, fills documents; a ledger comes below it
    "meter": 10,  # a program for small computers: nothing of it or below it may need numpy
    "web": 10,
    "api": 10,
    "lab": 10,
    "cli": 11,
    "__main__": 12,
    "market": 12,  # names of version 0.1, which nothing else uses
    "sim": 12,  # the same
    "": 12,  # gridpact/__init__.py, which re-exports for researchers
}
MECHANISM_PARTS = ("files", "playing", "report", "solving")
"""Files of a mechanism that may use floats; the rest is what every replica computes."""
APART = {"gridpact.routing.solving"}
"""Modules that are rooms of their own, for the same reason."""
WITHIN_A_LAYER: dict[tuple[str, str], str] = {
    ("goods", "mechanisms"): "instruments trade on the order book of energy",
    ("allowances", "goods"): "allowances are sold on the order book of goods, which knows none",
    ("certificates", "goods"): "so are certificates",
    ("invoicing", "inputs"): "a bank's table is read as tables of meters are",
    ("lab", "web"): "the bench of pages gives members their accounts",
    ("allowances", "certificates"): "contractual carbon is that of the statements of use",
}

QUIET_BELOW = 6
LOUD_ROOMS = {"files", "inputs"}
"""Reading and writing files is what these rooms are for."""
HOST_MODULES = {
    "asyncio": "events and effects; a host of layer 4 does the waiting",
    "concurrent": "a host of layer 4",
    "multiprocessing": "a host of layer 4",
    "secrets": "chance as a seeded Random from the caller",
    "select": "events and effects; a host of layer 4",
    "selectors": "events and effects; a host of layer 4",
    "socket": "events and effects; a host of layer 4",
    "ssl": "a host of layer 4",
    "subprocess": "a host of layer 4",
    "threading": "a host of layer 4",
    "time": "now_ms from the caller",
    "uuid": "ids derived from sender and nonce",
}
HOST_CALLS = {
    "datetime.date.today": "now_ms from the caller",
    "datetime.datetime.now": "now_ms from the caller",
    "datetime.datetime.today": "now_ms from the caller",
    "datetime.datetime.utcnow": "now_ms from the caller",
    "os.environ": "a value from the caller",
    "os.getenv": "a value from the caller",
    "os.urandom": "chance as a seeded Random from the caller",
}
SEEDED = {
    "numpy.random": {"BitGenerator", "Generator", "PCG64", "SeedSequence", "default_rng"},
    "random": {"Random"},
}
"""What may be used of the random modules, and only with a seed; the rest is global or unseeded."""
NEEDS_SEED = {"numpy.random.PCG64", "numpy.random.default_rng", "random.Random"}

INTEGER_ROOMS = {
    "allowances",
    "anchoring",
    "certificates",
    "goods",
    "application",
    "codec",
    "consensus",
    "contracts",
    "ledger",
    "mechanisms",
    "routing",
    "settlement",
    "units",
}
EXACT_MATH = {"comb", "factorial", "gcd", "isqrt", "lcm", "perm", "prod"}
ONLY_IMPORTER = {
    "clarabel": "mechanisms.solving",
    "highspy": "mechanisms.solving",  # clearing; agents plan their own homes, see BESIDES
    "piqp": "mechanisms.solving",
}

BESIDES = {
    ("highspy", "agents"): "a home's own plan is no clearing and never reaches a contract",
    ("highspy", "routing.solving"): "paths that the exact check of `routing` accepts or refuses",
}

BASE_ONLY = ("cli", "codec", "errors", "ledger", "meter", "model", "settlement", "units")
"""What `--help`, `prove`, `verify`, `meter` need: of `cli` the door, of the rest every module."""
UNIX_MODULES = ("fcntl", "grp", "pwd", "resource", "termios")
UNIX_CALLS = ("fdatasync", "fork", "getuid", "killpg", "pread", "pwrite")
HEAVY = {"clarabel", "highspy", "numba", "numpy", "piqp", "plotly", "polars", "pyarrow", "simbench"}


def module_name(path: Path) -> str:
    parts = path.relative_to(SRC).with_suffix("").parts
    return ".".join(parts[:-1] if parts[-1] == "__init__" else parts)


@cache
def sources() -> dict[str, str]:
    """Module name -> source of everything in the package but its data."""
    return {
        module_name(path): path.read_text(encoding="utf-8")
        for path in sorted((SRC / PACKAGE).rglob("*.py"))
        if path.relative_to(SRC / PACKAGE).parts[0] != "data"
    }


def room_of(module: str) -> str:
    """The room a module lies in; of a mechanism the parts that use floats are rooms apart."""
    parts = module.split(".")[1:]
    if parts == ["mechanisms"]:
        return "mechanisms.listing"
    if module in APART:
        return ".".join(parts)
    if parts[:1] == ["mechanisms"] and len(parts) > 2 and parts[2] in MECHANISM_PARTS:
        return f"mechanisms.{parts[2]}"
    return parts[0] if parts else ""


def imports(module: str, is_package: bool, source: str) -> Iterator[tuple[int, str, str]]:
    """(line, module, name) of every import, at any depth; name is empty for `import module`."""
    for node in nodes_of(source):
        if isinstance(node, ast.Import):
            for alias in node.names:
                yield node.lineno, alias.name, ""
        elif isinstance(node, ast.ImportFrom):
            origin = node.module or ""
            if node.level:
                home = module.split(".")
                home = home[: len(home) - node.level + is_package]
                origin = ".".join([*home, *([origin] if origin else [])])
            for alias in node.names:
                yield node.lineno, origin, alias.name


def check_layers(module: str, source: str, modules: set[str]) -> list[str]:
    """What `module` may not import. `modules` are all that exist, to tell modules from names."""
    found = []
    room = room_of(module)
    if room not in LAYER:
        return [f"{module}: room {room!r} has no layer; give it one in LAYER, with an ADR"]
    is_package = any(name.startswith(f"{module}.") for name in modules)
    for line, origin, name in imports(module, is_package, source):
        where = f"{module}:{line}"
        outside = origin.split(".")[0]
        if outside != PACKAGE:
            if ONLY_IMPORTER.get(outside, room) != room and (outside, room) not in BESIDES:
                found.append(f"{where}: only {ONLY_IMPORTER[outside]} imports {outside}")
            continue
        target = f"{origin}.{name}" if f"{origin}.{name}" in modules else origin
        other = room_of(target)
        if target == PACKAGE and name == "__version__":
            continue
        if other == room:
            continue
        if not lower(other, room):
            found.append(
                f"{where}: {room or PACKAGE} (layer {LAYER[room]}) imports {target} "
                f"(layer {LAYER.get(other)}); only lower layers: pass a result type of model/"
            )
        if any(part.startswith("_") for part in target.split(".")[1:]):
            found.append(f"{where}: {target} is private to {other}")
    return list(dict.fromkeys(found))


def lower(other: str, room: str) -> bool:
    if other not in LAYER:
        return False
    if other in FOUNDATION and room in FOUNDATION:
        return FOUNDATION.index(other) < FOUNDATION.index(room)
    return LAYER[other] < LAYER[room] or (room, other) in WITHIN_A_LAYER


def full_names(source: str) -> dict[str, str]:
    """Local name -> dotted name it was imported from."""
    known = {}
    for node in nodes_of(source):
        if isinstance(node, ast.Import):
            for alias in node.names:
                local = alias.asname or alias.name.split(".")[0]
                known[local] = alias.name if alias.asname else local
        elif isinstance(node, ast.ImportFrom) and not node.level:
            for alias in node.names:
                known[alias.asname or alias.name] = f"{node.module}.{alias.name}"
    return known


def dotted(node: ast.AST, known: dict[str, str]) -> str:
    """The full dotted name that an expression spells, or nothing."""
    if isinstance(node, ast.Name):
        return known.get(node.id, "")
    if isinstance(node, ast.Attribute):
        origin = dotted(node.value, known)
        return f"{origin}.{node.attr}" if origin else ""
    return ""


def check_quiet(module: str, source: str) -> list[str]:
    """Clock, chance, threads, sockets, environment, print: below the hosts."""
    room = room_of(module)
    if LAYER.get(room, 0) >= QUIET_BELOW or room in LOUD_ROOMS:
        return []
    found = []
    known = full_names(source)
    for line, origin, name in imports(module, False, source):
        first = origin.split(".")[0]
        if first in HOST_MODULES:
            found.append(f"{module}:{line}: import of {first}; take {HOST_MODULES[first]}")
        if instead := HOST_CALLS.get(f"{origin}.{name}"):
            found.append(f"{module}:{line}: {origin}.{name}; take {instead}")
        if origin in SEEDED and name and name not in SEEDED[origin]:
            found.append(f"{module}:{line}: {origin}.{name}; take a seeded Random from the caller")
    for node in nodes_of(source):
        if isinstance(node, ast.Name) and node.id == "print":
            found.append(f"{module}:{node.lineno}: print; return a value, commands print")
        if isinstance(node, ast.Attribute):
            name = dotted(node, known)
            if name in HOST_CALLS:
                found.append(f"{module}:{node.lineno}: {name}; take {HOST_CALLS[name]}")
            origin, _, last = name.rpartition(".")
            if origin in SEEDED and last not in SEEDED[origin]:
                found.append(f"{module}:{node.lineno}: {name}; take a seeded Random")
        if isinstance(node, ast.Call) and not node.args and not node.keywords:
            name = dotted(node.func, known)
            if name in NEEDS_SEED:
                found.append(f"{module}:{node.lineno}: {name}() without a seed")
    return found


def check_integers(module: str, source: str) -> list[str]:
    """No float, no true division, no rounding where the ledger's numbers are made."""
    if room_of(module) not in INTEGER_ROOMS:
        return []
    found = []
    known = full_names(source)
    for node in nodes_of(source):
        line = getattr(node, "lineno", 0)
        if isinstance(node, ast.Name) and node.id in {"complex", "float", "round"}:
            found.append(f"{module}:{line}: {node.id}; integers and the divisions of units")
        elif isinstance(node, ast.Attribute) and node.attr.startswith("float"):
            found.append(f"{module}:{line}: .{node.attr}; integers")
        elif isinstance(node, ast.Constant) and isinstance(node.value, float | complex):
            found.append(f"{module}:{line}: the number {node.value}; integers")
        elif isinstance(node, ast.BinOp | ast.AugAssign) and isinstance(node.op, ast.Div):
            found.append(f"{module}:{line}: /; divide_exact, floor_divide, or Path.joinpath")
    for line, origin, name in imports(module, False, source):
        if origin in {"decimal", "statistics"}:
            found.append(f"{module}:{line}: {origin}; integers")
        if origin == "math" and name and name not in EXACT_MATH:
            found.append(f"{module}:{line}: math.{name} is a float; exact: {sorted(EXACT_MATH)}")
    for node in nodes_of(source):
        if isinstance(node, ast.Attribute):
            origin, _, last = dotted(node, known).rpartition(".")
            if origin == "math" and last not in EXACT_MATH:
                found.append(f"{module}:{node.lineno}: math.{last} is a float")
    return found


# The tree


def test_modules_keep_to_their_layers() -> None:
    found = []
    for module, source in sources().items():
        found += check_layers(module, source, set(sources()))
        found += check_quiet(module, source) + check_integers(module, source)
    assert not found, "\n" + "\n".join(found)


@pytest.mark.parametrize("room", [room for room in BASE_ONLY if f"{PACKAGE}.{room}" in sources()])
def test_room_needs_base_dependencies_only(room: str) -> None:
    """A fresh interpreter imports the room and every module in it, and none of the extras."""
    home = f"{PACKAGE}.{room}"
    names = [home] if room == "cli" else [name for name in sources() if room_of(name) == room]
    code = (
        f"import importlib, sys\nfor name in {names!r}: importlib.import_module(name)\n"
        f"print(*sorted({HEAVY!r} & set(sys.modules)))"
    )
    result = subprocess.run(
        [sys.executable, "-c", code], capture_output=True, text=True, timeout=60, check=False
    )
    assert result.returncode == 0, result.stderr
    assert result.stdout.split() == []


def test_trading_and_auditing_need_nothing_that_only_unix_has():
    """What Windows lacks is missing in this interpreter, which then trades a day and audits it."""
    code = (
        "import asyncio, os, sys, gridpact, gridpact.files, numba, polars, power_grid_model\n"
        "gridpact.files.take_lock = lambda descriptor: True\n"
        f"for name in {UNIX_MODULES!r}: sys.modules[name] = None\n"
        f"for name in {UNIX_CALLS!r}: delattr(os, name)\n"
        "from pathlib import Path\n"
        "village = Path(gridpact.__file__).parent / 'data/templates/village/scenario.toml'\n"
        "print(gridpact.run(village).audit().violations)\n"
    )
    result = subprocess.run(
        [sys.executable, "-c", code], capture_output=True, text=True, timeout=300, check=False
    )
    assert (result.returncode, result.stdout) == (0, "[]\n"), result.stderr


# Broken twins: each offence is seen, each lawful neighbour is left alone

MODULES = {
    "gridpact",
    "gridpact.carbon",
    "gridpact.cli",
    "gridpact.codec",
    "gridpact.contracts",
    "gridpact.application.application",
    "gridpact.day",
    "gridpact.ledger",
    "gridpact.ledger._hidden",
    "gridpact.ledger.trees",
    "gridpact.mechanisms",
    "gridpact.mechanisms.auction.matching",
    "gridpact.mechanisms.auction.solving",
    "gridpact.model",
    "gridpact.model.scenario",
    "gridpact.units",
}


@pytest.mark.parametrize(
    ("module", "source", "words"),
    [
        ("gridpact.ledger.trees", "from gridpact.contracts import Call", "only lower layers"),
        ("gridpact.ledger.trees", "import gridpact.day", "only lower layers"),
        ("gridpact.model.scenario", "from ..codec import encode\nfrom .. import cli", "layer 11"),
        ("gridpact.carbon", "def f():\n    from gridpact.ledger import Tree", "only lower layers"),
        ("gridpact.units", "from gridpact.codec import encode", "only lower layers"),
        ("gridpact.codec", "from gridpact import run", "layer 12"),
        (
            "gridpact.carbon",
            "from typing import TYPE_CHECKING\nif TYPE_CHECKING:\n    import gridpact.day",
            "only lower layers",
        ),
        ("gridpact.contracts", "from gridpact.ledger._hidden import leaf", "is private"),
        ("gridpact.contracts", "from gridpact.ledger import _hidden", "is private"),
        (
            "gridpact.mechanisms.auction.matching",
            "from gridpact.mechanisms.auction.solving import solve",
            "only lower layers",
        ),
        ("gridpact.mechanisms.auction.matching", "import piqp", "only mechanisms.solving"),
        ("gridpact.gadgets", "", "has no layer"),
    ],
)
def test_broken_twin_of_layers(module: str, source: str, words: str) -> None:
    found = check_layers(module, source, MODULES | {module})
    assert len(found) == 1
    assert words in found[0]


@pytest.mark.parametrize(
    ("module", "source"),
    [
        ("gridpact.ledger", "from gridpact.ledger._hidden import leaf"),
        ("gridpact.ledger.trees", "from gridpact.model import Slot\nfrom . import Tree"),
        ("gridpact.day", "from gridpact.application.application import Application"),
        (
            "gridpact.mechanisms.auction.solving",
            "import piqp\nfrom gridpact.mechanisms.auction.matching import clear",
        ),
        ("gridpact.ledger", "from gridpact import __version__"),
        ("gridpact.cli", "from gridpact.day import run"),
    ],
)
def test_lawful_imports_pass(module: str, source: str) -> None:
    assert check_layers(module, source, MODULES) == []


@pytest.mark.parametrize(
    "source",
    [
        "import asyncio",
        "from concurrent.futures import ThreadPoolExecutor",
        "def f():\n    import time",
        "from time import monotonic",
        "import datetime\ndatetime.datetime.now()",
        "from datetime import datetime as clock\nclock.utcnow()",
        "from datetime import date\ndate.today()",
        "import random\nrandom.shuffle([])",
        "from random import randint",
        "from random import SystemRandom",
        "import random\nrandom.Random()",
        "import numpy as np\nnp.random.rand()",
        "from numpy.random import default_rng\ndefault_rng()",
        "import secrets",
        "import os\nos.environ['HOME']",
        "from os import environ",
        "import os\nos.urandom(8)",
        "print('x')",
        "log = print",
    ],
)
def test_broken_twin_of_quiet(source: str) -> None:
    assert len(check_quiet("gridpact.agents.quoting", source)) == 1
    assert check_quiet("gridpact.inputs.csv", source) == []
    assert check_quiet("gridpact.node.host", source) == []


@pytest.mark.parametrize(
    "source",
    [
        "import random\nrng = random.Random(7)\nrng.shuffle([])",
        "import numpy as np\nnp.random.default_rng(7)",
        "from datetime import datetime\ndatetime.fromtimestamp(0)",
        "import os.path\nos.fsync(3)",
    ],
)
def test_seeded_chance_and_given_time_pass(source: str) -> None:
    assert check_quiet("gridpact.agents.quoting", source) == []


@pytest.mark.parametrize(
    "source",
    [
        "x: float = 1",
        "x = 0.5",
        "x = 1e6",
        "x = 3 / 2",
        "x = 3\nx /= 2",
        "x = round(y)",
        "import numpy as np\nnp.float64",
        "import math\nmath.sqrt(2)",
        "from math import floor",
        "from decimal import Decimal",
    ],
)
def test_broken_twin_of_integers(source: str) -> None:
    assert len(check_integers("gridpact.settlement.bills", source)) == 1
    assert check_integers("gridpact.grid.flow", source) == []


def test_exact_arithmetic_passes() -> None:
    source = "from math import isqrt\nimport math\nx = isqrt(9) // 2 + math.gcd(4, 6)"
    assert check_integers("gridpact.market.integer.auction", source) == []
