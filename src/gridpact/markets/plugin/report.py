"""Report of the markets that plug-ins provide."""

from gridpact.markets.order_book.report.page import OrderBookReport


class AddedReport(OrderBookReport):
    """Order-book report that assumes nothing about the plug-in's matching rule."""

    at_the_curves = False
