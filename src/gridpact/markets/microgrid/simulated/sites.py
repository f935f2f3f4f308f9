"""Forecasts and storage state of the simulated microgrids."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

import msgspec
import numpy as np

from gridpact.core.errors import invariant
from gridpact.core.model import Agreement, MicrogridBid
from gridpact.core.model.microgrids import GreenStep
from gridpact.core.units import QUANTITY_MAX
from gridpact.markets.microgrid.agents.bids import compute_content_change_uwh
from gridpact.markets.microgrid.demand_steps import (
    fit_steps,
    lower_steps,
    with_steps,
    without_steps,
)

if TYPE_CHECKING:
    from gridpact.core.quantize import FloatArray


@dataclass(frozen=True, slots=True)
class ForecastError:
    """Model of the relative generation forecast error, k periods ahead.

    e_1 ~ N(0, first^2) and e_k = e_(k-1) + N(0, growth^2), with an independent path for each target
    period. The forecasts of one period thus form a martingale: each is the previous one plus an
    unpredictable update, and the last update has the deviation `first`. Load errors are half as
    large.

    Ours: our copy of [AEPS22] lacks the formula. With independent forecasts, the average of old
    ones would beat the newest. If k ran over the periods of one forecast, a whole day would be
    biased in one direction, and results would vary too much between seeds.
    """

    first: float
    """Standard deviation of the last forecast's error."""
    growth: float
    """Standard deviation of one period's forecast update."""


PERFECT = ForecastError(0.0, 0.0)
STAND_IN = ForecastError(0.05, 0.009)


class MicrogridSites:
    """Actual profiles, forecasts and storage contents of all microgrids on one day.

    Args:
        truth: each microgrid's bid with its actual load, demand and generation in all T periods.
            With the error `PERFECT`, it can be a finished forecast instead.
        error: the forecast error model.
        seed: random seed. Forecasts depend only on it, the day and the microgrid's index, so two
            markets with the same seed see the same forecasts.
        day: index of the day in its run, from 0.
    """

    def __init__(
        self, truth: Sequence[MicrogridBid], error: ForecastError, seed: int, *, day: int = 0
    ) -> None:
        self.truth = list(truth)
        self.error, self._seeds = error, [seed, day] if day else [seed]
        self.content_uwh = [bid.storage.content_start_uwh for bid in truth]
        self.periods = len(self.truth[0].load_wh)

    def bids(self, period: int) -> list[MicrogridBid]:
        """Return the bids for the window from `period` to the end of the day."""
        return [self._bid(number, period) for number in range(len(self.truth))]

    def _bid(self, number: int, period: int) -> MicrogridBid:
        truth = self.truth[number]
        generation, use = self._errors(number, period)
        load = _apply_errors(truth.load_wh[period:], use)
        stated = _apply_errors(truth.green_demand_wh[period:], use)
        demand = [min(pair) for pair in zip(stated, load, strict=True)]
        steps = [
            GreenStep(_apply_errors(step.energy_wh[period:], use), step.shortage_micro_per_kwh)
            for step in lower_steps(truth)
        ]
        storage = msgspec.structs.replace(truth.storage, content_start_uwh=self.content_uwh[number])
        bid = msgspec.structs.replace(
            without_steps(truth),
            load_wh=load,
            green_demand_wh=demand,
            renewable_wh=_apply_errors(truth.renewable_wh[period:], generation),
            storage=storage,
        )
        return with_steps(bid, fit_steps(steps, stated, demand))

    def _errors(self, number: int, period: int) -> tuple[FloatArray, FloatArray]:
        """Return the relative errors of generation and load, from `period` onwards."""
        periods = self.periods
        rng = np.random.default_rng([*self._seeds, number])
        steps = rng.standard_normal((2, periods, periods))
        sizes = np.r_[self.error.first, np.full(periods - 1, self.error.growth)]
        paths = np.cumsum(steps * sizes, axis=2)
        ahead = np.arange(period, periods)
        generation, use = paths[:, ahead, ahead - period]
        return generation, use / 2

    def follow(self, number: int, agreement: Agreement, charged_wh: int) -> None:
        """Update one storage's content with the agreed discharge and the actual charge."""
        store = self.truth[number].storage
        change_uwh = compute_content_change_uwh(store, charged_wh, agreement.discharge_wh)
        content = self.content_uwh[number] + change_uwh
        inside = store.content_min_uwh <= content <= store.content_max_uwh
        invariant(inside, f"storage {number} would hold {content} micro-Wh")
        self.content_uwh[number] = content


def _apply_errors(energies_wh: Sequence[int], errors: FloatArray) -> list[int]:
    scaled = np.array(energies_wh, np.float64) * np.maximum(0.0, 1.0 + errors)
    return [int(energy) for energy in np.rint(scaled).clip(0, QUANTITY_MAX)]
