"""A microgrid in which Ada's battery stores Sun's generation of 10 to 12 o'clock."""

import re

import pytest
from tests.support.contract_days import DAY, found_market, instruct, list_accepted
from tests.support.node_runs import HOUR_S, at
from tests.support.trading_community import day, run

from gridpact.ledger.rules.transactions import Kind

CAPACITY_KWH, POWER_KW, EFFICIENCY = 20, 3, 0.95


def found_microgrid(parent):
    """Create the community, and stop its clock at 9:30, when the bids for 10:00 are placed."""
    folder = found_market(parent, "microgrid", "--term", "opening=1h")
    battery = f"battery={{capacity_kwh={CAPACITY_KWH}, power_kw={POWER_KW}, midnight_percent=0}}"
    instruct(folder, "m1", "load_kw=[1]", battery)
    instruct(folder, "m2", f"generation_kw={[10 * (hour in {10, 11}) for hour in range(24)]}")
    advance(folder, "09:30")
    return folder


def advance(folder, time):
    run("community", "advance", folder, f"{day(DAY)}T{time}")


def set_up_meter(folder, member, port, broker, *, has_own_key=False, device=None):
    """Give a member a meter reader that publishes to a broker; return its settings file.

    Args:
        device: the downloaded `device.toml` of a member of a sharing community.
    """
    home = folder.parent / member
    home.mkdir()
    address = f"http://127.0.0.1:{port}"
    if device:
        (home / "device.toml").touch(0o600)
        (home / "device.toml").write_text(re.sub("server = .*", f'server = "{address}"', device))
    else:
        run("community", "meter", folder, member, "--server", address, "-o", home / "device.toml")
    slot_minutes = 15 if device else 60
    settings = (
        f'device = "device.toml"\nslot_minutes = {slot_minutes}\n'
        '[source]\ntopic = "tele/meter/SENSOR"\n'
        f'[mqtt]\nhost = "127.0.0.1"\nport = {broker}\nname = "meter"\n'
    )
    if has_own_key:
        run("meter", "key", home / "member.key")
        run("community", "key", folder, "--member", member, "--public-key", home / "member.key")
        settings += '[orders]\nkey = "member.key"\n'
    (home / "meter.toml").write_text(settings)
    return home / "meter.toml"


def read_bid_percents(folder):
    """Return the state of charge from which each of Ada's bids starts, by the slot's hour."""
    return {
        (body.slot_start_s - at(DAY)) // HOUR_S: 100
        * payload.bid.storage.content_start_uwh
        / payload.bid.storage.content_max_uwh
        for body, payload in list_accepted(folder, Kind.BID, "m1")
    }


def expect_percent(measured, charging_hours):
    """Return a state of charge after some hours at full power."""
    gained = 100 * charging_hours * POWER_KW * EFFICIENCY / CAPACITY_KWH
    return pytest.approx(measured + gained, abs=0.06)
