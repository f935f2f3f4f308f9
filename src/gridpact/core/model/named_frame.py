"""A caller's data frame in the place of a scenario's data file."""

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Sequence

    import polars as pl


@dataclass(frozen=True, slots=True)
class NamedFrame:
    """A table in memory, with the name and hash that identify it among the inputs of a run."""

    name: str
    """Its key in the scenario, such as `profiles.frame`."""
    sha256: str
    """Hash of the table as CSV text, which does not depend on its layout in memory."""
    frame: pl.DataFrame = field(compare=False, repr=False)
    labels: Sequence[object] = field(compare=False, repr=False)
    """Each row's label in a pandas index, or else its position."""
