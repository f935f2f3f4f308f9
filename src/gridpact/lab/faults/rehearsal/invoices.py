"""Recomputation of the energy on a community's invoices from its accepted transactions alone.

Like `slots`, this follows the manual and uses neither the ledger's code nor its state. It covers an
hourly auction that bills the grid operator's files, without changes of membership.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

from gridpact.lab.faults.rehearsal.slots import (
    BUY,
    SELL,
    Item,
    Order,
    Readings,
    Settlement,
    Trade,
    clear_auction,
    correct_slot,
    rank_orders,
    settle_slot,
)

# The recomputation is independent of the product, so it shares not even its constants.
SECONDS_PER_HOUR = 3600
NANO_PER_CENT = 10_000_000
DOCUMENT_KINDS = {BUY: "invoice", SELL: "self_billed"}
Amounts = dict[Item, tuple[int, int]]
"""Energy in Wh and money in nano-currency."""
DayReadings = dict[str, list[tuple[int, int]]]
"""Import and export of each hour in Wh, by member."""


class Transaction(NamedTuple):
    """An accepted transaction. Its kind is named as in the manual, and its time is its block's."""

    kind: str
    sender: str
    time_s: int
    body: Any
    payload: Any


class Row(NamedTuple):
    """A row of an invoice or credit note."""

    quantity_milli: int
    """Quantity in thousandths of its unit, so energy is in Wh."""
    price_micro: int
    cents: int


Key = tuple[str, str, str]
"""The period, member and kind of a document."""


