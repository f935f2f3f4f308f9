"""Quantile forecasts by gradient boosting on lagged readings and calendar features.

One model serves all members. Each member's energy is normalized by its mean magnitude, so that
small and large homes share training data. Only readings from before the first forecast slot are
passed to the model, which rules out look-ahead.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, tzinfo
from functools import partial
from math import tau
from typing import Any

import numpy as np

from gridpact.core.errors import InputError, Problem, install, invariant
from gridpact.core.model import Profiles, WallClock
from gridpact.core.quantize import FloatArray, IntArray, round_half_even
from gridpact.core.units import MINUTES_PER_DAY, QUANTITY_MAX, SECONDS_PER_DAY, ceil_divide
from gridpact.operations.agents.seasonal import seasonal_path

QUANTILES = (0.1, 0.5, 0.9)
LAG_DAYS = 7
"""Number of days of lagged readings in a training sample."""
TRAINING_DAYS_MIN = 7
"""Minimum days of training data; with fewer, the seasonal naive forecast is more accurate."""
TRAINING_DAYS_MAX = 366
HORIZON_DAYS_MAX = 3
ROWS_MAX = 60_000
"""Maximum number of training samples; a larger set is subsampled at random."""
EARLY_TRAININGS = (0, 1, 3, 7, 14)
TRAINING_EVERY_DAYS = 28
"""Days between retrainings of the model, after the initial ones in `EARLY_TRAININGS`."""
DAYS_PER_YEAR = 365.25
ROUNDS = 60
"""Number of boosting rounds (trees) per quantile."""
BOOSTING = {
    "learning_rate": 0.1,
    "max_leaf_nodes": 31,
    "min_samples_leaf": 100,
    "early_stopping": False,
}


@dataclass(frozen=True, slots=True)
class ForecastBand:
    """Quantile forecast of net energy, positive for a surplus of generation over load."""

    low_wh: IntArray
    """The 10 % quantile, shape (M, T)."""
    middle_wh: IntArray
    """The median, shape (M, T)."""
    high_wh: IntArray
    """The 90 % quantile, shape (M, T); never below the other two."""
    learned: bool
    """Whether a trained model made this forecast.

    If the history is too short to train one, all quantiles equal the seasonal naive forecast.
    """

    def quantiles(self) -> dict[float, IntArray]:
        """Return the forecasts keyed by quantile level."""
        return dict(zip(QUANTILES, (self.low_wh, self.middle_wh, self.high_wh), strict=True))


@dataclass(frozen=True, slots=True)
class _Model:
    """A trained model with its per-member normalization."""

    boosted: tuple[Any, ...]
    """A regressor per quantile."""
    scale_wh: FloatArray
    """Mean absolute net energy, shape (M,); always positive."""
    tilt: FloatArray
    """Each member's mean net energy divided by `scale_wh`, from -1 (importer) to 1 (exporter)."""


