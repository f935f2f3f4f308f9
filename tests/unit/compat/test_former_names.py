"""Renamed objects stay available under their former names."""

from importlib import import_module
from types import ModuleType

import pytest

from gridpact.compat.finder import _serve_former_names
from gridpact.compat.names import RENAMED


@pytest.mark.parametrize("path", RENAMED)
def test_a_former_name_yields_the_renamed_object(path):
    module = import_module(f"gridpact.{path}")
    for former, current in RENAMED[path].items():
        assert getattr(module, former) is getattr(module, current)
        assert former not in vars(module)
        exported = getattr(module, "__all__", ())
        assert (former in exported) == (current in exported)
    assert not hasattr(module, "no_such_name")


def test_a_module_keeps_its_own_lazy_names():
    module = ModuleType("lazy")
    module.__getattr__ = str.upper
    _serve_former_names(module, {"former": "current"})
    assert (module.former, module.other) == ("CURRENT", "OTHER")
