"""Bargaining between microgrids: load a trading window from a file and clear it."""

from __future__ import annotations

import json
import reprlib
from collections.abc import Iterable, Mapping, Sequence
from numbers import Real
from pathlib import Path
from typing import TYPE_CHECKING, Any

from gridpact.core.arguments import PATH, check_types, list_items
from gridpact.core.errors import InputError, Problem, install
from gridpact.core.model.microgrids import MicrogridBid, MicrogridTerms

if TYPE_CHECKING:
    import polars as pl

    from gridpact.markets.microgrid.io.window import MicrogridWindow
    from gridpact.markets.microgrid.solver import MicrogridClearing

_WINDOW_KEYS = frozenset({"microgrids", "step_h"})
"""Keys that tell the content of a window file from that of a scenario."""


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


def clear_window(
    data: Any, folder: Path, *, weights: Sequence[float] | None = None
) -> dict[str, pl.DataFrame]:
    """Clear a window for `clear`, and return the tables `members` and `periods` in exact units."""
    from gridpact.apps.api.runs import choose_scenario
    from gridpact.markets.microgrid.io.window_results import tabulate_members, tabulate_periods
    from gridpact.markets.microgrid.simulated.days import first_window

    problems = []
    if weights is not None and not _is_number_list(weights):
        message = f"{reprlib.repr(weights)} is not a list of numbers; give one for each microgrid"
        problems.append(Problem("weights", message))
    try:
        if hasattr(data, "columns"):
            message = (
                "is a data frame, but microgrids also have devices and prices; pass a dictionary "
                "with the keys of a window file, as in `gridpact manual aeps22`"
            )
            raise InputError([Problem("data", message)])
        check_types(data=(data, PATH | Mapping))
        if isinstance(data, Mapping) and not _WINDOW_KEYS.isdisjoint(data):
            content = json.dumps(data, skipkeys=True, default=_convert_for_json)
            data = folder / "window"
            data.write_text(content, encoding="utf-8")
        scenario = choose_scenario(data, days=None, seed=None, market="microgrid")
        terms, bids = first_window(scenario)
    except InputError as error:
        raise InputError([*problems, *error.problems]) from None
    if problems:
        raise InputError(problems)
    ids = [member.participant_id for member in scenario.members]
    cleared = clear_microgrids(terms, bids, None if weights is None else list(weights))
    return {"members": tabulate_members(ids, cleared), "periods": tabulate_periods(ids, cleared)}


def _is_number_list(value: Any) -> bool:
    """Return whether a value is a list, tuple, array or series of numbers."""
    is_ordered = isinstance(value, list | tuple) or len(getattr(value, "shape", ())) == 1
    return is_ordered and all(isinstance(item, Real) for item in value)


def _convert_for_json(value: Any) -> Any:
    """Convert arrays, series and NumPy's numbers; the reader reports any other value as text."""
    if isinstance(value, Mapping):
        return dict(value)
    if hasattr(value, "tolist"):
        return value.tolist()
    return value.to_list() if hasattr(value, "to_list") else str(value)
