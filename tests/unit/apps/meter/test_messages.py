"""Registers in what devices publish."""

from __future__ import annotations

import json

import pytest

from gridpact.apps.meter.messages import Finder, Names
from gridpact.core.errors import InputError


def found(messages, **names):
    """{direction: Wh} over (topic, message) pairs, the last message of a register counting."""
    finder, registers = Finder(Names(**names)), {}
    for topic, message in messages:
        data = message if isinstance(message, bytes) else json.dumps(message).encode()
        registers |= finder.find(data, topic.split("/"))
    sums = {}
    for register, milliwh in registers.items():
        sums[register.direction.value] = sums.get(register.direction.value, 0) + milliwh / 1000
    return sums


PHASE = {"power": 100.5, "total": 1000.4, "total_returned": 20}


@pytest.mark.parametrize(
    ("messages", "expected"),
    [
        (
            [("tele/m/SENSOR", {"Time": "2026-06-03T10:15:00", "SML": {"E_in": 1.5, "E_out": 2}})],
            {"import": 1500, "export": 2000},
        ),
        ([("tele/m/SENSOR", {"MT175": {"Total_in": 7.25}})], {"import": 7250}),
        (
            [("p1", {"total_power_import_kwh": 3, "total_power_import_t1_kwh": 1})],
            {"import": 3000},
        ),
        (
            [("p1", {"total_power_import_t1_kwh": 1, "total_power_import_t2_kwh": 2})],
            {"import": 3000},
        ),
        (
            [("shelly/status/emdata:0", {"id": 0, "total_act": 1234.56, "total_act_ret": 7})],
            {"import": 1234.56, "export": 7},
        ),
        ([("", {"emeters": [PHASE, PHASE, PHASE]})], {"import": 3001.2, "export": 60}),
        (
            [
                ("dsmr/reading/electricity_returned_1", b"0.5"),
                ("dsmr/reading/electricity_delivered_1", b"1.500"),
                ("dsmr/reading/electricity_delivered_2", b"2"),
                ("dsmr/reading/electricity_currently_delivered", b"0.3"),
            ],
            {"import": 3500, "export": 500},
        ),
        ([("dsmr/json", {"electricity_delivered_1": "1.5"})], {"import": 1500}),
    ],
)
def test_known_devices_need_no_names(messages, expected):
    assert found(messages) == expected


def test_own_names_are_ends_of_places():
    messages = [("home/day", b"1000"), ("home/night", b"500"), ("garden/day", b"9")]
    taken = found(messages, import_=["home/day", "night"], unit="Wh")
    assert taken == {"import": 1500}


@pytest.mark.parametrize(
    "message",
    [b"", b"on", b"nan", b"-5", b"1e99", b"{", b"[" * 100_000, b"true", b"null", b'"1"x', b"\xff"],
)
def test_what_no_register_can_show_is_left_out(message):
    assert found([("meter", message)], import_=["meter"]) == {}


def test_two_devices_under_one_name_are_refused():
    """A plug that measures its own energy, beside the meter."""
    messages = [("tele/plug/SENSOR", {"E_in": 1}), ("tele/meter/SENSOR", {"E_in": 1})]
    with pytest.raises(InputError, match="'E_in' is in tele/plug/SENSOR/E_in and tele/meter/"):
        found(messages)
