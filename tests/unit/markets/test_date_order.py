"""The tables of all markets decide the order of day and month for a whole column, or ask."""

from datetime import UTC, datetime
from pathlib import Path

import polars as pl
import pytest

from gridpact.core.errors import InputError
from gridpact.core.model import IntervalLabel, SlotTariff
from gridpact.energy.metering.file_format import label_of
from gridpact.markets.bilateral.io.contracts import open_contracts, read_contracts
from gridpact.markets.blocks.io.orders import read_day
from gridpact.markets.sharing.io.allocations import read_metered

TARIFF = SlotTariff(300_000, 80_000, 0, "local", "2024-06-01")


def write_table(folder: Path, header: str, row: str, days: list[str]) -> Path:
    path = folder / "table.csv"
    rows = (row.format(time=f"{day} 12:00", number=number) for number, day in enumerate(days))
    path.write_text("\n".join([header, *rows]))
    return path


def read_contract_times(folder: Path, days: list[str]) -> list[int]:
    path = write_table(folder, "start,seller,buyer,energy_kwh,price", "{time},a,b,1,0.2", days)
    table = read_contracts(open_contracts(path), TARIFF, UTC)
    return [contract.start_s for contract in table.contracts]


def read_energy_times(folder: Path, days: list[str]) -> list[int]:
    path = write_table(folder, "start,meter,import_kwh,export_kwh", "{time},a,1,0", days)
    return list(read_metered(path, UTC).starts_s)


def read_order_times(folder: Path, days: list[str]) -> list[int]:
    path = write_table(
        folder, "order_id,slot,side,energy_kwh,price", "o{number},{time},bid,1,0.2", days
    )
    return [order.slot for orders in read_day(path).quotes for order in orders]


READERS = [read_contract_times, read_energy_times, read_order_times]


@pytest.mark.parametrize("read", READERS)
@pytest.mark.parametrize(
    ("form", "days"),
    [
        ("6/{}/2024", (1, 2, 3)),
        ("6/{}/2024", (12, 13)),
        ("{}/6/2024", (1, 2, 3)),
        ("{}.6.2024", (1,)),
    ],
)
def test_all_rows_fall_in_june(tmp_path, read, form, days):
    expected = [datetime(2024, 6, day, 12, tzinfo=UTC).timestamp() for day in days]
    assert read(tmp_path, [form.format(day) for day in days]) == expected


@pytest.mark.parametrize("read", READERS)
def test_a_date_that_no_row_decides_is_rejected(tmp_path, read):
    with pytest.raises(InputError, match="6/1/2024"):
        read(tmp_path, ["6/1/2024"])


def test_american_dates_show_that_labels_end_their_intervals():
    times = pl.datetime_range(
        datetime(2024, 6, 1, 1, tzinfo=UTC), datetime(2024, 7, 1, tzinfo=UTC), "1h", eager=True
    )
    assert label_of(times.dt.strftime("%m/%d/%Y %H:%M"), UTC, None) is IntervalLabel.END
