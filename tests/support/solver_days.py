"""The day of `contract_days` in the markets that need a solver."""

import json
import re

from tests.support.community_folder import SUNNY
from tests.support.contract_days import DAY, EXPORT_WH, instruct, list_accepted, to_cents
from tests.support.node_runs import HOUR_S, at
from tests.support.trading_community import run
from tests.support.tutorials import DOCS

from gridpact.ledger.rules.transactions import Kind


def write_example(parent, name):
    """Write one of the manual's files with instructions, and return its path."""
    page = (DOCS / "how-to/dispatch.md").read_text("utf-8")
    (parent / name).write_text(re.search(rf"```toml {name}\n(.*?)```", page, re.DOTALL)[1])
    return parent / name


def promise_sun(folder):
    """Let Sun expect 5 kW from 8 to 16 o'clock, which is more than all members need."""
    instruct(folder, "m2", f"generation_kw={[5 * (hour in SUNNY) for hour in range(24)]}")


def read_schedule(*command):
    """Return the entries of a `schedule` command as (hour, end hour, action, Wh)."""
    return [
        (
            (entry["start_s"] - at(DAY)) // HOUR_S,
            (entry["end_s"] - at(DAY)) // HOUR_S,
            entry["action"],
            entry["energy_wh"],
        )
        for entry in json.loads(run(*command, "--json"))["schedule"]
    ]


def compute_microgrid_line(folder, hours):
    """Return the energy and cents of Ada's trades with Sun, from the bids of both buyers.

    The buyers save 32 - 5 cents per kWh and Sun gives up 8, so each of the three members gains
    a third of 19 cents for every kWh that Sun delivers.
    """
    ada_wh, ben_wh = (
        {
            body.slot_start_s: payload.bid.load_wh[0]
            for body, payload in list_accepted(folder, Kind.BID, member)
        }
        for member in ("m1", "m3")
    )
    energy_wh = amount_nano = 0
    for start_s in (at(DAY, hour) for hour in hours):
        agreed_wh = ada_wh[start_s] + ben_wh[start_s]
        assert agreed_wh > EXPORT_WH
        own_wh = round(EXPORT_WH * ada_wh[start_s] / agreed_wh)
        energy_wh += own_wh
        amount_nano += own_wh * 270_000 - EXPORT_WH * 190_000 // 3
    return energy_wh, to_cents(amount_nano)
