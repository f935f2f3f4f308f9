"""Bargaining between microgrids: load a trading window from a file and clear it."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from gridpact.core.arguments import PATH, check_types, list_items
from gridpact.core.errors import InputError, Problem, install
from gridpact.core.model.microgrids import MicrogridBid, MicrogridTerms

if TYPE_CHECKING:
    from gridpact.markets.microgrid.io.window import MicrogridWindow
    from gridpact.markets.microgrid.solver import MicrogridClearing


def load_microgrids(path: str | Path) -> MicrogridWindow:
    """Read terms and bids from a JSON file; `docs/reference/microgrids.md` has an example.

    Args:
        path: the file, or the name of a built-in day as for `run`: `aeps22` or `rural-quarters`.

    Raises:
        InputError: the file is invalid; lists all problems.
    """
    check_types(path=(path, PATH))
    from gridpact.markets.microgrid.io import days, window
    from gridpact.markets.microgrid.simulated.days import first_window

    file = Path(path)
    if str(path) not in days.BUILT_IN or file.is_file():
        return window.load_microgrids(file)
    if str(path) == "aeps22":  # A scenario would have the ids of this file in lower case.
        return days.standin_window()
    scenario = days.microgrid_scenario(file)
    terms, bids = first_window(scenario)
    ids = tuple(member.participant_id for member in scenario.members)
    return window.MicrogridWindow(ids, terms, tuple(bids))


def clear_microgrids(
    terms: MicrogridTerms,
    bids: Sequence[MicrogridBid],
    weights: Sequence[float] | None = None,
) -> MicrogridClearing:
    """Compute the joint least-cost schedule and the transfer payments that share its savings.

    Args:
        terms: prices and fee of the window.
        bids: costs and limits of each microgrid.
        weights: bargaining power of each microgrid; equal by default.

    Raises:
        InputError: the arguments are invalid, or the solvers are not installed.
        SolveError: no solver reaches the tolerances.

    Source: [AEPS22], eqs. (1)-(18).
    """
    check_types(
        terms=(terms, MicrogridTerms), bids=(bids, Iterable), weights=(weights, Iterable | None)
    )
    bids = list_items("bids", bids)
    weights = None if weights is None else list_items("weights", weights)
    check_types(**{f"bids[{index}]": (bid, MicrogridBid) for index, bid in enumerate(bids)})
    try:
        from gridpact.markets.microgrid.solver import clear_microgrids as clear
    except ImportError as error:
        message = f"needs {error.name}; {install('microgrid')}"
        raise InputError([Problem("clear_microgrids", message)]) from error
    return clear(terms, bids, weights)
