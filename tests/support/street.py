"""A cheap scenario for runs with simulated voters."""

from datetime import date


def street(homes=6, days=1, **tables):
    """Return a scenario with one slot a day, in which half of the homes have a PV plant."""
    return {
        "version": 2,
        "name": "street",
        "currency": "EUR",
        "time_zone": "+01:00",
        "first_day": date(2016, 6, 6),
        "days": days,
        "slot_length_s": 86_400,
        "tariff": {"retail": 0.32, "feed_in": 0.08, "network_fee": 0.04},
        "profiles": {"source": "simbench"},
        "network": {"reference": "none"},
        "population": {"homes": homes, "pv_percent": 50, "load_percent": 250},
    } | tables


def offend(does, *numbers, **days):
    return {"members": [f"home-{number}" for number in numbers], "does": does} | days
