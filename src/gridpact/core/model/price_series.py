"""A tariff price that follows a time series."""

from dataclasses import dataclass, field

from gridpact.core.model.file_notes import NO_NOTES, FileNotes


@dataclass(frozen=True, slots=True)
class PriceSeries:
    """Prices in chronological intervals, which do not overlap but may have gaps."""

    price: str
    """The price that the series replaces: `retail`, `feed_in` or `network_fee`."""
    starts_s: tuple[int, ...]
    ends_s: tuple[int, ...]
    prices_micro_per_kwh: tuple[int, ...]
    """Price in each interval, with factor and markup."""
    shift_days: int = 0
    """Days from a simulated day to the day whose prices it uses."""
    sources: tuple[str, ...] = ()
    """Name and SHA-256 of each file."""
    remarks: tuple[str, ...] = ()
    """Warnings about keys of the tariff that the series overrides."""
    factor: float = 1.0
    """The factor that the prices include; used only for warnings."""
    notes: FileNotes = field(default=NO_NOTES, repr=False, compare=False)
    table: str = "tariff"
    """Dotted name of its tariff in a scenario file."""

    @property
    def key(self) -> str:
        """Dotted name of the series in a scenario file."""
        return f"{self.table}.{self.price}_series"
