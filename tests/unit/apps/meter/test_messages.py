"""Finding registers in the JSON messages of devices."""

from __future__ import annotations

import json

import pytest

from gridpact.apps.meter.messages import RegisterFinder, RegisterNames
from gridpact.core.errors import InputError


def sum_registers(messages, **names):
    """Sum the latest value of each register in (topic, message) pairs, in Wh by direction."""
    finder, registers = RegisterFinder(RegisterNames(**names)), {}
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
def test_known_devices_are_recognised_without_settings(messages, expected):
    assert sum_registers(messages) == expected


def test_configured_names_match_path_suffixes():
    messages = [("home/day", b"1000"), ("home/night", b"500"), ("garden/day", b"9")]
    totals = sum_registers(messages, import_=["home/day", "night"], unit="Wh")
    assert totals == {"import": 1500}


@pytest.mark.parametrize(
    "message",
    [b"", b"on", b"nan", b"-5", b"1e99", b"{", b"[" * 100_000, b"true", b"null", b'"1"x', b"\xff"],
)
def test_invalid_register_values_are_ignored(message):
    assert sum_registers([("meter", message)], import_=["meter"]) == {}


def test_ambiguous_register_name_is_rejected():
    """A smart plug publishes a register with the same name as the meter's."""
    messages = [("tele/plug/SENSOR", {"E_in": 1}), ("tele/meter/SENSOR", {"E_in": 1})]
    with pytest.raises(InputError, match="'E_in' matches both tele/plug/SENSOR/E_in and tele/"):
        sum_registers(messages)
