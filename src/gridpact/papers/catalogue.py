"""The five papers by name. A paper's code is imported only when it is needed."""

from importlib import import_module
from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from gridpact.papers.outline import Paper

PAPERS = {
    "xiong23": "gridpact.papers.xiong23.paper",
    "wang24": "gridpact.papers.wang24.paper",
    "sun23": "gridpact.papers.sun23.paper",
    "cesdt23": "gridpact.papers.cesdt23.paper",
    "aeps22": "gridpact.papers.aeps22.paper",
}
"""Modules by name; each declares a `PAPER`."""
SEEDS_MIN = 2
"""A spread needs two samples."""
SEEDS_MAX = 1000


def load_paper(name: str) -> Paper:
    """Return the paper with this name, in upper or lower case, or raise InputError."""
    if str(name).lower() not in PAPERS:
        raise InputError([Problem("paper", f"{name!r} is not one of: {', '.join(PAPERS)}")])
    paper: Paper = import_module(PAPERS[name.lower()]).PAPER
    return paper
