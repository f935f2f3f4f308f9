"""Import layers, and the determinism of the lower packages.

Every module under `src/gridpact` is parsed and checked against the tables below. Small offending
sources then show that each check can fail. `docs/architecture.md` explains the layers.
"""

import ast
import subprocess
import sys
import tomllib
from fnmatch import fnmatchcase
from functools import cache
from graphlib import CycleError, TopologicalSorter
from pathlib import Path

import pytest
from tests.support.syntax import nodes_of

from gridpact.apps.cli import tree

SRC = Path(__file__).resolve().parent.parent / "src"

LAYERS = (
    "core",
    "consensus",
    "energy",
    "ledger",
    "node",
    "operations",
    "simulation",
    "markets",
    "community",
    "lab",
    "papers",
    "apps",
)
"""Package layers, lowest first. Each package imports only those before it."""

# In these patterns the last match decides, and "!" excludes.
DETERMINISTIC = (
    "core",
    "!core.files",
    "!core.scratch",
    "!core.startup",  # tunes the process, and computes nothing
    "!core.tls",
    "consensus",
    "energy",
    "!energy.tables.sheet_process",  # limits the workbook library, which only parses
    "ledger",
    "markets",
    "!markets.*.simulated",  # times its solvers for the report
    "operations.agents",
    "simulation.agents",
    "community.invoicing",
    "community.banking",
)
"""Code that reads no clock, no unseeded randomness, no socket and no environment variable."""
INTEGER_ONLY = (
    "core.codec",
    "core.units",
    "consensus",
    "energy.routing",
    "!energy.routing.solver",
    "!energy.routing.bus_trades",
    "ledger",
    "markets",
    "!markets.*.agents",
    "!markets.*.io",
    "!markets.*.report",
    "!markets.*.simulated",
    "!markets.*.solver",
)
"""Code that every replica executes, and that therefore uses no floating-point arithmetic."""
REAL = (
    "markets",
    "!markets.*.io",
    "!markets.*.report",
    "!markets.*.simulated",
    "community",
    "apps.client",
    "apps.meter",
)
"""Code above `simulation` that can affect real bids and bills, and so imports nothing SIMULATED."""
SIMULATED = ("simulation", "markets.*.simulated")
WITHOUT_EXTRAS = (
    "core.codec",
    "core.errors",
    "core.model",
    "core.units",
    "ledger.kernel",
    "ledger.settlement",
    "apps.client",
    "apps.meter",
)
"""Code that `verify` and the meter program need, which runs with the base dependencies alone."""

HOST_MODULES = {
    "asyncio",
    "concurrent",
    "multiprocessing",
    "secrets",
    "select",
    "selectors",
    "socket",
    "ssl",
    "subprocess",
    "threading",
    "time",
    "uuid",
}
HOST_CALLS = {
    "datetime.date.today",
    "datetime.datetime.now",
    "datetime.datetime.today",
    "datetime.datetime.utcnow",
    "os.environ",
    "os.getenv",
    "os.urandom",
}
SEEDED = {
    "numpy.random": {"BitGenerator", "Generator", "PCG64", "SeedSequence", "default_rng"},
    "random": {"Random"},
}
"""The permitted names of the random modules; all others use global or unseeded state."""
NEEDS_SEED = {"numpy.random.PCG64", "numpy.random.default_rng", "random.Random"}
EXACT_MATH = {"comb", "factorial", "gcd", "isqrt", "lcm", "perm", "prod"}
UNIX_MODULES = ("fcntl", "grp", "pwd", "resource", "termios")
UNIX_CALLS = ("fdatasync", "fork", "getuid", "killpg", "pread", "pwrite")
HEAVY = {"clarabel", "highspy", "numba", "numpy", "piqp", "plotly", "polars", "pyarrow", "simbench"}


@cache
def read_sources():
    """Return the source of every module, by module name."""
    sources = {}
    for path in sorted((SRC / "gridpact").rglob("*.py")):
        parts = path.relative_to(SRC).with_suffix("").parts
        name = ".".join(parts[:-1] if parts[-1] == "__init__" else parts)
        sources[name] = path.read_text(encoding="utf-8")
    return sources


