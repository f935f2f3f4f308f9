"""Reference model of the allowance registry, using dictionaries, fractions and single units.

It predicts each verdict and the resulting holdings. From the product it uses only the verdict names
and the policy parameters.
"""

from collections import Counter
from fractions import Fraction
from math import ceil, floor

from gridpact.core.model import Side, Verdict
from gridpact.ledger.allowances.types import CycleState, SchemeRules

NANO = 1000
"""Nano units per micro unit of currency."""
Row = Counter[str]
"""A member's counters by name."""


class Model:
    """Model of one scheme with reported emissions."""

    def __init__(self, members: list[str], rules: SchemeRules, money_nano: int) -> None:
        self.rules = rules
        self.rows: dict[str, Row] = {}
        self.rests = Counter[str]()
        """Each obliged member's emissions below one allowance, carried from the last cycle."""
        self.money = dict.fromkeys(members, money_nano)
        self.fund = 0
        self.number, self.state = 0, CycleState.CLOSED
        self.parts: dict[str, int] = {}
        self.emitted: dict[str, int] = {}
        self.gifts: list[tuple[str, str, int]] = []
        self.book: list[tuple[str, Side, int, int, int]] = []
        """(owner, side, price, quantity, nonce)"""
        self.matchings = 0
        self.traded = self.turnover_nano = 0
        self.fines: dict[str, int] = {}
        self.banked = 0

    # Members

    def free(self, member: str) -> int:
        row = self.rows.get(member, Row())
        return row["held"] - row["locked"]

    def surrender(self, member: str, cycle: int, quantity: int) -> Verdict:
        if cycle != self.number:
            closed = 1 <= cycle < self.number
            return Verdict.CYCLE_STATE_WRONG if closed else Verdict.UNKNOWN_CYCLE
        if self.state != CycleState.VERIFIED:
            open_ = self.state == CycleState.OPEN
            return Verdict.EMISSIONS_UNVERIFIED if open_ else Verdict.CYCLE_STATE_WRONG
        if quantity > self.free(member):
            return Verdict.HOLDING_SHORT
        row = self.rows[member]
        if row["surrendered"] + quantity > row["due"]:
            return Verdict.SURRENDER_TOO_MUCH
        row.update(held=-quantity, surrendered=quantity)
        return Verdict.ACCEPTED

    def cancel(self, member: str, quantity: int) -> Verdict:
        if quantity > self.free(member):
            return Verdict.HOLDING_SHORT
        self.rows[member].update(held=-quantity, cancelled=quantity)
        return Verdict.ACCEPTED

    def give(self, member: str, other: str, quantity: int) -> Verdict:
        if quantity > self.free(member):
            return Verdict.HOLDING_SHORT
        self.rows[member].update(locked=quantity)
        self.gifts.append((member, other, quantity))
        return Verdict.ACCEPTED

    def order(self, member: str, side: Side, price: int, quantity: int, nonce: int) -> Verdict:
        worth_nano = price * quantity * NANO
        if side == Side.BID and worth_nano > self.money[member]:
            return Verdict.INSUFFICIENT_FUNDS
        if side == Side.OFFER and quantity > self.free(member):
            return Verdict.HOLDING_SHORT
        if any(owner == member and its != side for owner, its, *_ in self.book):
            return Verdict.OTHER_SIDE
        if side == Side.BID:
            self.money[member] -= worth_nano
        else:
            self.rows[member].update(locked=quantity)
        self.book.append((member, side, price, quantity, nonce))
        return Verdict.ACCEPTED

    def take_back(self, member: str, nonce: int) -> Verdict:
        for order in self.book:
            if (order[0], order[4]) == (member, nonce):
                self._free(order)
                self.book.remove(order)
                return Verdict.ACCEPTED
        return Verdict.UNKNOWN_ORDER

    def _free(self, order: tuple[str, Side, int, int, int]) -> None:
        owner, side, price, quantity, _ = order
        if side == Side.BID:
            self.money[owner] += price * quantity * NANO
        else:
            self.rows[owner].update(locked=-quantity)

    # A barrier

    def barrier(self) -> None:
        """Apply pending transfers, then run the requested matchings."""
        for member, other, quantity in self.gifts:
            self.rows[member].update(locked=-quantity)
            self._move(member, other, quantity)
        self.gifts.clear()
        for _ in range(self.matchings):
            self._match()
        self.matchings = 0

    def _move(self, seller: str, buyer: str, quantity: int) -> None:
        self.rows[seller].update(held=-quantity, sent=quantity)
        self.rows.setdefault(buyer, Row()).update(held=quantity, received=quantity)

    def _match(self) -> None:
        """Match single units, highest bid against lowest offer, while they cross."""
        places = {
            (owner, nonce): i
            for i, (owner, *_, nonce) in enumerate(sorted(self.book, key=lambda o: (o[0], o[4])))
        }

        def units(side: Side) -> list[tuple[int, str, int]]:
            sign = -1 if side == Side.BID else 1
            wanted = [order for order in self.book if order[1] == side]
            wanted.sort(key=lambda order: (sign * order[2], places[order[0], order[4]]))
            return [(price, owner, nonce) for owner, _, price, n, nonce in wanted for _ in range(n)]

        bids, offers = units(Side.BID), units(Side.OFFER)
        count = sum(bid[0] >= offer[0] for bid, offer in zip(bids, offers, strict=False))
        if not count:
            return
        least = max([offers[count - 1][0], *(bid[0] for bid in bids[count:])])
        most = min([bids[count - 1][0], *(offer[0] for offer in offers[count:])])
        price = (least + most) // 2
        left = {(owner, nonce): n for owner, _, _, n, nonce in self.book}
        for (bid, buyer, bought), (_, seller, sold) in zip(
            bids[:count], offers[:count], strict=True
        ):
            self.money[buyer] += (bid - price) * NANO
            self.money[seller] += price * NANO
            self.rows[seller].update(locked=-1, paid=-price * NANO)
            self._move(seller, buyer, 1)
            self.rows[buyer].update(paid=price * NANO)
            left[buyer, bought] -= 1
            left[seller, sold] -= 1
        if self.state != CycleState.CLOSED:
            self.traded += count
            self.turnover_nano += count * price * NANO
        self.book = [
            (owner, side, its, left[owner, nonce], nonce)
            for owner, side, its, _, nonce in self.book
            if left[owner, nonce]
        ]

    # The authority; each is followed by a barrier

    def open(self, budget: int) -> Verdict:
        """Open a cycle; the members' allocations must sum to the budget."""
        if self.state != CycleState.CLOSED:
            return Verdict.CYCLE_STATE_WRONG
        if not self.parts or sum(self.parts.values()) != budget:
            return Verdict.ALLOCATION_WRONG
        for member, quantity in self.parts.items():
            row = self.rows.setdefault(member, Row())
            row.update(allocated=quantity, held=quantity, obliged=1)
        self.parts, self.emitted = {}, {}
        self.number, self.state = self.number + 1, CycleState.OPEN
        self.traded = self.turnover_nano = 0
        return Verdict.ACCEPTED

    def verify(self) -> Verdict:
        if self.state != CycleState.OPEN:
            return Verdict.CYCLE_STATE_WRONG
        obliged = {member for member, row in self.rows.items() if row["obliged"]}
        if obliged - self.emitted.keys():
            return Verdict.EMISSIONS_MISSING
        rests, self.rests = self.rests, Counter()
        for member, row in self.rows.items():
            row["due"] = row["owed"]
            if member in obliged:
                emitted, unit = self.emitted[member], self.rules.unit_ug
                self.rests[member] = rests[member]
                if emitted >= self.rules.threshold * unit:
                    whole = emitted + rests[member]
                    row["due"] += floor(Fraction(whole, unit))
                    self.rests[member] = whole % unit
        self.state = CycleState.VERIFIED
        return Verdict.ACCEPTED

    def close(self) -> Verdict:
        if self.state != CycleState.VERIFIED:
            return Verdict.CYCLE_STATE_WRONG
        for order in self.book:
            self._free(order)
        self.book = []
        rules, rows, self.rows = self.rules, self.rows, {}
        price = rules.fine_micro
        if self.traded:
            average = Fraction(self.turnover_nano, self.traded * NANO)
            price = max(price, ceil(average * Fraction(rules.fine_price_permille, 1000)))
        self.fines, lapsed = {}, {}
        for member, row in sorted(rows.items()):
            if rules.automatic:
                used = min(row["held"], row["due"] - row["surrendered"])
                row.update(held=-used, surrendered=used)
            missing = row["due"] - row["surrendered"]
            self.fines[member] = missing * price * NANO
            keeps = min(row["held"] * rules.banked_permille // 1000, rules.banked_max)
            lapsed[member] = row["held"] - keeps
            owed = missing * rules.owed_permille // 1000
            if keeps or owed:
                self.rows[member] = Row(carried=keeps, held=keeps, owed=owed)
        self.banked = sum(row["carried"] for row in self.rows.values())
        pool = sum(self.fines.values())
        shares = shared_out(pool, lapsed) if rules.shared else {}
        for member, fine in self.fines.items():
            self.money[member] += shares.get(member, 0) - fine
        self.fund += pool - sum(shares.values())
        self.state = CycleState.CLOSED
        return Verdict.ACCEPTED


def shared_out(pool: int, weights: dict[str, int]) -> dict[str, int]:
    """Split a pool by largest remainder, with ties by id; return {} if all weights are 0."""
    whole = sum(weights.values())
    if not whole:
        return {}
    exact = {name: Fraction(pool * weight, whole) for name, weight in weights.items() if weight}
    parts = {name: floor(share) for name, share in exact.items()}
    by_rest = sorted(exact, key=lambda name: (parts[name] - exact[name], name))
    for name in by_rest[: pool - sum(parts.values())]:
        parts[name] += 1
    return parts
