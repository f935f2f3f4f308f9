"""One window of microgrids: their gains from trade, and the payoff of misreporting costs.

Every number is from a clearing with an accepted proof.

Source: [AEPS22], sections 1.1 and 3.1.
"""

from collections.abc import Sequence
from dataclasses import dataclass

import msgspec
import numpy as np

from gridpact.core.model import MicrogridBid
from gridpact.core.model.microgrids import Column, Row
from gridpact.core.units import NANO_PER_CURRENCY, PICO_PER_CURRENCY, WH_PER_KWH
from gridpact.markets.microgrid.exact import Solution, account_of, window_of
from gridpact.markets.microgrid.io.window import MicrogridWindow
from gridpact.papers.aeps22.microgrids.rolling_day import Clearing, clear_checked


@dataclass(frozen=True, slots=True)
class Bargain:
    """Outcome of clearing a whole day at once; lists are by microgrid and money is in currency."""

    alone: list[float]
    """Costs without trade: the disagreement point."""
    after: list[float]
    """Costs with trade and transfers."""
    gains: list[float]
    transfers: list[float]
    net_sales_kwh: list[float]
    """Net sales to the other microgrids over the day; positive for a net seller."""
    traded_kwh: float

    @property
    def surplus(self) -> float:
        """Total saving of all microgrids from trade."""
        return sum(self.gains)


def clear_window(window: MicrogridWindow) -> Clearing:
    """Clear a whole window from the true bids."""
    return clear_checked(window.terms, window.bids)


def bargain_of(clearing: Clearing) -> Bargain:
    """Return each microgrid's costs, gain and net sales under a clearing."""
    proof, plan = clearing.certificate, clearing.plan
    alone = [nano / NANO_PER_CURRENCY for nano in proof.alone_cost_nano]
    transfers = [nano / NANO_PER_CURRENCY for nano in proof.transfer_nano]
    together = [nano / NANO_PER_CURRENCY for nano in proof.cost_nano]
    after = [cost - got for cost, got in zip(together, transfers, strict=True)]
    net_wh = plan[Column.SELL].sum(axis=1) - plan[Column.PURCHASE].sum(axis=1)
    return Bargain(
        alone=alone,
        after=after,
        gains=[before - now for before, now in zip(alone, after, strict=True)],
        transfers=transfers,
        net_sales_kwh=[wh / WH_PER_KWH for wh in net_wh.tolist()],
        traded_kwh=int(plan[Column.SELL].sum()) / WH_PER_KWH,
    )


def without_green(window: MicrogridWindow) -> MicrogridWindow:
    """Return the window with no premium on green energy."""
    return _with_bids(
        window, [msgspec.structs.replace(bid, shortage_micro_per_kwh=0) for bid in window.bids]
    )


@dataclass(frozen=True, slots=True)
class Misreport:
    """Payoff of misreporting a cost to the market, in currency."""

    who: str
    reported: str
    honest: float
    """Gain with a truthful bid."""
    gain: float
    """True gain after the misreport."""

    @property
    def change(self) -> float | None:
        """Relative change of the gain against a truthful bid; None if that gains nothing."""
        return self.gain / self.honest - 1 if self.honest else None


def misreport(window: MicrogridWindow, number: int, permille: int) -> Misreport:
    """Let a microgrid report a scaled green-shortage cost, and value the outcome at true costs."""
    truth = window.bids[number]
    reported = truth.shortage_micro_per_kwh * permille // 1000
    bids = list(window.bids)
    bids[number] = msgspec.structs.replace(truth, shortage_micro_per_kwh=reported)
    honest = clear_window(window)
    manipulated = clear_window(_with_bids(window, bids))
    true_cost = (
        _costs(window, manipulated)[number]
        - manipulated.certificate.transfer_nano[number] / NANO_PER_CURRENCY
    )
    return Misreport(
        who=window.ids[number],
        reported=f"{permille / 1000:g} times its green-shortage cost",
        honest=bargain_of(honest).gains[number],
        gain=honest.certificate.alone_cost_nano[number] / NANO_PER_CURRENCY - true_cost,
    )


def _costs(window: MicrogridWindow, clearing: Clearing) -> list[float]:
    """Compute each microgrid's cost of a plan under a window's bids, before transfers."""
    checked = window_of(window.terms, window.bids)
    microgrids, periods = clearing.plan.shape[1:]
    duals = np.zeros((len(Row), microgrids, periods), np.int64)
    plan = Solution(clearing.plan, duals, np.zeros(periods, np.int64))
    return [pico / PICO_PER_CURRENCY for pico in account_of(checked, plan).costs]


def null_player(window: MicrogridWindow, number: int | None) -> float:
    """Compute the gain of a microgrid that has no load, generation, turbine or storage.

    Args:
        window: the window of the other microgrids.
        number: index of the microgrid that it replaces, or None to add it to the market.
    """
    idle = _scale(window.bids[0], 0, 1)
    bids = list(window.bids)
    if number is None:
        bids.append(idle)
    else:
        bids[number] = idle
    gains = bargain_of(clear_window(_with_bids(window, bids))).gains
    return gains[-1 if number is None else number]


def split_in_two(window: MicrogridWindow, number: int) -> float:
    """Compute the total gain of a microgrid that bids as two halves."""
    half = _scale(window.bids[number], 1, 2)
    bids = [*window.bids, half]
    bids[number] = half
    gains = bargain_of(clear_window(_with_bids(window, bids))).gains
    return gains[number] + gains[-1]


def _scale[Bid: msgspec.Struct](bid: Bid, top: int, bottom: int) -> Bid:
    """Scale a bid's energies by top / bottom; costs per kWh at equal utilisation stay the same."""
    changed: dict[str, object] = {}
    for name in bid.__struct_fields__:
        value = getattr(bid, name)
        if isinstance(value, msgspec.Struct):
            changed[name] = _scale(value, top, bottom)
        elif name == "quadratic_pico_per_wh2":
            changed[name] = value * bottom // top if top else value
        elif name.endswith(("_wh", "_uwh")):
            changed[name] = (np.array(value) * top // bottom).tolist()
    return msgspec.structs.replace(bid, **changed)


def _with_bids(window: MicrogridWindow, bids: Sequence[MicrogridBid]) -> MicrogridWindow:
    """Return the window with other bids; additional microgrids get numbered names."""
    names = [*window.ids, *(f"new-{index}" for index in range(len(window.ids), len(bids)))]
    return MicrogridWindow(tuple(names), window.terms, tuple(bids))
