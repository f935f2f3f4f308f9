"""Forecasts of net energy. A forecast sees only what was metered before the slot.

Here is the baseline, what was metered some days before, and the measure of any forecast's errors.
`gridpact.simulation.agents.gradient_boosting` learns from the past.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem, invariant
from gridpact.core.model import ForecastErrors
from gridpact.core.model.wall_clock import as_long_as

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.core.model import Profiles
    from gridpact.core.quantize import IntArray


def seasonal_path(
    profiles: Profiles,
    slots_per_day: int,
    season_days: Sequence[int],
    first: int,
    slots: int,
) -> IntArray:
    """Forecast net energies of a row of slots: those of the same time some days before.

    "The same time" is that of the wall clock, whatever the number of slots on the days between. A
    slot that is shorter or longer than the one it repeats gets as much less or more. Where a
    look-back of `season_days` would fall into the row itself, as in the last hour of a day of 25
    hours, it looks back twice as far, and so on.

    Args:
        profiles: gross energies of M members, with history.
        slots_per_day: any number, as profiles know the time of each slot; released code gives it.
        season_days: for each member how many days it looks back, at least 1.
        first: the first slot, 0..N-1.
        slots: T, how many; they may reach beyond the traded ones.

    Returns:
        shape (M, T), Wh, + = surplus of generation over load.
    """
    invariant(min(season_days) > 0, "a forecast looks back")
    invariant(0 <= first < len(profiles.slots), f"slot {first} of {len(profiles.slots)}")
    known = profiles.history + first
    clock = profiles.clock.extended(slots)
    wanted = np.arange(known, known + slots)
    net_wh = np.empty((len(season_days), slots), dtype=np.int64)
    for days in set(season_days):
        members = np.flatnonzero(np.asarray(season_days) == days)[:, np.newaxis]
        columns = clock.last_known(wanted, days, known)
        invariant(bool((columns >= 0).all()), "a forecast looks back, and not beyond the history")
        came_wh = profiles.pv_wh[members, columns] - profiles.load_wh[members, columns]
        lengths_s = clock.length_s
        net_wh[members[:, 0]] = as_long_as(came_wh, lengths_s[columns], lengths_s[wanted])
    return net_wh


def forecast_errors(
    metered_wh: IntArray,
    forecast_wh: IntArray,
    naive_wh: IntArray,
    quantiles: Mapping[float, IntArray] | None = None,
) -> ForecastErrors:
    """Errors of a forecast, beside those of the seasonal naive one.

    Args:
        metered_wh: any shape, net energy, + = surplus.
        forecast_wh: the same shape.
        naive_wh: the same shape.
        quantiles: forecasts of quantiles, by the share that should lie below.
    Raises:
        InputError: a shape that differs, named with expected and found, or nothing to compare.

    >>> import numpy as np
    >>> errors = forecast_errors(np.array([1, 3]), np.array([2, 3]), np.array([3, 3]))
    >>> errors.mae_wh, errors.skill
    (0.5, 0.5)
    """
    named = {"forecast_wh": forecast_wh, "naive_wh": naive_wh}
    named |= {f"quantiles[{share}]": values for share, values in (quantiles or {}).items()}
    problems = [
        Problem(name, f"shape {values.shape}; expected {metered_wh.shape}, that of the readings")
        for name, values in named.items()
        if values.shape != metered_wh.shape
    ]
    if not metered_wh.size:
        problems.append(Problem("metered_wh", "is empty; give at least one value"))
    if problems:
        raise InputError(problems)
    off = (forecast_wh - metered_wh).astype(np.float64)
    mae_wh = float(np.abs(off).mean())
    naive_mae_wh = float(np.abs(naive_wh - metered_wh).mean())
    pinball, below = {}, {}
    for share, values in (quantiles or {}).items():
        above = (metered_wh - values).astype(np.float64)
        pinball[share] = float(np.maximum(share * above, (share - 1) * above).mean())
        below[share] = float((above <= 0).mean())
    return ForecastErrors(
        values=metered_wh.size,
        mae_wh=mae_wh,
        rmse_wh=float(np.sqrt((off * off).mean())),
        bias_wh=float(off.mean()),
        naive_mae_wh=naive_mae_wh,
        skill=1 - mae_wh / naive_mae_wh if naive_mae_wh else float("nan"),
        pinball_wh=pinball,
        below=below,
    )
