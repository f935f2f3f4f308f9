"""Sharing of the gains from trade: surplus, transfers and pairwise flows.

Costs are in pico-currency. Transfers are in nano-currency, and positive when received.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from gridpact.core.errors import invariant
from gridpact.core.units import PICO_PER_NANO, split_by_largest_remainder
from gridpact.markets.microgrid.exact.account import Account


@dataclass(frozen=True, slots=True)
class Bargain:
    """Savings from trade and the resulting transfers; lists are by microgrid."""

    savings_pico: list[int]
    """Savings over the window, before transfers; may be negative."""
    first_savings_pico: list[int]
    """Savings in the first period, which is the only one that a rolling market executes."""
    transfer_nano: list[int]
    first_transfer_nano: list[int]

    @property
    def surplus_pico(self) -> int:
        """Total savings of all microgrids over the window."""
        return sum(self.savings_pico)


def bargain_of(alone: Account, together: Account, weights: Sequence[int]) -> Bargain:
    """Split the surplus of a window and of its first period by weights."""
    savings = savings_pico(alone.costs, together.costs)
    first = savings_pico(alone.first_costs, together.first_costs)
    return Bargain(savings, first, transfers_nano(savings, weights), transfers_nano(first, weights))


def savings_pico(before: Sequence[int], after: Sequence[int]) -> list[int]:
    """Return each microgrid's savings between two costs, before transfers.

    Applied to stand-alone and joint costs, this gives the savings that a bargain shares. Applied to
    the remaining savings of one window and of the next, which starts from the state actually
    reached, it gives the savings of the period between them. These sum to the whole day's savings,
    which the first periods of rolling windows need not.

    Source: [AEPS22], eq. (13). Ours: the second use; we read (18) as paying by first periods.
    """
    return [first - second for first, second in zip(before, after, strict=True)]


def transfers_nano(savings: Sequence[int], weights: Sequence[int]) -> list[int]:
    """Compute the transfers that leave each microgrid its weight's share of the surplus.

    With surplus S, the sum of all savings, microgrid i receives w_i S / sum w - saving_i. Transfers
    are rounded to nano by the largest-remainder method, with ties in the given order. They sum to
    exactly 0, and each is within one nano of its exact value. If S < 0, as it may be for a single
    period, all microgrids share the loss by the same rule.

    Args:
        savings: each microgrid's savings in pico-currency.
        weights: each microgrid's bargaining weight; non-negative and not all 0.

    >>> transfers_nano([3_000_000, 1_000_000, -1_000_000], [1, 1, 1])
    [-2000, 0, 2000]

    Source: [AEPS22], eq. (18), of which this is the closed form. Ours: weights, rounding.
    """
    invariant(all(weight >= 0 for weight in weights), "a negative weight")
    invariant(sum(weights) > 0, "all weights are zero")
    total_weight = sum(weights)
    surplus = sum(savings)
    divisor = total_weight * PICO_PER_NANO
    exact = [
        weight * surplus - total_weight * saving
        for weight, saving in zip(weights, savings, strict=True)
    ]
    transfers = [amount // divisor for amount in exact]
    order = sorted(range(len(exact)), key=lambda i: (-(exact[i] % divisor), i))
    for i in order[: -sum(transfers)]:
        transfers[i] += 1
    return transfers


def flows_wh(sales: Sequence[int], purchases: Sequence[int]) -> list[list[int]]:
    """Return one period's pro-rata flows from each microgrid (row) to each (column).

    The real-valued rule is sale x purchase / total. Starting with the largest seller, each sale is
    split over the buyers' remaining purchases by largest remainder, so all row and column sums are
    exact. Ties between equal energies are broken in the given order.

    >>> flows_wh([30, 10, 0], [0, 0, 40])
    [[0, 0, 30], [0, 0, 10], [0, 0, 0]]

    Ours: the pairs, which our copy of [AEPS22] leaves open.
    """
    invariant(sum(sales) == sum(purchases), "sales and purchases differ")
    flows = [[0] * len(purchases) for _ in sales]
    lacking = list(purchases)
    buyers = sorted(range(len(purchases)), key=lambda j: (-purchases[j], j))
    for seller in sorted(range(len(sales)), key=lambda i: (-sales[i], i)):
        if sales[seller] == 0:
            break
        parts = split_by_largest_remainder(sales[seller], [lacking[j] for j in buyers])
        for buyer, part in zip(buyers, parts, strict=True):
            flows[seller][buyer] = part
            lacking[buyer] -= part
    return flows
