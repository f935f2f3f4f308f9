"""A meter's factor, which scales the registers of every kind of source."""

import re
from decimal import Decimal
from typing import Annotated

import msgspec
from msgspec import Meta

from gridpact.apps.meter.slots import Register


class ScaledSource(msgspec.Struct, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """The setting that all sources have."""

    factor: Annotated[float, Meta(ge=1e-6, le=10**6)] = 1
    """Number by which every register is multiplied, such as 40 for current transformers of
    200 A to 5 A."""

    @property
    def exact_factor(self) -> Decimal:
        """The factor as it is written in the settings, without the error of a binary fraction."""
        return Decimal(repr(self.factor)).normalize()

    def mark_factor(self, register: Register) -> Register:
        """Put the factor into a register's name, such as `40 times 1.8.0`, unless it is 1.

        Under its old name, the store would take the step to another factor for energy.
        """
        if self.factor == 1:
            return register
        return register._replace(name=f"{self.exact_factor:f} times {register.name}")


def remove_factor(name: str) -> str:
    """Return a register's name as the device sends it."""
    return re.sub(r"^[\d.]+ times ", "", name)
