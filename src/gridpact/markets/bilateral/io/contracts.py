"""Reading bilateral contracts from a file or a data frame."""

from dataclasses import dataclass
from datetime import tzinfo

import msgspec
import polars as pl

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.model import SlotTariff
from gridpact.core.units import QUANTITY_MAX, SECONDS_PER_MINUTE, WH_PER_KWH
from gridpact.energy.tables.column_values import read_ids, read_instants, read_integers
from gridpact.energy.tables.columns import Columns
from gridpact.energy.tables.header import normalise_name
from gridpact.markets.bilateral.rules import price_band
from gridpact.markets.order_book.io import ENERGY, PRICE

START, SELLER, BUYER = NAMES = ("start", "seller", "buyer")
END = "end"
LONGEST_S = 3600
"""Maximum contract length; a contract of several hours has one row per hour."""
CURTAILED = {"curtailed_wh": 1, "curtailed_kwh": WH_PER_KWH}
NUMBER = "number"
SERIALS = (NUMBER, "seller_order", "buyer_order")
"""Optional columns that distinguish otherwise identical contracts, or an order book's trades."""


class FileContract(msgspec.Struct, frozen=True, gc=False):
    """One row of a table of contracts."""

    row: int
    start_s: int
    seller: str
    buyer: str
    energy_wh: int
    price_micro_per_kwh: int
    curtailed_wh: int


@dataclass(frozen=True, slots=True, eq=False)
class ContractTable:
    """Checked contracts, with the table that they come from."""

    contracts: list[FileContract]
    """Sorted by start, and then by row."""
    labels: pl.DataFrame
    """Start, seller, buyer and number of each row, in the table's own types and spelling."""
    source: Columns
    length_s: int | None
    """Length of every contract; None if the table has no column `end`."""

    def show_start(self, contract: FileContract) -> str:
        """Return a contract's start as the table has it."""
        return str(self.source[START][contract.row])

    def locate(self, contract: FileContract) -> str:
        """Return a contract's line or index label, for a `Problem`."""
        return self.source.locate(contract.row)


def open_contracts(data: object) -> Columns:
    """Open a file or frame of contracts, and select its columns. `slot` can stand for `start`."""
    table = Columns(data, "contracts", NAMES)
    header = set(map(normalise_name, table.header))
    optional = {name: [name] for name in (END, *SERIALS) if name in header}
    required = {START: (START, "slot"), SELLER: [SELLER], BUYER: [BUYER]}
    quantities = {"energy": ENERGY, "price": PRICE}
    return table.select({**required, **quantities}, {"curtailed": CURTAILED, **optional})


def read_contracts(table: Columns, tariff: SlotTariff, zone: tzinfo) -> ContractTable:
    """Read the contracts of `open_contracts`.

    Args:
        tariff: grid tariff; each price must leave both parties better off than with it.
        zone: time zone of times without an offset.

    Raises:
        InputError: all problems of the table.
    """
    if not len(table):
        table.check()
        message = "has no rows; give one for each contract and interval"
        raise InputError([Problem(table.name, message)])
    remedy = "both sides gain only within this range"
    sellers = read_ids(table, SELLER)
    buyers = read_ids(table, BUYER)
    terms = pl.DataFrame(
        {
            START: read_instants(table, START, zone),
            SELLER: sellers.cast(pl.String),
            BUYER: buyers.cast(pl.String),
            "energy": read_integers(table, "energy", range(1, QUANTITY_MAX + 1)),
            "price": read_integers(table, "price", price_band(tariff), remedy),
            "curtailed": read_integers(table, "curtailed", range(QUANTITY_MAX + 1), default=0),
        }
    )

    def describe_parties(row: int) -> str:
        name = shown(terms[SELLER][row])
        return f"has seller {name} and buyer {name}; name two different members"

    table.report(BUYER, terms[SELLER] == terms[BUYER], describe_parties)
    # A faulty row has placeholders, which must not be compared.
    table.report(
        "curtailed",
        (terms["curtailed"] > terms["energy"]).to_numpy() & ~table.has_fault,
        lambda row: f"{table.show('curtailed', row)} exceeds the contract's energy; correct it",
    )
    _report_duplicates(table, terms.with_columns(table[key] for key in SERIALS if key in table))
    table.check()
    length_s = _read_length_s(table, terms[START], zone) if END in table else None
    rows = terms.with_row_index().sort(START, maintain_order=True)
    contracts = list(map(FileContract, *(column.to_list() for column in rows), strict=True))
    numbers = table[NUMBER] if NUMBER in table else pl.lit("")
    labels = pl.DataFrame([table[START], sellers, buyers]).with_columns(number=numbers)
    return ContractTable(contracts, labels, table, length_s)


def _read_length_s(table: Columns, starts_s: pl.Series, zone: tzinfo) -> int:
    """Return the time from start to end, which all contracts must share."""
    lengths_s = read_instants(table, END, zone) - starts_s.to_numpy()
    table.check()
    length_s = int(lengths_s[0])

    def describe(row: int) -> str:
        return (
            f"{table.show(END, row)} gives a length of {lengths_s[row] / SECONDS_PER_MINUTE:g} "
            "minutes; give all contracts the same length, at most an hour, with a row per interval"
        )

    is_allowed = (lengths_s > 0) & (lengths_s <= LONGEST_S)
    table.report(END, lengths_s != length_s if is_allowed.all() else ~is_allowed, describe)
    table.check()
    return length_s


def _report_duplicates(table: Columns, terms: pl.DataFrame) -> None:
    rows = terms.with_columns(has_fault=table.has_fault).with_row_index()
    first_rows = rows.select(pl.col("index").first().over(*terms.columns, "has_fault")).to_series()
    advice = (
        "remove one of them, or, if both are intended, give them different values in a column "
        f"{NUMBER!r}"
    )
    table.report(
        NUMBER,
        (first_rows != rows["index"]).to_numpy() & ~table.has_fault,
        lambda row: f"duplicates {table.name_row(first_rows[row])}; {advice}",
    )
