"""Former import paths yield the very modules that have moved."""

import pickle
import subprocess
import sys
from importlib import import_module
from pathlib import Path

import pytest

import gridpact
from gridpact.compat.finder import resolve_path
from gridpact.compat.paths import ABSORBED, MOVED

PACKAGE = Path(gridpact.__file__).parent
RELEASED_MODULES = Path(__file__).with_name("modules_583b1d35.txt").read_text().split()
"""The modules of that release. An internal one leaves the list when its code is deleted."""


def has_file(module):
    path = PACKAGE.parent.joinpath(*module.split("."))
    return path.with_suffix(".py").is_file() or (path / "__init__.py").is_file()


def run_python(*arguments):
    return subprocess.run([sys.executable, *arguments], capture_output=True, text=True, check=False)


def test_every_module_of_the_release_imports_as_its_current_module():
    for name in RELEASED_MODULES:
        assert import_module(name) is sys.modules[resolve_path(name)], name
        assert sys.modules[name].__name__ == resolve_path(name)


def test_every_row_of_the_table_leads_to_a_file():
    assert [old for old, new in MOVED.items() if not has_file(f"gridpact.{new}")] == []


def test_a_package_has_the_names_of_the_module_that_it_replaced():
    # pytest loads packages for their doctests without the finder, so this needs its own process.
    program = """
from importlib import import_module
from gridpact.compat.paths import ABSORBED

for paths in ABSORBED.items():
    package, module = (import_module(f"gridpact.{path}") for path in paths)
    own = {
        name: value
        for name, value in vars(module).items()
        if getattr(value, "__module__", "") == module.__name__
    }
    assert own and own == {name: getattr(package, name) for name in own}, paths
    assert not hasattr(package, "nothing")
    print(paths[0])
"""
    result = run_python("-c", program)
    assert result.stdout.split() == list(ABSORBED), result.stderr


def test_no_former_path_hides_a_current_module():
    modules = [
        ".".join(path.relative_to(PACKAGE.parent).with_suffix("").parts).removesuffix(".__init__")
        for path in PACKAGE.rglob("*.py")
    ]
    assert [name for name in modules if resolve_path(name) != name] == []


def test_all_forms_of_import_work_in_a_fresh_interpreter():
    result = run_python(
        "-c",
        "from gridpact.meter import keeping\n"
        "import gridpact.meter.keeping as again, gridpact.apps.meter.store as current\n"
        "from gridpact import codec\n"
        "from gridpact.ledger import Draft, trees\n"
        "from gridpact.ledger import *\n"
        "from gridpact.mechanisms import MARKETS\n"
        "print(keeping is again is current, codec.__name__, trees.__name__, State.__module__)",
    )
    assert result.stdout.split() == [
        "True",
        "gridpact.core.codec",
        "gridpact.ledger.kernel.trees",
        "gridpact.ledger.kernel.state",
    ], result.stderr


def test_a_moved_package_runs_with_python_m():
    """Service files of released validators start the signer by its former path."""
    result = run_python("-m", "gridpact.node.signing", "--help")
    assert (result.returncode, "gridpact.node.signer" in result.stdout) == (0, True), result.stderr


def test_a_pickle_that_names_a_former_path_loads():
    from gridpact.core.errors import InputError

    assert pickle.loads(b"cgridpact.errors\nInputError\n.") is InputError  # noqa: S301


@pytest.mark.parametrize("name", ["gridpact.meter.nothing", "gridpact.nothing"])
def test_an_unknown_module_is_still_missing(name):
    with pytest.raises(ModuleNotFoundError, match=name):
        import_module(name)
