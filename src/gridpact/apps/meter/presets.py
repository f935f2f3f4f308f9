"""The register names of common devices, and whether those names fix their meaning."""

from typing import NamedTuple


class DeviceType(NamedTuple):
    """The register names used by one type of device."""

    device: str
    unit: str
    imports: tuple[str, ...]
    exports: tuple[str, ...]
    doubt: str = ""
    """Why the names do not fix the meaning. Only a store that has the registers still uses them."""
    is_certain_alone: bool = False
    """Whether the doubt does not apply to a device with a single import register."""


_CLAMPS = "Each clamp of this Shelly may measure the grid connection, a plant or an appliance."
_TOTAL = "Tasmota's ENERGY/Total may be import, import plus export, or import minus export."

DEVICE_TYPES = (
    # Tasmota's manual, "Smart Meter Interface": scripts give these names to OBIS 1.8.0 and 2.8.0.
    DeviceType("Tasmota", "kWh", ("E_in",), ("E_out",)),
    DeviceType("Tasmota", "kWh", ("Total_in",), ("Total_out",)),
    # HomeWizard's API v1, v2, and v1 without totals, as in Home Assistant's sample responses.
    DeviceType("HomeWizard", "kWh", ("total_power_import_kwh",), ("total_power_export_kwh",)),
    DeviceType("HomeWizard", "kWh", ("energy_import_kwh",), ("energy_export_kwh",)),
    DeviceType(
        "HomeWizard",
        "kWh",
        ("total_power_import_t1_kwh", "total_power_import_t2_kwh"),
        ("total_power_export_t1_kwh", "total_power_export_t2_kwh"),
    ),
    # Shelly's Gen2 API: EMData covers the three phases of one connection, EM1Data one clamp.
    DeviceType("Shelly", "Wh", ("total_act",), ("total_act_ret",)),
    DeviceType("Shelly", "Wh", ("total_act_energy",), ("total_act_ret_energy",), _CLAMPS),
    # Shelly Gen1: /status lists all clamps, and even the 3EM's need not be one connection's phases.
    # MQTT sends them one by one, so their number is unknown when the first arrives.
    DeviceType(
        "Shelly",
        "Wh",
        ("emeters/*/total",),
        ("emeters/*/total_returned",),
        _CLAMPS,
        is_certain_alone=True,
    ),
    DeviceType("Shelly", "Wh", ("emeter/*/total",), ("emeter/*/total_returned",), _CLAMPS),
    # DSMR-reader's model DsmrReading: "delivered" is delivered to the customer.
    DeviceType(
        "DSMR-reader",
        "kWh",
        ("electricity_delivered_1", "electricity_delivered_2"),
        ("electricity_returned_1", "electricity_returned_2"),
    ),
    # The sensor names in ESPHome's DSMR example, and in configurations that follow it.
    DeviceType(
        "ESPHome",
        "kWh",
        ("energy_consumed_tariff_1/state", "energy_consumed_tariff_2/state"),
        ("energy_produced_tariff_1/state", "energy_produced_tariff_2/state"),
    ),
    # Tasmota's energy drivers: Total has both directions on an SDM630, and falls on a Shelly 3EM.
    DeviceType("Tasmota", "kWh", ("ENERGY/Total",), ("ENERGY/ExportActive",), _TOTAL),
)
"""Known device types; the first one that matches a device's messages is used."""
