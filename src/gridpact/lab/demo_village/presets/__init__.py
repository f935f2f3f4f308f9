"""The variants of the demo: the whole village, and a part of it for each paper's market."""

from typing import TYPE_CHECKING

from gridpact.community.demo_guard import DEMO
from gridpact.core.errors import InputError, Problem
from gridpact.lab.demo_village.presets.aeps22 import AEPS22
from gridpact.lab.demo_village.presets.cesdt23 import CESDT23
from gridpact.lab.demo_village.presets.plain import PLAIN
from gridpact.lab.demo_village.presets.sun23 import SUN23
from gridpact.lab.demo_village.presets.wang24 import WANG24
from gridpact.lab.demo_village.presets.xiong23 import XIONG23

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.lab.demo_village.presets.preset import Preset

PAPERS = {preset.paper: preset for preset in (XIONG23, WANG24, SUN23, CESDT23, AEPS22)}


def find_preset(paper: str) -> Preset:
    """Return a paper's preset, or the plain one for no name; raise InputError if it is unknown."""
    if not paper:
        return PLAIN
    if paper.upper() not in PAPERS:
        raise InputError([Problem("--paper", f"{paper!r} is not one of: {', '.join(PAPERS)}")])
    return PAPERS[paper.upper()]


def read_preset(folder: Path) -> Preset:
    """Return the preset with which a demo's folder was founded."""
    return find_preset((folder / DEMO).read_text(encoding="utf-8"))
