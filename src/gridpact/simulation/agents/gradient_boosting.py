"""Forecasts that learn: gradient boosting on lags and the calendar, with quantiles.

One model serves all members: their energies are divided by what they use on average, so that
small and large homes teach each other. A forecast is made from a cut of the readings that ends
before its first slot; nothing after it can be seen, because nothing after it is passed on.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from functools import partial
from math import tau
from typing import TYPE_CHECKING, Any

import numpy as np

from gridpact.core.errors import InputError, Problem, install, invariant
from gridpact.core.model.assets import MINUTES_PER_DAY
from gridpact.core.model.wall_clock import SECONDS_PER_DAY
from gridpact.core.quantize import round_half_even
from gridpact.core.units import QUANTITY_MAX, ceil_divide
from gridpact.simulation.agents.forecast import seasonal_path

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import tzinfo

    from gridpact.core.model import Profiles, WallClock
    from gridpact.core.quantize import FloatArray, IntArray

QUANTILES = (0.1, 0.5, 0.9)
LAG_DAYS = 7
"""A row of training looks back so many days."""
TRAINING_DAYS_MIN = 7
"""Fewer days of rows than that teach less than the seasonal naive forecast knows."""
TRAINING_DAYS_MAX = 366
HORIZON_DAYS_MAX = 3
ROWS_MAX = 60_000
"""Rows of one training, drawn at random when there are more."""
EARLY_TRAININGS = (0, 1, 3, 7, 14)
TRAINING_EVERY_DAYS = 28
"""A model is trained before the days numbered by the first, then at multiples of the second."""
DAYS_PER_YEAR = 365.25
ROUNDS = 60
"""Trees of one training and quantile."""
BOOSTING = {
    "learning_rate": 0.1,
    "max_leaf_nodes": 31,
    "min_samples_leaf": 100,
    "early_stopping": False,
}


@dataclass(frozen=True, slots=True)
class ForecastBand:
    """A forecast with its spread; + = surplus of generation over load."""

    low_wh: IntArray
    """Shape (M, T): one reading in ten should lie below."""
    middle_wh: IntArray
    """Shape (M, T): the median."""
    high_wh: IntArray
    """Shape (M, T): one reading in ten should lie above; never below the others."""
    learned: bool
    """False where the history was too short, and all three are the seasonal naive forecast."""

    def quantiles(self) -> dict[float, IntArray]:
        """By the share that should lie below."""
        return dict(zip(QUANTILES, (self.low_wh, self.middle_wh, self.high_wh), strict=True))


@dataclass(frozen=True, slots=True)
class _Model:
    """What one training left."""

    boosted: tuple[Any, ...]
    """A regressor per quantile."""
    scale_wh: FloatArray
    """Shape (M,), > 0: mean size of the net energy."""
    tilt: FloatArray
    """Shape (M,), -1..1: mean net energy over the mean size; 1 only gives, -1 only takes."""


class LearnedForecast:
    """Forecasts for the traded days of some profiles, each from what lies before it.

    Args:
        profiles: gross energies of M members, with history.
        zone: of the calendar that people live by.
        seed: the scenario's.
        rows_max: rows of one training.
        rounds: trees of one training and quantile.
    Raises:
        InputError: scikit-learn is not installed.
    """

    def __init__(
        self,
        profiles: Profiles,
        zone: tzinfo,
        seed: int,
        *,
        rows_max: int = ROWS_MAX,
        rounds: int = ROUNDS,
    ) -> None:
        try:
            from sklearn.ensemble import HistGradientBoostingRegressor
            from threadpoolctl import threadpool_limits
        except ImportError as error:
            message = (
                f"learned forecasts need scikit-learn; {install('agents')}, or choose the seasonal "
                "naive forecast"
            )
            raise InputError([Problem("forecast", message)]) from error
        self._regressor = partial(
            HistGradientBoostingRegressor,
            loss="quantile",
            max_iter=rounds,
            random_state=seed % 2**32,
            **BOOSTING,
        )
        self._one_thread = partial(threadpool_limits, limits=1)
        self._profiles, self._seed, self._rows_max = profiles, seed, rows_max
        self._clock = _with_horizon(profiles.clock)
        lengths_s = self._clock.length_s
        first_s = profiles.slots[0].start_s - int(lengths_s[: profiles.history].sum())
        self._calendar = _calendar((first_s + np.cumsum(lengths_s) - lengths_s).tolist(), zone)
        self._size = lengths_s / lengths_s[0]
        """Length of each slot over that of the first: energies are compared per first slot."""
        columns = np.arange(len(lengths_s))
        self._before = np.stack(
            [self._clock.days_before(columns, days) for days in range(LAG_DAYS + 1)]
        )
        """Shape (8, columns): the slot at the same time so many days before."""
        self._models: dict[int, _Model | None] = {}
        self._bands: dict[tuple[int, int], ForecastBand] = {}

    def path(self, first: int, slots: int) -> ForecastBand:
        """Forecast a row of slots from readings before the first.

        It depends on the profiles before the first slot, the seed and the calendar alone, not on
        what was asked before. The last one asked for is kept.

        Args:
            first: the first slot, 0..N-1; that of a day, to train once for many.
            slots: T, at most three days; they may reach beyond the traded ones.
        """
        invariant(0 <= first < len(self._profiles.slots), f"slot {first} is not traded")
        most = self._column(self._known(first), HORIZON_DAYS_MAX) - self._known(first)
        invariant(0 < slots <= most, f"a horizon of {slots} slots; at most {most}")
        if (first, slots) not in self._bands:
            self._bands = {(first, slots): self._band(first, slots)}
        return self._bands[first, slots]

    def _band(self, first: int, slots: int) -> ForecastBand:
        model = self._model(first)
        known, members = self._known(first), len(self._profiles.load_wh)
        if model is None:
            season_days = LAG_DAYS if self._days(0, known) >= LAG_DAYS else 1
            net_wh = seasonal_path(self._profiles, 0, [season_days] * members, first, slots)
            return ForecastBand(net_wh, net_wh, net_wh, learned=False)
        oldest = self._column(known, -LAG_DAYS - 1)
        rows = np.repeat(np.arange(members), slots)
        columns = np.tile(np.arange(known, known + slots), members)
        latest = self._clock.last_known(columns, 1, known)
        seen = self._features(self._net_wh(first, oldest), oldest, rows, columns, latest, model)
        with self._one_thread():
            answers = np.stack([regressor.predict(seen) for regressor in model.boosted])
        # Quantiles are learned apart and may cross where they lie close together.
        answers = np.sort(answers, axis=0) * model.scale_wh[rows] * self._size[columns]
        whole = round_half_even(
            answers, name="forecast_wh", low=-QUANTITY_MAX, high=QUANTITY_MAX
        ).reshape(len(QUANTILES), members, slots)
        return ForecastBand(whole[0], whole[1], whole[2], learned=True)

    def _known(self, first: int) -> int:
        """Columns of the profiles that lie before a traded slot."""
        return self._profiles.history + first

    def _column(self, column: int, days: int) -> int:
        """Return the column at the same time some days after another, or before it."""
        return int(self._clock.at(self._clock.start_s[column] + days * SECONDS_PER_DAY))

    def _days(self, column: int, end: int) -> float:
        """Days from one column to another."""
        return float(self._clock.start_s[end] - self._clock.start_s[column]) / SECONDS_PER_DAY

    def _net_wh(self, first: int, oldest: int = 0) -> FloatArray:
        """Return net energies known before a traded slot, from a column on, shape (M, columns).

        Energies of slots as long as the first one, at the power that there was.
        """
        known = slice(oldest, self._known(first))
        came_wh = self._profiles.pv_wh[:, known] - self._profiles.load_wh[:, known]
        net_wh: FloatArray = came_wh / self._size[known]
        return net_wh

    def _model(self, first: int) -> _Model | None:
        """Return the model for a slot; None while there is too little to learn from."""
        day = sum(begin <= first for begin, _ in self._profiles.days) - 1
        trained = max(early for early in EARLY_TRAININGS if early <= day)
        trained = max(trained, day - day % TRAINING_EVERY_DAYS)
        if trained not in self._models:
            self._models[trained] = self._train(self._profiles.days[trained][0])
        return self._models[trained]

    def _train(self, first: int) -> _Model | None:
        """Learn from everything before a traded slot, or from a random part of it."""
        net_wh = self._net_wh(first)
        members, known = net_wh.shape
        oldest = max(self._column(0, LAG_DAYS), self._column(known, -TRAINING_DAYS_MAX))
        if self._days(oldest, known) < TRAINING_DAYS_MIN:
            return None
        size = np.abs(net_wh).mean(axis=1)
        scale_wh = np.maximum(size, 1.0)
        model = _Model((), scale_wh, net_wh.mean(axis=1) / scale_wh)
        candidates = members * (known - oldest)
        chosen = np.arange(candidates)
        if candidates > self._rows_max:
            chance = np.random.default_rng([self._seed, first])
            chosen = np.sort(chance.choice(candidates, self._rows_max, replace=False))
        rows, columns = chosen // (known - oldest), oldest + chosen % (known - oldest)
        seen = self._features(net_wh, 0, rows, columns, self._before[1, columns], model)
        wanted = net_wh[rows, columns] / scale_wh[rows]
        regressors = [self._regressor(quantile=share) for share in QUANTILES]
        # Where cores are shared, threads that wait for each other cost far more than they bring.
        with self._one_thread():
            boosted = tuple(regressor.fit(seen, wanted) for regressor in regressors)
        return _Model(boosted, model.scale_wh, model.tilt)

    def _features(
        self,
        net_wh: FloatArray,
        oldest: int,
        rows: IntArray,
        columns: IntArray,
        latest: IntArray,
        model: _Model,
    ) -> FloatArray:
        """Compute the features of each (member, slot) from readings before the forecast.

        Args:
            net_wh: shape (M, C), columns that are known.
            oldest: the first of them.
            rows: R members.
            columns: R slots.
            latest: for each the latest known slot at the same time of day. A row of training stands
                for a forecast made within the day before it.
        Returns:
            shape (R, 11): energies one, two and seven days before, their mean over the week and
            over the last whole day, tilt, and the calendar.
        """
        week = np.zeros(len(rows))
        for back in range(1, LAG_DAYS + 1):
            column = np.minimum(latest, self._before[back, columns])
            week += net_wh[rows, column - oldest]
        summed = np.concatenate([np.zeros((len(net_wh), 1)), np.cumsum(net_wh, axis=1)], axis=1)
        day_before = self._before[1, latest]
        last_day = summed[rows, latest + 1 - oldest] - summed[rows, day_before + 1 - oldest]
        second = np.minimum(latest, self._before[2, columns])
        energies = np.stack(
            [
                net_wh[rows, latest - oldest],
                net_wh[rows, second - oldest],
                net_wh[rows, self._before[LAG_DAYS, columns] - oldest],
                week / LAG_DAYS,
                last_day / (latest - day_before),
            ],
            axis=1,
        )
        scaled = energies / model.scale_wh[rows, np.newaxis]
        tilt = model.tilt[rows, np.newaxis]
        return np.concatenate([scaled, tilt, self._calendar[columns]], axis=1)


def _with_horizon(clock: WallClock) -> WallClock:
    """Slots and those of the longest horizon after them."""
    days_s = (HORIZON_DAYS_MAX + 1) * SECONDS_PER_DAY
    return clock.extended(ceil_divide(days_s, int(clock.length_s[0])))


def _calendar(starts_s: Sequence[int], zone: tzinfo) -> FloatArray:
    """Time of day and of year on a circle, and the weekday, by the wall clock.

    Returns:
        shape (slots, 5).
    """
    clock, year, weekday = [], [], []
    for start_s in starts_s:
        local = datetime.fromtimestamp(start_s, zone)
        clock.append(local.hour * 60 + local.minute)
        year.append(local.timetuple().tm_yday)
        weekday.append(local.weekday())
    of_day = np.asarray(clock) * (tau / MINUTES_PER_DAY)
    of_year = np.asarray(year) * (tau / DAYS_PER_YEAR)
    columns = (np.sin(of_day), np.cos(of_day), weekday, np.sin(of_year), np.cos(of_year))
    return np.stack(columns, axis=1)
