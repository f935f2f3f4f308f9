"""Sources of meter readings: one module per kind, each implementing `Source`.

A new kind is a class with its settings as fields and the method `readings`, added to `SOURCES`.
Packages that only one kind needs are imported when it is used.
"""

from typing import Any

from gridpact.apps.meter.sources.file import File
from gridpact.apps.meter.sources.hdlc import Hdlc
from gridpact.apps.meter.sources.http import Http
from gridpact.apps.meter.sources.mbus import MBus
from gridpact.apps.meter.sources.mqtt import Mqtt
from gridpact.apps.meter.sources.p1 import P1
from gridpact.apps.meter.sources.sml import Sml
from gridpact.apps.meter.sources.source import Source

__all__ = ["SOURCES", "Source"]

SOURCES: dict[str, type[Any]] = {
    "mqtt": Mqtt,
    "http": Http,
    "p1": P1,
    "mbus": MBus,
    "hdlc": Hdlc,
    "sml": Sml,
    "file": File,
}
"""Source classes by the value of `kind` in the settings."""
