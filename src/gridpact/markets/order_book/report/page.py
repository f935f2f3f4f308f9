"""Report sections of order-book markets."""

from dataclasses import asdict
from typing import TYPE_CHECKING

from gridpact.core.model import Scenario, SlotState, TieRule
from gridpact.core.text.amounts import counted, kwh_text, price_text
from gridpact.core.text.markup import joined, tag
from gridpact.core.text.times import slot_text, zone_of
from gridpact.markets.order_book.report.curves import OrderBook, order_book
from gridpact.markets.order_book.report.figure import order_book_figure
from gridpact.simulation.reports.market import MarketReport
from gridpact.simulation.reports.page.elements import (
    Heading,
    Section,
    build_plot_section,
    wide_table,
)

if TYPE_CHECKING:
    from gridpact.simulation.reports.timeline import Timeline

TIE_TEXTS = {
    TieRule.PRO_RATA: "shared in proportion to energy",
    TieRule.TIME: "the earlier order first",
}
NAME, TITLE = "order-book", "One order book"


class OrderBookReport(MarketReport):
    """Report with prices and one order book; subclasses explain their price rule in `pricing`."""

    queues = (
        "Bids queue from the highest price down, offers from the lowest up. They trade as long as "
        "the bid is at least the offer; the shaded area is what both sides gain together."
    )
    """Caption that explains the supply and demand curves."""
    at_the_curves = True
    """Whether the traded volume is given by the intersection of the curves."""
    served_first = ""
    """Description of the priority rule for rationing, if the market ignores the scenario's."""

    @classmethod
    def describe_rules(cls, scenario: Scenario) -> str:
        """Describe the clearing rule and the priority rule."""
        served_first = cls.served_first or f"at equal prices {TIE_TEXTS[scenario.tie]}"
        return f"{super().describe_rules(scenario)}; {served_first}"

    def sections(self, timeline: Timeline) -> list[Section]:
        """Return the prices, and the order book that shows how the market arrives at them."""
        return [*super().sections(timeline), self.book()]

    def details(self, timeline: Timeline) -> list[Section]:
        """Return the gate section if slots have several gates."""
        return [*self.gates()]

    def pricing(self, state: SlotState) -> str:
        """Return the caption that explains the trade prices of the plotted book."""
        return ""

    def book(self) -> Section:
        """Plot the busiest order book with its clearing result."""
        result = self.result
        book = order_book(result)
        if book is None:
            return Section(NAME, TITLE, tag("p", "Nobody placed an order."))
        figure = order_book_figure(book, self.currency, at_the_curves=self.at_the_curves)
        return build_plot_section(
            NAME, TITLE, self._write_caption(book), figure, result.scenario.name
        )

    def gates(self) -> list[Section]:
        """Return a table of totals by gate number, or no section if slots have one gate."""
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
        caption = (
            "Totals over all slots. Members arrive one after another. The unfilled part of an "
            "order stays in the book, and is counted only at the gate at which it was placed."
        )
        return [
            Section(
                "gates", "Gates", joined(tag("p", caption), wide_table("Gates", headings, rows))
            )
        ]

    def summary(self) -> dict[str, object]:
        """Return the totals by gate if slots have several gates."""
        book = self.result.fullest_book
        return {"gates": [asdict(gate) for gate in book.gates]} if book and book.gates else {}

    def _write_caption(self, book: OrderBook) -> str:
        state = book.slot.state
        when = slot_text(book.slot.slot, zone_of(self.result.scenario.time_zone))
        sides = f"{counted(len(book.demand), 'bid')} and {counted(len(book.supply), 'offer')}"
        if state.trades:
            result = f"{sides} made {counted(state.trades, 'trade')}"
            period = "gate" if self.gates() else "slot"
            subject = f"{when}, the {period} that traded most"
            return f"{subject}: {result}. {self.queues} {self.pricing(state)}"
        if book.demand and book.supply:
            return f"{when}: {sides} led to no trade."
        return f"{when}: {sides}, so nobody could trade."
