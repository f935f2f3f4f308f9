"""Certifiable output of a storage device: its certified charging energy minus losses.

Days are closed in order, and slots are processed chronologically, because charging at noon cannot
back output of the night before. The remaining energy carries over to the next day.
"""

from collections.abc import Sequence
from typing import NamedTuple

from gridpact.core.model.certificates import Device, Registers
from gridpact.core.units import UWH_PER_WH, floor_divide


class StorageOutput(NamedTuple):
    """The certifiable output of a storage device on one day."""

    free_wh: list[int]
    """Certifiable output per slot."""
    stored_uwh: int
    """Certified energy that remains stored for later days, in micro-Wh."""


def certifiable_output(
    device: Device, register: Registers, output_wh: Sequence[int], starts_s: Sequence[int]
) -> StorageOutput:
    """Simulate the certified content of a storage device over one day.

    Args:
        device: device with the content left by earlier days.
        output_wh: uncertified output per slot.
    """
    free_wh, stored_uwh = [0] * len(starts_s), device.stored_uwh
    for index in sorted(range(len(starts_s)), key=starts_s.__getitem__):
        # Wh times ppm is micro-Wh, so the efficiency needs no rounding.
        stored_uwh += register.charged_wh[index] * device.terms.efficiency_ppm
        free_wh[index] = min(output_wh[index], floor_divide(stored_uwh, UWH_PER_WH))
        stored_uwh -= free_wh[index] * UWH_PER_WH
    return StorageOutput(free_wh, stored_uwh)


def is_closed(device: Device, day: str) -> bool:
    """Return whether the day's output is already certified, so that charging no longer counts."""
    return day <= device.stored_until
