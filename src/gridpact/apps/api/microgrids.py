"""Bargaining between microgrids: load a trading window from a file and clear it."""

# For `inspect.signature` of public names, since the solvers are in an extra.
from __future__ import annotations  # noqa: TID251

import reprlib
from collections.abc import Iterable, Mapping, Sequence
from numbers import Real
from pathlib import Path
from typing import TYPE_CHECKING, Any

from gridpact.core.arguments import PATH, check_types, list_items, read_labels
from gridpact.core.errors import InputError, Problem, install, shown
from gridpact.core.model.microgrids import MicrogridBid, MicrogridTerms

if TYPE_CHECKING:
    import polars as pl

    from gridpact.core.model import Scenario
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
        weights: bargaining power of each microgrid, in the order of the bids; equal by default.

    Raises:
        InputError: the arguments are invalid, or the solvers are not installed.
        SolveError: no solver reaches the tolerances.

    Source: [AEPS22], eqs. (1)-(18).
    """
    check_types(
        terms=(terms, MicrogridTerms), bids=(bids, Iterable), weights=(weights, Iterable | None)
    )
    if read_labels("weights", weights) is not None:
        message = "has labels, but bids have none; pass a list in the order of the bids"
        raise InputError([Problem("weights", message)])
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
    data: Any, *, weights: Sequence[float] | Mapping[Any, float] | None = None
) -> dict[str, pl.DataFrame]:
    """Clear a window for `clear`, and return the tables `members` and `periods`."""
    from gridpact.markets.microgrid.io.window_results import tabulate_members, tabulate_periods
    from gridpact.markets.microgrid.simulated.days import first_window

    problems = _check_weights(weights)
    try:
        scenario, own_ids = _read_scenario(data)
        terms, bids = first_window(scenario)
    except InputError as error:
        raise InputError([*problems, *error.problems]) from None
    if problems:
        raise InputError(problems)
    ids = [member.participant_id for member in scenario.members]
    cleared = clear_microgrids(terms, bids, _order_weights(weights, ids))
    shown_ids = own_ids or ids
    return {
        "members": tabulate_members(shown_ids, cleared),
        "periods": tabulate_periods(shown_ids, cleared),
    }


def _read_scenario(data: Any) -> tuple[Scenario, Sequence[str | int] | None]:
    """Return the scenario, and for a window also its ids in their own type and spelling."""
    from gridpact.apps.api.runs import choose_scenario
    from gridpact.markets.microgrid.io.days import build_scenario
    from gridpact.markets.microgrid.io.window import convert_window

    if hasattr(data, "columns"):
        message = (
            "is a data frame, but microgrids also have devices and prices; pass a dictionary "
            "with the keys of a window file, as in `gridpact manual aeps22`"
        )
        raise InputError([Problem("data", message)])
    check_types(data=(data, PATH | Mapping))
    if isinstance(data, Mapping) and not _WINDOW_KEYS.isdisjoint(data):
        window = convert_window(data, "window")
    elif not isinstance(data, Mapping) and Path(data).suffix == ".json":
        window = load_microgrids(data)
    else:
        return choose_scenario(data, days=None, seed=None, market="microgrid"), None
    ids = list(map(int, window.ids)) if window.has_integer_ids else window.ids
    return build_scenario(window, "window"), ids


def _check_weights(weights: Any) -> list[Problem]:
    """Check that the weights are a dictionary, list, tuple, array or series of numbers."""
    values = list(weights.values()) if isinstance(weights, Mapping) else weights
    is_list = isinstance(values, list | tuple) or len(getattr(values, "shape", ())) == 1
    if weights is None or (is_list and all(isinstance(item, Real) for item in values)):
        return []
    message = f"{reprlib.repr(weights)} is not a list of numbers; give one for each microgrid"
    return [Problem("weights", message)]


def _order_weights(weights: Any, ids: Sequence[str]) -> Any:
    """Return labelled weights in the order of the ids, and other weights as they are."""
    labelled = read_labels("weights", weights)
    if labelled is None:
        return weights
    # A window's ids are texts in lower case, however they were written.
    labels = [str(label).lower() for label in labelled]
    if sorted(labels) == sorted(ids):
        by_id = dict(zip(labels, labelled.values(), strict=True))
        return [by_id[name] for name in ids]
    faults = [f"{label!r} is no microgrid" for label in labels if label not in ids]
    faults += [
        f"{name!r} has {labels.count(name)} weights" for name in ids if labels.count(name) != 1
    ]
    remedy = f"give one weight for each of: {shown(', '.join(ids))}, or a list in this order"
    raise InputError([Problem("weights", f"{', '.join(faults[:3])}; {remedy}")])
