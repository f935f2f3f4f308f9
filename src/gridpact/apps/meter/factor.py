"""A meter's factor, which scales the registers of every kind of source."""

from __future__ import annotations

import re
from decimal import Decimal
from typing import Annotated

import msgspec
from msgspec import Meta

from gridpact.apps.meter.slots import Register

_PREFIX = re.compile(r"([\d.]+ times )?")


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
        return register._replace(name=self._format_prefix() + register.name)

    def excludes(self, register: Register) -> bool:
        """Return whether a stored register has another factor."""
        return split_factor(register)[0] != self._format_prefix()

    def _format_prefix(self) -> str:
        return "" if self.factor == 1 else f"{self.exact_factor:f} times "


def split_factor(register: Register) -> tuple[str, str]:
    """Return the prefix that `mark_factor` has added to a register's name, and the rest."""
    name = _PREFIX.sub("", register.name, count=1)
    return register.name.removesuffix(name), name
