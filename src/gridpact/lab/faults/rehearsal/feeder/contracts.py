"""Recomputation of a bilateral market's invoices, with penalties and sales of certificates.

Like `invoices`, it uses only accepted transactions, and none of the product's code. Sources:
`bilateral-contracts.md`, `scores.md`, `contracts-and-requests.md` and `certificates.md`. It covers
the default rules for fewer than 30 days, if each seller has one buyer and less than 100 kWh a day,
buyers with several contracts fulfil them, all readings are measured and within the grid limits, and
only the last day is corrected.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from gridpact.lab.faults.rehearsal.invoices import (
    NANO_PER_CENT,
    SECONDS_PER_HOUR,
    Amounts,
    Key,
    Recomputation,
    Row,
    Transaction,
    round_half_up,
)
from gridpact.lab.faults.rehearsal.slots import (
    BUY,
    SELL,
    SIDES,
    Item,
    Order,
    Readings,
    Settlement,
    Trade,
    share_again,
    split_pro_rata,
)

FULL_CREDIT_MICRO = 100_000_000
TOLERANCE_PERMILLE, FINE_FLOOR_PERMILLE = 250, 100


class Shortfall(NamedTuple):
    """Contracted energy of one hour that a party has not supplied or consumed."""

    hour: int
    debtor: Order
    creditor: str
    missing_wh: int
    loss_micro_per_kwh: int
    contracted_wh: int


class Round(NamedTuple):
    """A day's penalties, by the readings with which it became final."""

    contracted_wh: Counter[str]
    shortfalls: list[Shortfall]
    fines_nano: Counter[str]
    shares_nano: Counter[str]
    credit_micro: Counter[str]
    """Each member's credit before the day."""


