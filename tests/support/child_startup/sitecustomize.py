"""Gives the tests' clock to each Python process that finds this folder on `PYTHONPATH`."""

import sys
from importlib.util import find_spec, module_from_spec, spec_from_file_location
from pathlib import Path


def _inherit_clock() -> None:
    # The repository may not be on this process's path.
    spec = spec_from_file_location("tests.support.clock", Path(__file__).parents[1] / "clock.py")
    clock = sys.modules[spec.name] = module_from_spec(spec)
    # time-machine imports these if it can, which would slow down every start.
    hidden = {"pytest", "dateutil"} - sys.modules.keys()
    sys.modules.update(dict.fromkeys(hidden))
    try:
        spec.loader.exec_module(clock)
    finally:
        for name in hidden:
            del sys.modules[name]
    clock.inherit_clock()


if find_spec("time_machine"):  # Other virtual environments keep the system's clock.
    _inherit_clock()
