"""Small hourly scenarios of homes with a constant load, and PV from 10:00 to 14:00."""

import datetime as dt

import numpy as np
import polars as pl

START = dt.datetime(2025, 5, 5, tzinfo=dt.UTC)


def build_scenario(homes, market, days=1, **tables):
    """Return a scenario with a week of history. Each home gives `load` and `pv` in kW."""
    hours = np.arange(24 * (7 + days))
    shapes = {"load": np.ones(len(hours)), "pv": 1.0 * np.isin(hours % 24, range(10, 14))}
    columns = {"time": [START + dt.timedelta(hours=hour) for hour in hours.tolist()]}
    participants = []
    for name, home in homes.items():
        series = {key: f"{key}_{name}" for key in shapes if key in home}
        columns |= {column: home[key] * shapes[key] for key, column in series.items()}
        participants.append({"id": name} | home | series)
    return {
        "version": 2,
        "name": "street",
        "currency": "EUR",
        "time_zone": "UTC",
        "first_day": START.date() + dt.timedelta(7),
        "days": days,
        "slot_length_s": 3600,
        "market": {"mechanism": market},
        "tariff": {"retail": 0.32, "feed_in": 0.08, "network_fee": 0.05},
        "profiles": {"frame": pl.DataFrame(columns), "unit": "kwh"},
        "participant": participants,
    } | tables


def list_members(run):
    """Return each member's row of results, by id."""
    return {row["participant"]: row for row in run.members.to_dicts()}
