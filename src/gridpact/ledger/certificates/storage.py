"""What a storage may give back with certificates: what it was charged with some, less its losses.

Days of a storage are closed one after the other, since a certificate that is retired for charging
at noon says nothing about the energy of the night before. What is left goes on to the next day.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from gridpact.core.model.certificates import Device, Registers
from gridpact.core.units import floor_divide

MILLION = 1_000_000
"""Micro-Wh in a Wh, so that the efficiency in parts per million loses nothing."""


class GivenBack(NamedTuple):
    """A day of a storage."""

    free_wh: list[int]
    """In each slot, output that may get certificates."""
    stored_uwh: int
    """Left for later days."""


def given_back(
    device: Device, seen: Registers, output_wh: Sequence[int], starts_s: Sequence[int]
) -> GivenBack:
    """Follow a day of a storage in the order of time.

    Args:
        device: with what earlier days have left.
        output_wh: in each slot, output without certificates.
    """
    free_wh, stored_uwh = [0] * len(starts_s), device.stored_uwh
    for place in sorted(range(len(starts_s)), key=starts_s.__getitem__):
        stored_uwh += seen.charged_wh[place] * device.terms.efficiency_ppm
        free_wh[place] = min(output_wh[place], floor_divide(stored_uwh, MILLION))
        stored_uwh -= free_wh[place] * MILLION
    return GivenBack(free_wh, stored_uwh)


def is_closed(device: Device, day: str) -> bool:
    """Tell whether a day's output has its certificates, so that its charging counts no more."""
    return day <= device.stored_until
