"""Pairing of sellers with buyers after their quantities have been fixed."""

from collections import defaultdict, deque
from collections.abc import Callable, Hashable, Mapping, Sequence

from gridpact.core.model.preferences import NO_CHOICE, SellerChoice

Kind = Callable[[SellerChoice], Hashable]
"""Function that maps a member to its pairing group, or to None for no group."""


def _local_green_group(buyer: SellerChoice) -> Hashable:
    wants = buyer.preference
    return (wants.area, True) if wants.area and wants.near and wants.green else None


def _local_group(buyer: SellerChoice) -> Hashable:
    wants = buyer.preference
    return wants.area if wants.area and wants.near else None


ROUNDS: tuple[tuple[Kind, Kind], ...] = (
    (lambda seller: (seller.preference.area, seller.is_green), _local_green_group),
    (lambda seller: seller.preference.area, _local_group),
    (lambda seller: seller.is_green, lambda buyer: True if buyer.preference.green else None),
)
"""Seller and buyer groupings per pairing round; a buyer is served by sellers of the same group."""


def partners(
    sold: Sequence[tuple[str, int]],
    bought: Sequence[tuple[str, int]],
    members: Mapping[str, SellerChoice],
) -> list[tuple[int, int, int]]:
    """Pair sold energy with bought energy.

    Buyers that prefer local green energy are served first, then those that prefer local energy,
    then those that prefer green energy. The remainder is paired in queue order.

    >>> partners([("ann", 5), ("bob", 5)], [("cem", 4), ("dia", 6)], {})
    [(0, 0, 4), (0, 1, 1), (1, 1, 5)]

    Args:
        sold: pairs of seller and Wh, in queue order.
        bought: pairs of buyer and Wh, with the same total.
        members: pairing criteria; an omitted member has no preference.

    Returns:
        Triples (index in `sold`, index in `bought`, Wh) that cover every Wh exactly once.
    """
    selling, buying = [wh for _, wh in sold], [wh for _, wh in bought]
    sellers = [members.get(name, NO_CHOICE) for name, _ in sold]
    buyers = [members.get(name, NO_CHOICE) for name, _ in bought]
    pairings: list[tuple[int, int, int]] = []

    def pair_groups(groups: Sequence[Hashable], wanted: Sequence[Hashable]) -> None:
        queues: defaultdict[Hashable, deque[int]] = defaultdict(deque)
        for seller, group in enumerate(groups):
            if selling[seller]:
                queues[group].append(seller)
        for buyer, group in enumerate(wanted):
            queue = queues[group] if group is not None else ()
            while queue and buying[buyer]:
                seller = queue[0]
                energy_wh = min(selling[seller], buying[buyer])
                pairings.append((seller, buyer, energy_wh))
                selling[seller] -= energy_wh
                buying[buyer] -= energy_wh
                if not selling[seller]:
                    queue.popleft()

    if any(choice.preference.near or choice.preference.green for choice in buyers):
        for group_of_seller, group_of_buyer in ROUNDS:
            pair_groups(
                [group_of_seller(choice) for choice in sellers],
                [group_of_buyer(choice) for choice in buyers],
            )
    pair_groups([True] * len(sold), [True] * len(bought))
    return pairings
