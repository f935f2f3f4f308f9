"""MQTT discovery and state messages that add a meter to Home Assistant without configuration."""

from __future__ import annotations

import re
from datetime import UTC, datetime
from typing import Any

from gridpact.apps.meter.overview import Overview
from gridpact.apps.meter.slots import Direction
from gridpact.core.version import __version__

PREFIX = "homeassistant"
ONLINE, OFFLINE = "online", "offline"
_ENERGY = {
    "device_class": "energy",
    "state_class": "total_increasing",
    "unit_of_measurement": "kWh",
}
_EXPECTED = {"device_class": "energy", "unit_of_measurement": "kWh", "icon": "mdi:crystal-ball"}
_POWER = {"device_class": "power", "state_class": "measurement", "unit_of_measurement": "W"}
ENTITIES: dict[str, tuple[str, str, dict[str, Any]]] = {
    "import": ("sensor", "Energy taken", _ENERGY),
    "export": ("sensor", "Energy fed in", _ENERGY),
    "surplus": ("binary_sensor", "Surplus now", {"icon": "mdi:solar-power"}),
    "expected_import": ("sensor", "Expected to take, 24 h", _EXPECTED),
    "expected_export": ("sensor", "Expected to feed in, 24 h", _EXPECTED),
    "base_load": ("sensor", "Always on", _POWER),
    "cost": ("sensor", "Cost today", {"device_class": "monetary"}),
    "gained": ("sensor", "Gained by the community today", {"device_class": "monetary"}),
    "cheapest_start": ("sensor", "Best time for 2 kWh", {"device_class": "timestamp"}),
}
"""Component, name and further discovery options of each entity, by its key in the state."""


def topic_of(name: str) -> str:
    """Return the topic under which a meter publishes its state."""
    return f"gridpact/{_plain(name)}"


def discovery(name: str, currency: str) -> dict[str, dict[str, Any]]:
    """Return messages by topic, one for each entity; they are to be retained."""
    own, base = _plain(name), topic_of(name)
    device = {
        "identifiers": [f"gridpact_{own}"],
        "name": f"gridpact {name}",
        "manufacturer": "gridpact",
        "sw_version": __version__,
    }
    messages = {}
    for key, (kind, title, more) in ENTITIES.items():
        message: dict[str, Any] = {
            "name": title,
            "unique_id": f"gridpact_{own}_{key}",
            "state_topic": base,
            "value_template": "{{ value_json." + key + " }}",
            "availability_topic": f"{base}/status",
            "device": device,
            **more,
        }
        if more.get("device_class") == "monetary":
            message["unit_of_measurement"] = currency
        messages[f"{PREFIX}/{kind}/gridpact_{own}/{key}/config"] = message
    return messages


def state_of(totals_wh: dict[Direction, float], surplus: bool, seen: Overview) -> dict[str, Any]:
    """Return the state shared by all entities; Home Assistant shows `None` as unknown."""
    sums = {
        way.value: round(totals_wh[way] / 1000, 3) if way in totals_wh else None
        for way in Direction
    }
    expected = {
        f"expected_{way}": sum(found.energy_wh) / 1000 for way, found in seen.forecasts.items()
    }
    return {
        **dict.fromkeys(ENTITIES),
        **sums,
        **expected,
        "surplus": "ON" if surplus else "OFF",
        "base_load": seen.base.base_w if seen.base else None,
        "cost": round(seen.costs.paid - seen.costs.received, 2) if seen.costs else None,
        "gained": round(seen.costs.gained, 2) if seen.costs else None,
        "cheapest_start": _instant(seen.move.start_s) if seen.move else None,
    }


def _instant(at_s: int) -> str:
    return datetime.fromtimestamp(at_s, UTC).isoformat()


def _plain(name: str) -> str:
    """Replace characters that Home Assistant does not allow in topics and ids."""
    return re.sub(r"[^a-zA-Z0-9_-]", "_", name)
