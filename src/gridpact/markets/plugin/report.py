"""What reports say of markets of other packages."""

from __future__ import annotations

from gridpact.markets.order_book.report.page import OrderBookReport


class AddedReport(OrderBookReport):
    """One book with its trades; who trades with whom is the other package's to say."""

    at_the_curves = False