class LearnedForecast:
    """Forecasts the traded days of a set of profiles, each from the preceding readings.

    Args:
        profiles: gross energies of M members, with history.
        zone: time zone of the calendar features.
        seed: the scenario's seed.
        rows_max: maximum number of training samples.
        rounds: number of boosting rounds per quantile.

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
        self._calendar = _calendar_features(
            (first_s + np.cumsum(lengths_s) - lengths_s).tolist(), zone
        )
        self._size = lengths_s / lengths_s[0]
        """Length of each slot relative to the first; energies are normalized to that length."""
        columns = np.arange(len(lengths_s))
        self._before = np.stack(
            [self._clock.days_before(columns, days) for days in range(LAG_DAYS + 1)]
        )
        """Entry (d, c) is the profile column d days before column c, at the same time of day."""
        self._models: dict[int, _Model | None] = {}
        self._bands: dict[tuple[int, int], ForecastBand] = {}

    def path(self, first: int, slots: int) -> ForecastBand:
        """Forecast consecutive slots from the readings before the first of them.

        The result depends only on those readings, the seed and the calendar, not on earlier calls.
        The latest result is cached.

        Args:
            first: index of the first slot, 0..N-1; usually the first slot of a day.
            slots: number of slots T, at most three days; they may extend beyond the traded ones.
        """
        invariant(0 <= first < len(self._profiles.slots), f"slot {first} is not traded")
        max_slots = self._column(
            self._count_known_slots(first), HORIZON_DAYS_MAX
        ) - self._count_known_slots(first)
        invariant(
            0 < slots <= max_slots, f"a horizon of {slots} slots exceeds the maximum of {max_slots}"
        )
        if (first, slots) not in self._bands:
            self._bands = {(first, slots): self._band(first, slots)}
        return self._bands[first, slots]

    def _band(self, first: int, slots: int) -> ForecastBand:
        model = self._model(first)
        known, members = self._count_known_slots(first), len(self._profiles.load_wh)
        if model is None:
            season_days = LAG_DAYS if self._days(0, known) >= LAG_DAYS else 1
            net_wh = seasonal_path(self._profiles, 0, [season_days] * members, first, slots)
            return ForecastBand(net_wh, net_wh, net_wh, learned=False)
        oldest = self._column(known, -LAG_DAYS - 1)
        rows = np.repeat(np.arange(members), slots)
        columns = np.tile(np.arange(known, known + slots), members)
        latest = self._clock.last_known(columns, 1, known)
        features = self._features(self._net_wh(first, oldest), oldest, rows, columns, latest, model)
        with self._one_thread():
            predictions = np.stack([regressor.predict(features) for regressor in model.boosted])
        # The quantiles are fitted independently and may cross, so sort them.
        predictions = np.sort(predictions, axis=0) * model.scale_wh[rows] * self._size[columns]
        rounded_wh = round_half_even(
            predictions, name="forecast_wh", low=-QUANTITY_MAX, high=QUANTITY_MAX
        ).reshape(len(QUANTILES), members, slots)
        return ForecastBand(rounded_wh[0], rounded_wh[1], rounded_wh[2], learned=True)

    def _count_known_slots(self, first: int) -> int:
        """Return the number of slots, history included, that precede the traded slot `first`."""
        return self._profiles.history + first

    def _column(self, column: int, days: int) -> int:
        """Return the profile index of the slot `days` days later, or earlier if it is negative."""
        return int(self._clock.at(self._clock.start_s[column] + days * SECONDS_PER_DAY))

    def _days(self, column: int, end: int) -> float:
        """Return the number of days between two slots, given by their indices in the profiles."""
        return float(self._clock.start_s[end] - self._clock.start_s[column]) / SECONDS_PER_DAY

    def _net_wh(self, first: int, oldest: int = 0) -> FloatArray:
        """Return the net energies from column `oldest` up to a traded slot, shape (M, columns).

        Energies are rescaled to the length of the first slot at constant power.
        """
        known = slice(oldest, self._count_known_slots(first))
        actual_wh = self._profiles.pv_wh[:, known] - self._profiles.load_wh[:, known]
        net_wh: FloatArray = actual_wh / self._size[known]
        return net_wh

    def _model(self, first: int) -> _Model | None:
        """Return the model for a slot, or None while the history is too short."""
        day = sum(begin <= first for begin, _ in self._profiles.days) - 1
        trained = max(early for early in EARLY_TRAININGS if early <= day)
        trained = max(trained, day - day % TRAINING_EVERY_DAYS)
        if trained not in self._models:
            self._models[trained] = self._train(self._profiles.days[trained][0])
        return self._models[trained]

    def _train(self, first: int) -> _Model | None:
        """Train on the readings before a traded slot, subsampled if there are too many."""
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
            rng = np.random.default_rng([self._seed, first])
            chosen = np.sort(rng.choice(candidates, self._rows_max, replace=False))
        rows, columns = chosen // (known - oldest), oldest + chosen % (known - oldest)
        features = self._features(net_wh, 0, rows, columns, self._before[1, columns], model)
        targets = net_wh[rows, columns] / scale_wh[rows]
        regressors = [self._regressor(quantile=share) for share in QUANTILES]
        # On shared cores, thread synchronization costs far more than parallel fitting gains.
        with self._one_thread():
            boosted = tuple(regressor.fit(features, targets) for regressor in regressors)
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
            net_wh: known net energies, shape (M, C).
            oldest: profile column of the first of them.
            rows: member of each of the R samples.
            columns: slot of each sample.
            latest: latest known slot at the same time of day, for each sample. A training sample
                represents a forecast made within the preceding day.

        Returns:
            Shape (R, 11): the energies one, two and seven days earlier, their mean over the week
            and over the last full day, the tilt, and the calendar features.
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
    """Extend a clock by enough slots for the longest forecast horizon."""
    days_s = (HORIZON_DAYS_MAX + 1) * SECONDS_PER_DAY
    return clock.extended(ceil_divide(days_s, int(clock.length_s[0])))


def _calendar_features(starts_s: Sequence[int], zone: tzinfo) -> FloatArray:
    """Return cyclic encodings of the local time of day and of year, and the weekday.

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
