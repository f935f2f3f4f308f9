"""Finding registers in the JSON messages of devices."""

import json

import pytest

from gridpact.apps.meter.messages import RegisterFinder, RegisterNames
from gridpact.core.errors import InputError


def sum_registers(messages, **names):
    """Sum the latest value of each register in (topic, message) pairs, in Wh by direction."""
    finder, registers = RegisterFinder(RegisterNames(**names)), {}
    for topic, message in messages:
        data = message if isinstance(message, bytes) else json.dumps(message).encode()
        readings = finder.find(data, topic.split("/"))
        assert not readings.is_doubtful
        registers |= readings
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
        ([("", {"emeters": [PHASE]})], {"import": 1000.4, "export": 20}),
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


@pytest.mark.parametrize(
    ("other", "is_doubtful"),
    [
        ("energy_produced_tariff_1", False),
        ("energy_returned_tariff_1", True),
        ("energy_consumed_tariff_3", True),
    ],
)
def test_single_values_are_judged_once_the_device_has_sent_them_all(other, is_doubtful):
    finder = RegisterFinder(RegisterNames())
    names = ["energy_consumed_tariff_1", other] * 2
    doubts = [finder.find(b"5", ["p1", name, "state"]).is_doubtful for name in names]
    assert doubts == [False, False, is_doubtful, is_doubtful]


def test_the_question_lists_energy_first_and_stays_short():
    message = {f"sensor{index}": index for index in range(100)} | {"Bezug": 7}
    question = RegisterFinder(RegisterNames()).find(json.dumps(message).encode()).question
    assert '"Bezug"' in question
    assert len(question.splitlines()) < 25
