"""A simulated market that trades in real time, with the interface that the web app and API use."""

from gridpact.operations.agents.quoting import StandingLimits
from gridpact.simulation.live.clock import LiveClock, RunningClock
from gridpact.simulation.live.demo import demo_scenario
from gridpact.simulation.live.market import LiveMarket
from gridpact.simulation.live.meter_registers import MeterRegisters
from gridpact.simulation.live.results import (
    DeviceKey,
)
from gridpact.simulation.live.run import put_aside

__all__ = [
    "DeviceKey",
    "LiveClock",
    "LiveMarket",
    "MeterRegisters",
    "RunningClock",
    "StandingLimits",
    "demo_scenario",
    "put_aside",
]
