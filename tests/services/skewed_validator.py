"""A validator whose clock is an hour fast while its folder holds a file named `skew`."""

import runpy
import sys
import time
from pathlib import Path

from gridpact.node.engine import clock

if __name__ == "__main__":
    marker = Path(sys.argv[1]) / "skew"
    clock.read_wall_s = lambda: time.time() + (3_600 if marker.exists() else 0)
    runpy.run_module("gridpact.node", run_name="__main__")