class ContractRecomputation(Recomputation):
    """A bilateral market's contracts, penalties and bills, which follow from its transactions."""

    def __init__(self, transcript: Iterable[Transaction]) -> None:
        self.rounds: dict[str, Round] = {}
        self.credit_micro = Counter[str]()
        self._bands: dict[str, tuple[int, int]] = {}
        """Each day's feed-in tariff, and its retail price less the network fee."""
        self._offers: dict[tuple[str, int], list[int]] = {}
        """Unsold energy by seller and first slot."""
        self._contracts: defaultdict[int, list[Trade]] = defaultdict(list)
        self._books: defaultdict[str, dict[int, Order]] = defaultdict(dict)
        """The bid and the offer for each kind of certificate."""
        self._sales: defaultdict[str, Amounts] = defaultdict(dict)
        """Certificates that were traded, by the day on which they are billed."""
        self._gate_day = ""
        self._deferred: list[Callable[[], None]] = []
        self._penalties: defaultdict[str, Counter[str]] = defaultdict(Counter)
        """Each day's balances of penalties as last billed; + is what the member owes."""
        super().__init__(transcript)

    def _apply(self, transaction: Transaction) -> None:
        kind, sender, _, body, payload = transaction
        while kind in {"phase", "barrier"} and self._deferred:
            self._deferred.pop(0)()
        super()._apply(transaction)
        if kind == "day_tariff":
            tariff = body.tariff
            top = tariff.retail_micro_per_kwh - tariff.network_fee_micro_per_kwh
            self._bands[tariff.billing_day] = tariff.feed_in_micro_per_kwh, top
        elif kind == "binding_offer":
            self._offers[sender, body.first_start_s] = list(payload.energy_wh)
        elif kind == "accept_offer":
            self._deferred.append(lambda: self._sign(sender, body.first_start_s, payload))
        elif kind == "standing_orders":
            for order in payload.orders:
                side, price = BUY if order.side.name == "BID" else SELL, order.price_micro
                self._books[order.good][side] = Order(sender, side, price, price, order.quantity)
        elif kind == "match_books":
            self._deferred.append(self._match_certificates)
        elif kind == "phase":
            self._follow_phase(body)

    def _follow_phase(self, body: Any) -> None:
        last_s = body.first_start_s + (body.slots - 1) * SECONDS_PER_HOUR
        for day, starts in self.days.items():
            if body.phase.name == "CLOSED" and last_s in starts:
                self._gate_day = day
            if starts[-1] in self.settlements and day not in self.rounds:
                self.rounds[day] = self._end_round(day)

    def _sign(self, buyer: str, first_s: int, acceptance: Any) -> None:
        """Contract the overlap of an acceptance and the unsold energy of its offer."""
        seller, price = acceptance.seller, acceptance.price_micro_per_kwh
        unsold_wh = self._offers[seller, first_s]
        for hour, energy_wh in enumerate(map(min, unsold_wh, acceptance.energy_wh, strict=False)):
            if energy_wh:
                unsold_wh[hour] -= energy_wh
                bid = Order(buyer, BUY, price, price, energy_wh)
                trade = Trade(bid, bid._replace(member=seller, side=SELL), energy_wh, 2 * price)
                self._contracts[first_s + hour * SECONDS_PER_HOUR].append(trade)

    def _clear(self, start_s: int) -> list[Trade]:
        return self._contracts[start_s]

    def _correct(self, start_s: int, readings: Readings) -> Settlement:
        """Keep each contract as far as both parties' first and latest readings cover it."""
        energy_wh, money_nano = Counter[Item](), Counter[Item]()
        sources = self._readings[start_s], readings
        for bid, offer, due_wh, _ in self.trades.get(start_s, ()):
            kept_wh = min(due_wh, *(own[o.member][o.side] for own in sources for o in (bid, offer)))
            for order in (bid, offer):
                item = Item(order.member, order.side, "traded")
                energy_wh[item] += kept_wh
                money_nano[item] += kept_wh * order.price_micro_per_kwh
        first, middle_price = self.settlements[start_s], self._middle_prices[start_s]
        return share_again(first, energy_wh, money_nano, readings, middle_price)

    def _match_certificates(self) -> None:
        """Match each book at the limit of the side that is not filled, or else at the midpoint."""
        sales = self._sales[self._gate_day]
        for book in self._books.values():
            if len(book) < len(SIDES):
                continue
            bid, offer = book[BUY], book[SELL]
            traded_wh = min(bid.energy_wh, offer.energy_wh)
            if not traded_wh or bid.price_micro_per_kwh < offer.price_micro_per_kwh:
                continue
            unfilled = [order for order in (bid, offer) if order.energy_wh > traded_wh]
            limits = [order.price_micro_per_kwh for order in unfilled or (bid, offer)]
            for order in (bid, offer):
                book[order.side] = order._replace(energy_wh=order.energy_wh - traded_wh)
                item = Item(order.member, order.side, "certificates")
                sum_wh, sum_nano = sales.get(item, (0, 0))
                sales[item] = sum_wh + traded_wh, sum_nano + traded_wh * sum(limits) // len(limits)

    def _list_shortfalls(self, day: str) -> Iterator[Shortfall]:
        bottom, top = self._bands[day]
        for hour, start_s in enumerate(self.days[day]):
            for bid, offer, energy_wh, _ in self.trades.get(start_s, ()):
                readings, price = self._readings[start_s], bid.price_micro_per_kwh
                missing = [max(0, energy_wh - readings[o.member][o.side]) for o in (bid, offer)]
                for own, other, loss in ((bid, offer, price - bottom), (offer, bid, top - price)):
                    if missing_wh := missing[own.side]:
                        yield Shortfall(hour, own, other.member, missing_wh, loss, energy_wh)

    def _end_round(self, day: str) -> Round:
        """Move each member's credit, and fine those that have missed more than the tolerance."""
        shortfalls = list(self._list_shortfalls(day))
        result = Round(Counter(), shortfalls, Counter(), Counter(), self.credit_micro.copy())
        for start_s in self.days[day]:
            for bid, offer, energy_wh, _ in self.trades.get(start_s, ()):
                result.contracted_wh.update({bid.member: energy_wh, offer.member: energy_wh})
        total_wh, losses = result.contracted_wh.total() // 2, {}
        for member, contracted_wh in result.contracted_wh.items():
            own = [item for item in result.shortfalls if item.debtor.member == member]
            missing_wh, before = sum(item.missing_wh for item in own), self.credit_micro[member]
            if not _is_default(missing_wh, contracted_wh):
                self.credit_micro[member] += (
                    (FULL_CREDIT_MICRO - before) * contracted_wh // total_wh
                )
                continue
            self.credit_micro[member] = before * (contracted_wh - missing_wh) // contracted_wh
            losses[member] = loss_nano = Counter[str]()
            for item in own:
                loss_nano[item.creditor] += item.missing_wh * item.loss_micro_per_kwh
            lost_micro = before - self.credit_micro[member]
            result.fines_nano[member] = _compute_fine_nano(loss_nano.total(), lost_micro)
        compliant = result.contracted_wh.keys() - losses.keys()
        for member, loss_nano in losses.items():
            for creditor, part_nano in split_pro_rata(result.fines_nano[member], loss_nano).items():
                weights = {name: self.credit_micro[name] for name in compliant - {creditor}}
                result.shares_nano.update(split_pro_rata(part_nano, weights))
        return result

    def _sum_penalties(self, day: str) -> Counter[str]:
        """Return each member's amount due for a day, less the refunds from corrections."""
        result, owed_nano = self.rounds[day], Counter[str]()
        left_wh, loss_nano, fines_nano = Counter[str](), Counter[str](), Counter[str]()
        for hour, (member, side, *_), creditor, first_wh, loss, contracted_wh in result.shortfalls:
            settled_wh = self._readings[self.days[day][hour]][member][side]
            due_wh = max(0, first_wh - max(0, self.files[day][member][hour][side] - settled_wh))
            loss_nano[member] += due_wh * loss
            left_wh[member] += due_wh
            covered_wh = self.files[day][creditor][hour][SELL if side == BUY else BUY]
            damages_nano = loss * max(0, due_wh - max(0, contracted_wh - covered_wh))
            owed_nano.update({member: damages_nano, creditor: -damages_nano})
        for member in result.fines_nano:
            before, contracted_wh = result.credit_micro[member], result.contracted_wh[member]
            if _is_default(left_wh[member], contracted_wh):
                after = before * (contracted_wh - left_wh[member]) // contracted_wh
                fines_nano[member] = _compute_fine_nano(loss_nano[member], before - after)
        owed_nano.update(fines_nano)
        if shared_nano := result.shares_nano.total():
            total_nano = shared_nano * fines_nano.total() // result.fines_nano.total()
            owed_nano.subtract(split_pro_rata(total_nano, result.shares_nano))
        return owed_nano

    def _sum_day(self, day: str) -> Amounts:
        self._penalties[day] = self._sum_penalties(day)
        return super()._sum_day(day) | self._sales[day]

    def sum_energy_wh(self, day: str, member: str, side: int) -> int:
        """Return the energy that a member has bought or sold on a day, by the latest readings."""
        amounts = super()._sum_day(day).items()
        return sum(wh for item, (wh, _) in amounts if (item.member, item.side) == (member, side))

    def compute_rows(self) -> dict[Key, list[Row]]:
        """Return the rows of energy and certificates, and each statement of penalties."""
        owed_nano = Counter[Key]()
        for day, balances in self._penalties.items():
            owed_nano.update({(day[:7], name, "penalties"): n for name, n in balances.items()})
        return super().compute_rows() | dict(_list_lump_sums(owed_nano))


def _is_default(missing_wh: int, contracted_wh: int) -> bool:
    return 1000 * missing_wh > TOLERANCE_PERMILLE * contracted_wh


def _compute_fine_nano(loss_nano: int, lost_credit_micro: int) -> int:
    floor_nano = -(-loss_nano * FINE_FLOOR_PERMILLE // 1000)
    return max(floor_nano, loss_nano * lost_credit_micro // FULL_CREDIT_MICRO)


def _list_lump_sums(owed_nano: Mapping[Key, int]) -> Iterator[tuple[Key, list[Row]]]:
    for key, amount_nano in owed_nano.items():
        if cents := round_half_up(amount_nano, NANO_PER_CENT):
            yield key, [Row(1000 if cents > 0 else -1000, abs(cents) * 10_000, cents)]