class Recomputation:
    """The market's trades and bills, which follow from its transactions."""

    def __init__(self, transcript: Iterable[Transaction]) -> None:
        self.trades: dict[int, list[Trade]] = {}
        """The trades of each slot that was cleared in time, by its start."""
        self.lapsed: set[int] = set()
        self._market = ""
        self.days: dict[str, range] = {}
        """The starts of each day's slots."""
        self.files: defaultdict[str, DayReadings] = defaultdict(dict)
        """The latest imported readings of each day."""
        self.corrected: set[int] = set()
        """The slots whose readings changed after they were final."""
        self.settlements: dict[int, Settlement] = {}
        """Each slot's result when it became final."""
        self._middle_prices: dict[int, int] = {}
        self._orders: defaultdict[int, dict[str, Order]] = defaultdict(dict)
        self._readings: defaultdict[int, dict[str, tuple[int, int]]] = defaultdict(dict)
        self._bills: defaultdict[str, dict[str, Amounts]] = defaultdict(dict)
        """A day's amounts as last billed in each period, by day and period."""
        self._pending: list[Any] = []
        """Bodies of `bill_day`, which takes effect at the next barrier."""
        for transaction in transcript:
            self._apply(transaction)

    def _apply(self, transaction: Transaction) -> None:
        kind, sender, time_s, body, payload = transaction
        if kind in {"phase", "barrier"}:
            while self._pending:
                request = self._pending.pop(0)
                self._bills[request.day][request.period] = self._sum_day(request.day)
        if kind == "day_tariff":
            tariff = body.tariff
            top = tariff.retail_micro_per_kwh - tariff.network_fee_micro_per_kwh
            self.days[tariff.billing_day] = starts = _list_starts(body.first_start_s, body.slots)
            self._middle_prices |= dict.fromkeys(starts, (tariff.feed_in_micro_per_kwh + top) // 2)
        elif kind == "order":
            self._place(sender, body.slot_start_s, payload)
        elif kind == "order_batch":
            for start_s, order in zip(body.slot_starts_s, payload.orders, strict=True):
                self._place(sender, start_s, order)
        elif kind == "cancel":
            del self._orders[body.slot_start_s][sender]
        elif kind == "reading_batch":
            starts = _list_starts(body.first_start_s, len(payload.readings))
            for start_s, reading in zip(starts, payload.readings, strict=True):
                self._readings[start_s][body.owner] = reading.import_wh, reading.export_wh
        elif kind == "day_energy":
            self.files[body.day][body.participant] = _sum_points(payload.points)
        elif kind == "bill_day":
            self._pending.append(body)
        elif kind == "phase":
            self._market = body.market
            for start_s in _list_starts(body.first_start_s, body.slots):
                self._enter_phase(start_s, body.phase.name, time_s)

    def _place(self, sender: str, start_s: int, order: Any) -> None:
        side = BUY if order.side.name == "BID" else SELL
        prices = order.price_micro_per_kwh, order.limit_micro_per_kwh
        self._orders[start_s][sender] = Order(sender, side, *prices, order.energy_wh)

    def _enter_phase(self, start_s: int, phase: str, time_s: int) -> None:
        if phase == "CLEARED" and time_s >= start_s:
            self.lapsed.add(start_s)
        elif phase == "CLEARED":
            self.trades[start_s] = self._clear(start_s)
        elif phase == "FINAL" and start_s not in self.settlements:
            self.settlements[start_s] = settle_slot(
                self.trades.get(start_s, []), self._readings[start_s], self._middle_prices[start_s]
            )

    def _clear(self, start_s: int) -> list[Trade]:
        orders = list(self._orders[start_s].values())
        return clear_auction(rank_orders(orders, self._market, start_s))

    def _correct(self, start_s: int, readings: Readings) -> Settlement:
        return correct_slot(self.settlements[start_s], readings, self._middle_prices[start_s])

    def _sum_day(self, day: str) -> Amounts:
        energy_wh, money_nano = Counter[Item](), Counter[Item]()
        for hour, start_s in enumerate(self.days[day]):
            settlement, first = self.settlements[start_s], self._readings[start_s]
            readings = first | {member: hours[hour] for member, hours in self.files[day].items()}
            if readings != first:
                self.corrected.add(start_s)
                settlement = self._correct(start_s, readings)
            energy_wh += settlement.energy_wh
            money_nano += settlement.money_nano
        return {item: (energy_wh[item], money_nano[item]) for item in energy_wh}

    def compute_rows(self) -> dict[Key, list[Row]]:
        """Return the rows of energy that each member's invoices and credit notes must have."""
        energy_wh, money_nano = Counter[tuple[str, Item]](), Counter[tuple[str, Item]]()
        for period, item, (line_wh, line_nano) in self._list_lines():
            energy_wh[period, item] += line_wh
            money_nano[period, item] += line_nano
        documents = defaultdict(list)
        for (period, item), row_wh in energy_wh.items():
            price = round_half_up(money_nano[period, item], row_wh)
            row = Row(row_wh, price, round_half_up(row_wh * price, NANO_PER_CENT))
            documents[period, item.member, DOCUMENT_KINDS[item.side]].append(row)
        return dict(documents)

    def _list_lines(self) -> Iterator[tuple[str, Item, tuple[int, int]]]:
        """Yield the billing period, item and (Wh, nano) of every daily bill line and correction."""
        for day, periods in self._bills.items():
            month, invoiced = day[:7], Amounts()
            for period, amounts in periods.items():
                for item in {*invoiced, *amounts}:
                    old, new = invoiced.get(item), amounts.get(item)
                    if old and old != new:
                        yield period, item._replace(part=f"old {month}"), (-old[0], -old[1])
                    if new and old != new:
                        part = item.part if period == month else f"new {month}"
                        yield period, item._replace(part=part), new
                invoiced = amounts


def _list_starts(first_s: int, count: int) -> range:
    return range(first_s, first_s + count * SECONDS_PER_HOUR, SECONDS_PER_HOUR)


def _sum_points(points: Iterable[Any]) -> list[tuple[int, int]]:
    imports, exports = Counter[int](), Counter[int]()
    for point in points:
        imports.update(dict(enumerate(point.taken_wh)))
        exports.update(dict(enumerate(point.given_wh)))
    return [(imports[hour], exports[hour]) for hour in range(24)]


def round_half_up(dividend: int, divisor: int) -> int:
    """Divide, with a half rounded away from zero."""
    size = (2 * abs(dividend) + abs(divisor)) // (2 * abs(divisor))
    return size if (dividend < 0) == (divisor < 0) else -size
