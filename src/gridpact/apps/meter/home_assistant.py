"""MQTT discovery and state messages that add a meter to Home Assistant without configuration."""

import re
from datetime import UTC, datetime
from typing import Any

from msgspec.structs import asdict

from gridpact.apps.client.outlook import Outlook, Setpoints
from gridpact.apps.meter.overview import Overview
from gridpact.core.version import __version__
from gridpact.operations.agents.history import Direction

PREFIX = "homeassistant"
ONLINE, OFFLINE = "online", "offline"
HEARTBEAT_S = 15.0
"""The state is published at this interval even if no reading arrives."""
_SURPLUS = {"icon": "mdi:solar-power", "expire_after": 90}
"""Options of the surplus sensor, which becomes unavailable after 90 s without a heartbeat."""
_ENERGY = {
    "device_class": "energy",
    "state_class": "total_increasing",
    "unit_of_measurement": "kWh",
}
_EXPECTED = {"device_class": "energy", "unit_of_measurement": "kWh", "icon": "mdi:crystal-ball"}
_POWER = {"device_class": "power", "state_class": "measurement", "unit_of_measurement": "W"}
ENTITIES: dict[str, tuple[str, str, dict[str, Any]]] = {
    "import": ("sensor", "Grid import", _ENERGY),
    "export": ("sensor", "Grid export", _ENERGY),
    "surplus": ("binary_sensor", "Surplus now", _SURPLUS),
    "expected_import": ("sensor", "Import forecast, 24 h", _EXPECTED),
    "expected_export": ("sensor", "Export forecast, 24 h", _EXPECTED),
    "base_load": ("sensor", "Base load", _POWER),
    "cost": ("sensor", "Cost today", {"device_class": "monetary"}),
    "gained": ("sensor", "Savings from sharing today", {"device_class": "monetary"}),
    "cheapest_start": ("sensor", "Best time for 2 kWh", {"device_class": "timestamp"}),
}
"""Component, name and further discovery options of each entity, by its key in the state."""
_SETPOINT = {"device_class": "power", "unit_of_measurement": "kW", "expire_after": 90}
"""A setpoint becomes unavailable like the surplus, so that no device keeps following an old one."""
_PRICE = {"icon": "mdi:cash", "suggested_display_precision": 3}
_SCHEDULE = {
    "battery_kw": ("sensor", "Battery setpoint", _SETPOINT),
    "load_kw": ("sensor", "Load setpoint", _SETPOINT),
    "generator_kw": ("sensor", "Generator setpoint", _SETPOINT),
}
_LIMITS = {
    "import_limit_kw": ("sensor", "Import limit", _SETPOINT),
    "export_limit_kw": ("sensor", "Export limit", _SETPOINT),
}
_PRICES = {
    "import_price": ("sensor", "Import price", _PRICE),
    "local_price": ("sensor", "Local price", _PRICE),
    "export_price": ("sensor", "Export price", _PRICE),
}


def get_state_topic(name: str) -> str:
    """Return the topic under which a meter publishes its state."""
    return f"gridpact/{_sanitize(name)}"


def build_discovery(
    name: str, currency: str, outlook: Outlook | None = None
) -> dict[str, dict[str, Any]]:
    """Return the retained discovery message of each entity, by topic.

    Args:
        outlook: adds the entities for the values that this community provides.
    """
    node_id, state_topic = _sanitize(name), get_state_topic(name)
    entities = dict(ENTITIES)
    if outlook is not None:
        entities |= _PRICES | {"time": ("sensor", "Outlook", _describe_outlook(state_topic))}
        entities |= {} if outlook.schedule is None else _SCHEDULE
        entities |= {} if outlook.limits is None else _LIMITS
        if outlook.spare_power is not None:
            entities["spare_power_kw"] = "sensor", "Spare power", _SETPOINT
        if outlook.battery_plan is not None or outlook.schedule is not None:
            entities["battery_mode"] = "sensor", "Battery mode", _describe_mode(state_topic)
    device = {
        "identifiers": [f"gridpact_{node_id}"],
        "name": f"gridpact {name}",
        "manufacturer": "gridpact",
        "sw_version": __version__,
    }
    messages = {}
    for key, (component, title, options) in entities.items():
        message: dict[str, Any] = {
            "name": title,
            "unique_id": f"gridpact_{node_id}_{key}",
            "state_topic": state_topic,
            "value_template": "{{ value_json." + key + " }}",
            "availability_topic": f"{state_topic}/status",
            "device": device,
            **options,
        }
        if options.get("device_class") == "monetary":
            message["unit_of_measurement"] = currency
        elif outlook is not None and key in _PRICES:
            message["unit_of_measurement"] = f"{outlook.currency}/kWh"
        messages[f"{PREFIX}/{component}/gridpact_{node_id}/{key}/config"] = message
    return messages


def _describe_outlook(state_topic: str) -> dict[str, Any]:
    """Return the options of the sensor whose attributes are the outlook's lists."""
    return {
        "device_class": "timestamp",
        "expire_after": 300,
        "state_topic": f"{state_topic}/outlook",
        **_describe_attributes(f"{state_topic}/outlook", "schedule", "limits", "prices"),
    }


def _describe_mode(state_topic: str) -> dict[str, Any]:
    """Return the options of the sensor for the battery's mode, which expires like a setpoint."""
    return {
        "icon": "mdi:home-battery",
        "expire_after": _SETPOINT["expire_after"],
        **_describe_attributes(state_topic, "planned_battery_kw", "planned_export_kw"),
    }


def _describe_attributes(topic: str, *keys: str) -> dict[str, str]:
    pairs = ", ".join(f"'{key}': value_json.{key}" for key in keys)
    return {
        "json_attributes_topic": topic,
        "json_attributes_template": "{{ {" + pairs + "} | tojson }}",
    }


def build_state(
    totals_wh: dict[Direction, float], surplus: bool, overview: Overview
) -> dict[str, Any]:
    """Return the state shared by all entities; Home Assistant shows `None` as unknown."""
    totals_kwh = {
        direction.value: round(totals_wh[direction] / 1000, 3) if direction in totals_wh else None
        for direction in Direction
    }
    expected = {
        f"expected_{direction}": sum(forecast.energy_wh) / 1000
        for direction, forecast in overview.forecasts.items()
    }
    return {
        **dict.fromkeys(ENTITIES),
        **totals_kwh,
        **expected,
        "surplus": "ON" if surplus else "OFF",
        "base_load": overview.base.base_w if overview.base else None,
        "cost": round(overview.costs.paid - overview.costs.received, 2) if overview.costs else None,
        "gained": round(overview.costs.gained, 2) if overview.costs else None,
        "cheapest_start": _format_time(overview.load_shift.start_s)
        if overview.load_shift
        else None,
    }


def encode_setpoints(setpoints: Setpoints | None) -> dict[str, Any]:
    """Return the keys that the state of a connected meter has in addition."""
    return asdict(setpoints) if setpoints else dict.fromkeys(Setpoints.__struct_fields__)


def _format_time(at_s: int) -> str:
    return datetime.fromtimestamp(at_s, UTC).isoformat()


def _sanitize(name: str) -> str:
    """Replace characters that Home Assistant does not allow in topics and ids."""
    return re.sub(r"[^a-zA-Z0-9_-]", "_", name)