def matches(module, patterns):
    selected = False
    for pattern in patterns:
        if fnmatchcase(f"{module}.", f"gridpact.{pattern.lstrip('!')}.*"):
            selected = not pattern.startswith("!")
    return selected


@cache
def select_nodes(source, *kinds):
    """Return the nodes of some types, so that each check need not filter the whole tree again."""
    return [node for node in nodes_of(source) if type(node) in kinds]


def list_imports(source):
    """Yield (line, module, name) for every import at any depth; `import module` has no name."""
    for node in select_nodes(source, ast.Import, ast.ImportFrom):
        if isinstance(node, ast.Import):
            yield from ((node.lineno, alias.name, "") for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            yield from ((node.lineno, node.module, alias.name) for alias in node.names)


def list_internal_imports(source, modules):
    """Yield (line, module) for every import from gridpact."""
    for line, origin, name in list_imports(source):
        if origin.partition(".")[0] == "gridpact":
            yield line, f"{origin}.{name}" if f"{origin}.{name}" in modules else origin


def find_layer(module):
    """Return the index in LAYERS. The root package and `__main__` lie above all layers."""
    package = [*module.split("."), "__main__"][1]
    return len(LAYERS) if package == "__main__" else LAYERS.index(package)


def check_layers(module, source, modules):
    problems = []
    for line, target in list_internal_imports(source, modules):
        if target not in modules:
            problems.append(f"{module}:{line}: {target} does not exist")
        elif find_layer(target) > find_layer(module):
            problems.append(f"{module}:{line}: {target} lies in a higher layer")
        elif matches(module, REAL) and matches(target, SIMULATED):
            problems.append(f"{module}:{line}: real bids and bills must not depend on {target}")
        elif matches(module, INTEGER_ONLY) and matches(target, ("markets.*.solver",)):
            problems.append(f"{module}:{line}: replicas verify results and never run {target}")
    return problems


def find_mutual_folders(sources):
    """Return the pairs of folders directly inside one package that import each other."""
    folders = {tuple(module.split(".")[:3]) for module in sources if module.count(".") > 2}
    edges = {
        (tuple(module.split(".")[:3]), tuple(target.split(".")[:3]))
        for module, source in sources.items()
        for _, target in list_internal_imports(source, sources)
    }
    return sorted(
        (".".join(first), ".".join(second))
        for first, second in edges
        if first < second and (second, first) in edges and {first, second} <= folders
    )


def find_cycle(sources):
    """Return modules that import each other in a circle, or an empty list."""
    graph = {
        module: {target for _, target in list_internal_imports(source, sources)} - {module}
        for module, source in sources.items()
    }
    try:
        TopologicalSorter(graph).prepare()
    except CycleError as error:
        return error.args[1]
    return []


def list_references(module, source):
    """Return the modules that a source imports, or names in a string as lazy loaders do."""
    names = set()
    for _, origin, name in list_imports(source):
        names |= {origin, f"{origin}.{name}"}
    for node in nodes_of(source):
        if isinstance(node, ast.Constant) and isinstance(node.value, str):
            names.add(node.value.partition(":")[0])
    # Importing a module also imports its packages, but a module does not keep its own alive.
    packages = {name.rsplit(".", cut)[0] for name in names for cut in range(name.count(".") + 1)}
    return {name for name in packages if not f"{module}.".startswith(f"{name}.")}


def find_dead_modules(sources, entry_points):
    used = {"gridpact", *entry_points}
    for module, source in sources.items():
        used |= list_references(module, source)
    return [module for module in sorted(set(sources) - used) if not module.endswith(".__main__")]


def map_imported_names(source):
    """Return the dotted origin of each imported name."""
    origins = {}
    for node in select_nodes(source, ast.Import, ast.ImportFrom):
        if isinstance(node, ast.Import):
            for alias in node.names:
                local = alias.asname or alias.name.split(".")[0]
                origins[local] = alias.name if alias.asname else local
        elif isinstance(node, ast.ImportFrom):
            for alias in node.names:
                origins[alias.asname or alias.name] = f"{node.module}.{alias.name}"
    return origins


def spell(node, origins):
    """Return the dotted name of an expression that starts with an imported name, or ""."""
    if isinstance(node, ast.Name):
        return origins.get(node.id, "")
    if isinstance(node, ast.Attribute) and (origin := spell(node.value, origins)):
        return f"{origin}.{node.attr}"
    return ""


def list_used_names(source):
    """Yield (line, module, name) for every import and every attribute of an imported name."""
    yield from list_imports(source)
    origins = map_imported_names(source)
    for node in nodes_of(source):
        if isinstance(node, ast.Attribute) and (origin := spell(node.value, origins)):
            yield node.lineno, origin, node.attr


def check_determinism(module, source):
    if not matches(module, DETERMINISTIC):
        return []
    problems = [
        (line, f"{origin}.{name}".rstrip("."))
        for line, origin, name in list_used_names(source)
        if origin.split(".")[0] in HOST_MODULES
        or f"{origin}.{name}" in HOST_CALLS
        or (name and origin in SEEDED and name not in SEEDED[origin])
    ]
    origins = map_imported_names(source)
    for node in nodes_of(source):
        if isinstance(node, ast.Name) and node.id == "print":
            problems.append((node.lineno, "print"))
        without_arguments = isinstance(node, ast.Call) and not node.args and not node.keywords
        if without_arguments and (name := spell(node.func, origins)) in NEEDS_SEED:
            problems.append((node.lineno, f"{name}() without a seed"))
    return [
        f"{module}:{line}: {name}; take time, randomness and settings from the caller"
        for line, name in problems
    ]


def check_integers(module, source):
    if not matches(module, INTEGER_ONLY):
        return []
    problems = [
        (line, f"{origin}.{name}".rstrip("."))
        for line, origin, name in list_used_names(source)
        if origin in {"decimal", "statistics"}
        or (name and origin == "math" and name not in EXACT_MATH)
    ]
    problems += [
        (node.lineno, ast.unparse(node))
        for node in nodes_of(source)
        if (isinstance(node, ast.Name) and node.id in {"complex", "float", "round"})
        or (isinstance(node, ast.Attribute) and node.attr.startswith("float"))
        or (isinstance(node, ast.Constant) and isinstance(node.value, float | complex))
        or (isinstance(node, ast.BinOp | ast.AugAssign) and isinstance(node.op, ast.Div))
    ]
    return [
        f"{module}:{line}: {text}; use integers and the divisions of core.units"
        for line, text in problems
    ]


def test_no_import_points_upwards():
    sources = read_sources()
    assert [text for item in sources.items() for text in check_layers(*item, sources)] == []


def test_no_two_folders_of_a_package_import_each_other():
    assert find_mutual_folders(read_sources()) == []


def test_no_modules_import_each_other_in_a_circle():
    assert find_cycle(read_sources()) == []


@pytest.mark.parametrize("check", [check_determinism, check_integers])
def test_lower_packages_are_deterministic(check):
    assert [text for item in read_sources().items() for text in check(*item)] == []


def test_every_module_is_used():
    project = tomllib.loads((SRC.parent / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    entry_points = {script.partition(":")[0] for script in project["scripts"].values()}
    commands = [command for _, command in tree.ROOT.walk()]
    commands += tree.ROOT.visible["community"].hidden.values()
    for command in commands:
        module = command.path.partition(":")[0]
        entry_points |= {module, module.rpartition(".")[0]}
    # This package is started with `python -m`.
    packages = {"gridpact.node.cometbft"}
    assert find_dead_modules(read_sources(), entry_points | packages) == []


def test_verify_and_the_meter_program_need_only_the_base_dependencies():
    names = [name for name in read_sources() if matches(name, WITHOUT_EXTRAS)]
    code = (
        "import importlib, sys, gridpact.apps.cli\n"
        f"for name in {names!r}: importlib.import_module(name)\n"
        f"print(*sorted({HEAVY!r} & set(sys.modules)))"
    )
    result = subprocess.run(
        [sys.executable, "-c", code], capture_output=True, text=True, timeout=300, check=False
    )
    assert (result.returncode, result.stdout.split()) == (0, []), result.stderr


def test_trading_and_auditing_need_nothing_that_only_unix_has(tmp_path, monkeypatch):
    """Trade and audit a day in an interpreter without the modules and calls that Windows lacks."""
    # Its scratch folder has no lock, so any other process would delete it as a leftover.
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    code = (
        "import asyncio, os, sys, gridpact, gridpact.core.files, polars, power_grid_model\n"
        "gridpact.core.files.take_lock = lambda descriptor: True\n"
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


# Each check fails on an offending source and passes on a similar lawful one.


@pytest.mark.parametrize(
    ("module", "source", "message"),
    [
        ("ledger.kernel.trees", "import gridpact.node", "higher layer"),
        ("core.codec", "from gridpact import run", "higher layer"),
        ("energy.carbon", "def f():\n    from gridpact.ledger import kernel", "higher layer"),
        ("node", "if TYPE_CHECKING:\n    from gridpact import apps", "higher layer"),
        ("community.views.preview", "import gridpact.simulation.scenario", "real bids"),
        ("community.office", "import gridpact.markets.blocks.simulated.households", "real bids"),
        ("markets.blocks.agents.member", "import gridpact.simulation.agents", "real bids"),
        ("markets.blocks.agents.member", "import gridpact.markets.blocks.simulated", "real bids"),
        ("apps.meter.orders", "import gridpact.markets.order_book.simulated.orders", "real bids"),
        ("node", "from gridpact.codec import encode", "does not exist"),
        ("markets.blocks.clearing", "import gridpact.markets.blocks.solver.model", "never run"),
    ],
)
def test_an_import_against_the_layers_is_found(module, source, message):
    [problem] = check_layers(f"gridpact.{module}", source, read_sources())
    assert message in problem


def test_folders_that_import_each_other_are_found_without_a_cycle_of_modules():
    one_way = {
        "gridpact.p.a.high": "import gridpact.p.b.low",
        "gridpact.p.a.low": "",
        "gridpact.p.b.low": "",
    }
    assert find_mutual_folders(one_way) == []
    both_ways = one_way | {"gridpact.p.b.high": "def f():\n    from gridpact.p.a import low"}
    assert find_cycle(both_ways) == []
    assert find_mutual_folders(both_ways) == [("gridpact.p.a", "gridpact.p.b")]


def test_an_import_cycle_is_found():
    sources = {"gridpact.a": "def f():\n    import gridpact.b", "gridpact.b": "import gridpact.a"}
    assert set(find_cycle(sources)) == set(sources)


def test_a_dead_module_is_found():
    sources = {"gridpact.a": "from gridpact.a.b import c", "gridpact.a.b": "load('gridpact.d:run')"}
    assert find_dead_modules(sources | {"gridpact.d": ""}, set()) == ["gridpact.a"]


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
def test_a_clock_or_unseeded_randomness_is_found(source):
    assert len(check_determinism("gridpact.operations.agents.quoting", source)) == 1
    assert check_determinism("gridpact.simulation.scenario.csv", source) == []
    assert check_determinism("gridpact.node.host", source) == []


@pytest.mark.parametrize(
    "source",
    [
        "import random\nrng = random.Random(7)\nrng.shuffle([])",
        "import numpy as np\nnp.random.default_rng(7)",
        "from datetime import datetime\ndatetime.fromtimestamp(0)",
        "import os.path\nos.fsync(3)",
    ],
)
def test_seeded_randomness_and_given_time_pass(source):
    assert check_determinism("gridpact.operations.agents.quoting", source) == []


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
def test_floating_point_arithmetic_is_found(source):
    assert len(check_integers("gridpact.ledger.settlement.bills", source)) == 1
    assert check_integers("gridpact.energy.grid.flow", source) == []


def test_exact_arithmetic_passes():
    source = "from math import isqrt\nimport math\nx = isqrt(9) // 2 + math.gcd(4, 6)"
    assert check_integers("gridpact.markets.auction.matching", source) == []
