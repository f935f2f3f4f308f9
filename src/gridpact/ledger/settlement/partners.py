"""Who delivers to whom, once it is settled how much everybody sells and buys."""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Callable, Hashable, Mapping, Sequence

from gridpact.core.model.preferences import NO_CHOICE, SellerChoice

Kind = Callable[[SellerChoice], Hashable]
"""Put members into groups; None stands for no group."""


def _both(buyer: SellerChoice) -> Hashable:
    wants = buyer.preference
    return (wants.area, True) if wants.area and wants.near and wants.green else None


def _near(buyer: SellerChoice) -> Hashable:
    wants = buyer.preference
    return wants.area if wants.area and wants.near else None


ROUNDS: tuple[tuple[Kind, Kind], ...] = (
    (lambda seller: (seller.preference.area, seller.is_green), _both),
    (lambda seller: seller.preference.area, _near),
    (lambda seller: seller.is_green, lambda buyer: True if buyer.preference.green else None),
)
"""Groups of sellers and of buyers: in each round buyers get energy from the group of their own."""


def partners(
    sold: Sequence[tuple[str, int]],
    bought: Sequence[tuple[str, int]],
    members: Mapping[str, SellerChoice],
) -> list[tuple[int, int, int]]:
    """Pair what was sold with what was bought.

    First those who want near and green energy get what is both, then those who want it near, then
    those who want it green. Whatever is left goes from queue to queue, and so does everything where
    nobody wants anything.

    >>> partners([("ann", 5), ("bob", 5)], [("cem", 4), ("dia", 6)], {})
    [(0, 0, 4), (0, 1, 1), (1, 1, 5)]

    Args:
        sold: seller and Wh, in the order of the queue.
        bought: buyer and Wh, with the same sum.
        members: who is missing wants nothing.
    Returns:
        (place among `sold`, place among `bought`, Wh), each Wh of both in one of them.
    """
    selling, buying = [wh for _, wh in sold], [wh for _, wh in bought]
    sellers = [members.get(name, NO_CHOICE) for name, _ in sold]
    buyers = [members.get(name, NO_CHOICE) for name, _ in bought]
    found: list[tuple[int, int, int]] = []

    def meet(groups: Sequence[Hashable], wanted: Sequence[Hashable]) -> None:
        queues: defaultdict[Hashable, deque[int]] = defaultdict(deque)
        for seller, group in enumerate(groups):
            if selling[seller]:
                queues[group].append(seller)
        for buyer, group in enumerate(wanted):
            queue = queues[group] if group is not None else ()
            while queue and buying[buyer]:
                seller = queue[0]
                energy_wh = min(selling[seller], buying[buyer])
                found.append((seller, buyer, energy_wh))
                selling[seller] -= energy_wh
                buying[buyer] -= energy_wh
                if not selling[seller]:
                    queue.popleft()

    if any(one.preference.near or one.preference.green for one in buyers):
        for group_of_seller, group_of_buyer in ROUNDS:
            meet([group_of_seller(one) for one in sellers], [group_of_buyer(one) for one in buyers])
    meet([True] * len(sold), [True] * len(bought))
    return found
