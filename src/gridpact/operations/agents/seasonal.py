"""Seasonal naive forecast of net energy, and error metrics for any forecast.

A forecast uses only readings from before its first slot. The learned forecast is in
`gridpact.simulation.agents.gradient_boosting`.
"""

from collections.abc import Mapping, Sequence

import numpy as np

from gridpact.core.errors import InputError, Problem, invariant
from gridpact.core.model import ForecastErrors, Profiles
from gridpact.core.model.wall_clock import as_long_as
from gridpact.core.quantize import IntArray


def seasonal_path(
    profiles: Profiles,
    slots_per_day: int,
    season_days: Sequence[int],
    first: int,
    slots: int,
) -> IntArray:
    """Forecast the net energy of consecutive slots by the values at the same time days earlier.

    Times are matched by the wall clock, however many slots the days between have. Energy is scaled
    if a slot is shorter or longer than the one that it repeats. If the look-back of `season_days`
    would fall inside the forecast range, as in the last hour of a 25-hour day, it goes back twice
    as far, and so on.

    Args:
        profiles: gross energies of M members, with history.
        slots_per_day: ignored, because the profiles hold the slot times; kept for compatibility.
        season_days: look-back of each member in days, at least 1.
        first: index of the first slot, 0..N-1.
        slots: number of slots T; they may extend beyond the traded ones.

    Returns:
        Net energy in Wh with shape (M, T), positive for a surplus of generation over load.
    """
    invariant(min(season_days) > 0, "a forecast needs at least one slot of history")
    invariant(
        0 <= first < len(profiles.slots),
        f"slot {first} is not among the {len(profiles.slots)} traded slots",
    )
    known = profiles.history + first
    clock = profiles.clock.extended(slots)
    targets = np.arange(known, known + slots)
    net_wh = np.empty((len(season_days), slots), dtype=np.int64)
    for days in set(season_days):
        members = np.flatnonzero(np.asarray(season_days) == days)[:, np.newaxis]
        columns = clock.last_known(targets, days, known)
        invariant(
            bool((columns >= 0).all()),
            "a forecast's look-back must be positive and within the history",
        )
        actual_wh = profiles.pv_wh[members, columns] - profiles.load_wh[members, columns]
        lengths_s = clock.length_s
        net_wh[members[:, 0]] = as_long_as(actual_wh, lengths_s[columns], lengths_s[targets])
    return net_wh


def forecast_errors(
    metered_wh: IntArray,
    forecast_wh: IntArray,
    naive_wh: IntArray,
    quantiles: Mapping[float, IntArray] | None = None,
) -> ForecastErrors:
    """Compute the error metrics of a forecast and its skill against the seasonal naive one.

    Args:
        metered_wh: actual net energy in any shape, positive for a surplus.
        forecast_wh: the forecast to evaluate, in the same shape.
        naive_wh: the seasonal naive forecast, in the same shape.
        quantiles: quantile forecasts, keyed by quantile level.
    Raises:
        InputError: the arrays differ in shape or are empty.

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
    error_wh = (forecast_wh - metered_wh).astype(np.float64)
    mae_wh = float(np.abs(error_wh).mean())
    naive_mae_wh = float(np.abs(naive_wh - metered_wh).mean())
    pinball, below = {}, {}
    for share, values in (quantiles or {}).items():
        above = (metered_wh - values).astype(np.float64)
        pinball[share] = float(np.maximum(share * above, (share - 1) * above).mean())
        below[share] = float((above <= 0).mean())
    return ForecastErrors(
        values=metered_wh.size,
        mae_wh=mae_wh,
        rmse_wh=float(np.sqrt((error_wh * error_wh).mean())),
        bias_wh=float(error_wh.mean()),
        naive_mae_wh=naive_mae_wh,
        skill=1 - mae_wh / naive_mae_wh if naive_mae_wh else float("nan"),
        pinball_wh=pinball,
        below=below,
    )
