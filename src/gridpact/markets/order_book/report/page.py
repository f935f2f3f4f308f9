"""The parts of a page that markets with an order book add."""

from __future__ import annotations

from dataclasses import asdict
from typing import TYPE_CHECKING

from gridpact.core.model import SlotState, TieRule
from gridpact.core.text.amounts import counted, kwh_text, price_text
from gridpact.core.text.markup import joined, tag
from gridpact.core.text.times import slot_text, zone_of
from gridpact.markets.order_book.report.curves import OrderBook, order_book
from gridpact.markets.order_book.report.figure import order_book_figure
from gridpact.simulation.reports.market import MarketReport
from gridpact.simulation.reports.page.elements import Heading, Section, plotted, wide_table

if TYPE_CHECKING:
    from gridpact.simulation.reports.timeline import Timeline

TIE_TEXTS = {
    TieRule.PRO_RATA: "shared in proportion to energy",
    TieRule.TIME: "the earlier order first",
}
NAME, TITLE = "order-book", "One order book"


class OrderBookReport(MarketReport):
    """Prices, and one book among the details; a market says in `pricing` what its trades cost."""

    queues = (
        "Bids queue from the highest price down, offers from the lowest up. They trade as long as "
        "the bid is at least the offer; the shaded area is what both sides gain together."
    )
    """What the drawn curves mean."""
    at_the_curves = True
    """Whether members trade as far as the curves overlap."""

    @property
    def rules(self) -> str:
        """Say by what rule it clears, and who is served first."""
        return f"{super().rules}; {self.served_first}"

    @property
    def served_first(self) -> str:
        """Say who is served first where energy is short."""
        return f"at equal prices {TIE_TEXTS[self.tie]}"

    @property
    def tie(self) -> TieRule:
        """Who is served first among equal prices."""
        return self.result.scenario.tie

    def details(self, timeline: Timeline) -> list[Section]:
        """Write one order book, and the gates where slots have several."""
        return [self.book(), *self.gates()]

    def pricing(self, state: SlotState) -> str:
        """Explain in sentences what the trades of the drawn book cost."""
        return ""

    def book(self) -> Section:
        """Draw the fullest order book with its clearing."""
        result = self.result
        book = order_book(result)
        if book is None:
            return Section(NAME, TITLE, tag("p", "Nobody placed an order."))
        figure = order_book_figure(book, self.currency, at_the_curves=self.at_the_curves)
        return plotted(NAME, TITLE, self._words(book), figure, result.scenario.name)

    def gates(self) -> list[Section]:
        """Write what first gates came to, second gates, and so on; nothing where slots have one."""
        gates = self.result.fullest_book.gates if self.result.fullest_book else ()
        if not gates:
            return []
        headings = (
            Heading("Gate"),
            Heading("Orders"),
            Heading("Trades"),
            Heading("Traded", "kWh"),
            Heading("Mean price", f"{self.currency}/kWh"),
        )
        rows = [
            (
                str(number),
                str(gate.orders),
                str(gate.trades),
                kwh_text(gate.traded_wh),
                price_text(gate.turnover_nano // gate.traded_wh) if gate.traded_wh else "",
            )
            for number, gate in enumerate(gates, start=1)
        ]
        words = (
            "Of all slots together. Members come one after the other. What is left of an order "
            "rests, and counts at its first gate."
        )
        return [
            Section("gates", "Gates", joined(tag("p", words), wide_table("Gates", headings, rows)))
        ]

    def summary(self) -> dict[str, object]:
        """Give the gates where slots have several."""
        book = self.result.fullest_book
        return {"gates": [asdict(gate) for gate in book.gates]} if book and book.gates else {}

    def _words(self, book: OrderBook) -> str:
        state = book.slot.state
        when = slot_text(book.slot.slot, zone_of(self.result.scenario.time_zone))
        sides = f"{counted(len(book.demand), 'bid')} and {counted(len(book.supply), 'offer')}"
        if state.trades:
            made = f"{sides} made {counted(state.trades, 'trade')}"
            what = "gate" if self.gates() else "slot"
            most = f"{when}, the {what} that traded most"
            return f"{most}: {made}. {self.queues} {self.pricing(state)}"
        if book.demand and book.supply:
            return f"{when}: {sides} found no price in common."
        return f"{when}: {sides}, so nobody could trade."
