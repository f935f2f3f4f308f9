"""The price at which real and simulated members answer a call for offers."""


def choose_offer_price(suggested: int, factor: float, reserve: int, band: range) -> int:
    """Return a multiple of the suggested price, between the reserve price and the top of the band.

    All prices are in micro-currency per kWh.

    >>> choose_offer_price(200_000, 0.9, 190_000, range(80_000, 270_001))
    190000

    Source: [CESDT23], section 2, step 5. Ours: the formula.
    """
    return min(max(round(suggested * factor), reserve, band[0]), band[-1])
