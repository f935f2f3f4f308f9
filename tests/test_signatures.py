"""Signatures can be read, which fails if an annotation's type is imported under `TYPE_CHECKING`.

Numba reads a kernel's signature when it compiles it, and so only for large inputs. Editors and
notebooks read those of the public names.
"""

import inspect
import pkgutil
import re
from importlib import import_module
from pathlib import Path

import pytest
from tests.released.names import read_names

import gridpact

SOURCE = Path(gridpact.__file__).parent


def list_kernels():
    """Yield every function of the modules with kernels, since their callees are compiled too."""
    for path in SOURCE.rglob("*.py"):
        if re.search(rb"\n@(kernel|jit|numba\.njit)\b", path.read_bytes()):
            name = ".".join(path.relative_to(SOURCE.parent).with_suffix("").parts)
            values = vars(import_module(name)).values()
            yield from (value for value in values if getattr(value, "__module__", "") == name)


def list_public():
    """Yield what the manual names, and the methods of the classes that `gridpact` exports."""
    for name in read_names():
        value = pkgutil.resolve_name(name)
        yield value
        if inspect.isclass(value) and name.count(".") == 1:
            yield from (member for key, member in vars(value).items() if key[0] != "_")


def list_unreadable(values):
    problems = []
    for value in filter(callable, values):
        try:
            inspect.signature(value)
        except NameError as error:
            problems.append(f"{value.__module__}.{value.__qualname__} needs {error.name}")
        except ValueError:  # Classes such as exceptions inherit a constructor without a signature.
            continue
    return problems


@pytest.mark.parametrize(
    ("list_values", "examples"),
    [(list_kernels, {"sweep_radial", "branch_mix"}), (list_public, {"clear", "ImportReadings"})],
)
def test_every_kernel_and_public_name_has_a_signature(list_values, examples):
    values = list(list_values())
    assert examples <= {getattr(value, "__name__", "") for value in values}
    assert list_unreadable(values) == []


def test_an_undefined_annotation_is_found():
    def price(book: OrderBook): ...  # noqa: F821

    assert len(list_unreadable([price])) == 1
