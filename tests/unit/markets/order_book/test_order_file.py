"""Parsing and rejection of order files, and the exact bytes of trade files."""

import os
from pathlib import Path
from typing import NamedTuple

import polars as pl
import pytest
from tests.support.order_books import COLUMNS
from typer.testing import CliRunner

from gridpact.apps.cli.markets.clear import clear
from gridpact.core.errors import InputError, StoreError
from gridpact.markets.order_book.io import read_orders

HEADER = "order_id,participant,slot,side,price_micro_per_kwh,energy_wh"
NOON = "2024-06-01T12:00:00Z"


class Book(NamedTuple):
    """One slot. An order is its price, energy, limit, time of submission and rank."""

    slot: str
    bid_ids: tuple[str, ...]
    bid_participants: tuple[str, ...]
    bids: list[tuple[int, ...]]
    offer_ids: tuple[str, ...]
    offer_participants: tuple[str, ...]
    offers: list[tuple[int, ...]]


def read(tmp_path: Path, content: str | bytes) -> list[Book]:
    path = tmp_path / "orders.csv"
    path.write_bytes(content if isinstance(content, bytes) else content.encode())
    table = read_orders(path)
    books = []
    for book, slot in enumerate(table.name_slots()):
        sides = []
        for side in (table.bids, table.offers):
            rows = side.book == book
            labels = {name: column[side.rank[rows]] for name, column in table.labels.items()}
            columns = [getattr(side, name)[rows].tolist() for name in COLUMNS]
            sides += [tuple(labels["order_id"]), tuple(labels["participant"])]
            sides.append(list(zip(*columns, strict=True)))
        books.append(Book(slot, *sides))
    return books


def problems(tmp_path: Path, content: str | bytes) -> list[str]:
    with pytest.raises(InputError) as caught:
        read(tmp_path, content)
    return [str(problem) for problem in caught.value.problems]


# Reading


def test_books_by_slot_with_ranks_by_id(tmp_path: Path) -> None:
    read_file = read(
        tmp_path,
        f"""{HEADER}
o10,ann,2024-06-01T12:15:00Z,bid,600000,2000
o9,bob,{NOON},offer,500000,1500
o10b,cem,{NOON},bid,610000,700
a1,dee,{NOON},offer,450000,300
""",
    )
    noon, later = read_file
    assert (noon.slot, later.slot) == (NOON, "2024-06-01T12:15:00Z")
    # sorted as text at noon: a1 < o10b < o9
    assert (noon.offer_ids, noon.offer_participants) == (("a1", "o9"), ("dee", "bob"))
    assert noon.offers == [(450_000, 300, 450_000, 0, 0), (500_000, 1500, 500_000, 0, 2)]
    assert (noon.bid_ids, noon.bid_participants) == (("o10b",), ("cem",))
    assert noon.bids == [(610_000, 700, 610_000, 0, 1)]
    assert (later.bid_ids, later.offer_ids) == (("o10",), ())
    assert later.offers == []


def test_optional_columns_may_be_empty_and_columns_may_stand_in_any_order(tmp_path: Path) -> None:
    (book,) = read(
        tmp_path,
        "submitted_ms,limit_micro_per_kwh,energy_wh,price_micro_per_kwh,side,slot,participant,"
        """order_id
17,700000,2,600000,bid,5,ann,b1
,,3,500000,offer,5,bob,s1
0,0,2147483647,2147483647,offer,5,bob,s2
""",
    )
    assert book.slot == "5"
    assert book.bids == [(600_000, 2, 700_000, 17, 0)]
    assert book.offers == [
        (500_000, 3, 500_000, 0, 1),
        (2**31 - 1, 2**31 - 1, 0, 0, 2),
    ]


@pytest.mark.parametrize(
    "content",
    [
        "\ufeff{0}\nb1,ann,7,bid,6,2\n",
        "{0}\r\nb1,ann,7,bid,6,2\r\n",
        "\n{0}\n\nb1,ann,7,bid,6,2\n\n,,,,,\n",
        "{0}\n b1 , ann ,7, bid , 6 , 2",
        '{0}\n"b1","ann","7","bid","6","2"\n',
        "{0}\nb1,ann,007,bid,+6,02\n",
        "{0},\r\nb1,ann,7,bid,6,2,\r\n,,,,,,\r\n",
        f"{HEADER}\nb1,ann,7,bid,6,2\n".replace(",", ";"),
        f"{HEADER}\nb1,ann,7,bid,6,2\n".replace(",", "\t"),
        f"sep=;\r\n{HEADER}\r\nb1,ann,7,bid,6,2\r\n".replace(",", ";"),
        f"Orders of June, all members\n\n{HEADER}\nb1,ann,7,bid,6,2\n",
        f"{HEADER.upper().replace('_', ' ')}\nb1,ann,7,BID,6.0,2.0\n",
        f"{HEADER},Remarks,note\nb1,ann,7,bid,6,2,call her first,\n",
    ],
    ids=[
        "byte order mark",
        "CRLF",
        "empty lines",
        "blanks",
        "quotes",
        "zeros and plus",
        "an empty column",
        "semicolons",
        "tabs",
        "Excel's line about separators",
        "a title",
        "other capitals, decimals",
        "columns of words",
    ],
)
def test_harmless_variants(tmp_path: Path, content: str) -> None:
    (book,) = read(tmp_path, content.format(HEADER))
    assert (book.slot, book.bid_ids, book.bid_participants) == ("7", ("b1",), ("ann",))
    assert book.bids == [(6, 2, 6, 0, 0)]


@pytest.mark.parametrize("encoding", ["utf-16", "cp1252"])
def test_text_as_excel_saves_it(tmp_path: Path, encoding: str) -> None:
    content = f"{HEADER}\nb\u00e4,ann,7,bid,6,2\n".replace(",", "\t")
    (book,) = read(tmp_path, content.encode(encoding))
    assert book.bid_ids == ("b\u00e4",)


def test_another_column_is_ignored_unless_it_resembles_an_absent_one(tmp_path: Path) -> None:
    assert read(tmp_path, f"{HEADER},floor\nb1,ann,7,bid,6,2,9\n")
    (told,) = problems(tmp_path, f"{HEADER},limit price\nb1,ann,7,bid,6,2,9\n")
    assert "'limit price'" in told


@pytest.mark.parametrize(
    ("text", "value"),
    [("240000.0", 240_000), ("2.40000E+05", 240_000), ("2.4E+05", None), ("240.000", None)],
)
def test_numbers_as_spreadsheets_save_them(tmp_path: Path, text: str, value: int | None) -> None:
    """A short power of ten has lost digits, and a point before three zeros may part thousands."""
    content = f"{HEADER}\nb1,ann,7,bid,{text},2\n"
    if value is None:
        assert f"price_micro_per_kwh '{text}' is not allowed" in problems(tmp_path, content)[0]
    else:
        assert read(tmp_path, content)[0].bids[0][0] == value


@pytest.mark.parametrize(
    "text",
    [NOON, "2024-06-01T12:00Z", "2024-06-01 14:00:00+02:00", "2024-06-01T12:00:00+00:00"],
)
def test_spellings_of_one_slot(tmp_path: Path, text: str) -> None:
    content = f"{HEADER}\nb1,ann,{text},bid,6,2\ns1,bob,{NOON},offer,5,2\n"
    (book,) = read(tmp_path, content)
    assert book.slot == NOON
    assert (len(book.bids), len(book.offers)) == (1, 1)


def test_prices_in_currency_and_energy_in_kwh(tmp_path: Path) -> None:
    header = "order_id;participant;slot;side;price;energy_kwh;limit"
    (book,) = read(tmp_path, f"{header}\nb1;ann;7;bid;0,27;1,5;0.3\ns1;bob;7;offer;0;2;\n")
    assert book.bids == [(270_000, 1500, 300_000, 0, 0)]
    assert book.offers == [(0, 2000, 0, 0, 1)]
    told = problems(tmp_path, f"{header}\nb1;ann;7;bid;0,2700001;-1;x\nb2;ann;7;bid;;0,0005;\n")
    assert [line.split(" is not allowed")[0] for line in told] == [
        "orders.csv:2: energy_kwh '-1'",
        "orders.csv:2: price '0,2700001'",
        "orders.csv:2: limit 'x'",
        "orders.csv:3: energy_kwh '0,0005'",
        "orders.csv:3: price ''",
    ]


@pytest.mark.parametrize(("column", "step"), [("energy_kwh", 0.01), ("energy_wh", 0.1 * 0.1 * 1e3)])
def test_the_last_digits_of_a_float_do_not_count(tmp_path: Path, column: str, step: float) -> None:
    numbers = range(1, 300)
    rows = "".join(f"b{n:03},ann,7,bid,{100 + n / 1000 - 100},{n * step:.18e}\n" for n in numbers)
    (book,) = read(tmp_path, f"order_id,participant,slot,side,price,{column}\n{rows}")
    assert [order[:2] for order in book.bids] == [(1000 * n, 10 * n) for n in numbers]


def test_one_number_in_two_units_is_refused(tmp_path: Path) -> None:
    (told,) = problems(tmp_path, f"{HEADER},price\nb1,ann,7,bid,6,2,0.3\n")
    assert "has price_micro_per_kwh and price; keep only one of these columns" in told


def test_numbers_of_slots_as_spreadsheets_save_them(tmp_path: Path) -> None:
    rows = "b1,ann,7.0,bid,6,2\nb2,ann,7E+00,bid,6,2\nb3,ann,7,bid,6,2\n"
    (book,) = read(tmp_path, f"{HEADER}\n{rows}")
    assert (book.slot, len(book.bids)) == ("7", 3)


def test_numbered_slots_are_in_order_of_their_numbers(tmp_path: Path) -> None:
    rows = "".join(f"b{slot},ann,{slot},bid,6,2\n" for slot in (10, 9, 100))
    assert [book.slot for book in read(tmp_path, f"{HEADER}\n{rows}")] == ["9", "10", "100"]


def test_reading_twice_gives_the_same(tmp_path: Path) -> None:
    rows = [f"x{k},ann,{k % 3},{('bid', 'offer')[k % 2]},{50 + k},{1 + k}" for k in range(20)]
    first = read(tmp_path, "\n".join([HEADER, *rows]))
    again = read(tmp_path, "\n".join([HEADER, *reversed(rows)]))
    for book, other in zip(first, again, strict=True):
        assert (book.slot, book.bid_ids, book.offer_ids) == (
            other.slot,
            other.bid_ids,
            other.offer_ids,
        )
        assert book.bids == other.bids


# Refusals


def test_all_problems_of_a_file_at_once(tmp_path: Path) -> None:
    told = problems(
        tmp_path,
        f"""{HEADER},limit_micro_per_kwh,submitted_ms
b1,ann,{NOON},bid,600000,2000,,
b1,ann,{NOON},bid,600000,2000,,
,,{NOON},buy,0.6,-1,,
s1,bob,yesterday,offer,-1,2147483648,2147483648,-1
s2,bob,,Offers,,1e3,x,1.5
s3,bob,{NOON},offer,500000,1,500001
s4,bob,{NOON},offer,500000,1,500001,
b2,bob,{NOON},bid,500000,1,499999,
b3,bob,7,bid,500000,1,,
""",
    )
    facts = [line.removeprefix("orders.csv:").split(";")[0] for line in told]
    assert set(facts) == {
        "3: order_id 'b1' is already used in line 2",
        "4: has no order_id",
        "4: side 'buy' is not allowed",
        "4: has no participant",
        "4: price_micro_per_kwh '0.6' is not allowed",
        "4: energy_wh '-1' is not allowed",
        "5: slot 'yesterday' is not a valid time in whole seconds",
        "5: price_micro_per_kwh '-1' is not allowed",
        "5: energy_wh '2147483648' is not allowed",
        "5: limit_micro_per_kwh '2147483648' is not allowed",
        "5: submitted_ms '-1' is not allowed",
        "6: side 'Offers' is not allowed",
        "6: slot '' is not a valid time in whole seconds",
        "6: price_micro_per_kwh '' is not allowed",
        "6: energy_wh '1e3' is not allowed",
        "6: limit_micro_per_kwh 'x' is not allowed",
        "6: submitted_ms '1.5' is not allowed",
        "7: has 7 fields, the header has 8",
        "8: limit 500001 is above the offer's price 500000",
        "9: limit 499999 is below the bid's price 500000",
        "10: slot '7' is not a valid time in whole seconds",
    }


@pytest.mark.parametrize(
    ("row", "remedy"),
    [
        (
            f"b1,ann,{NOON},bid,0.45,1",
            "is not allowed; allowed: 0 to 2147483647; 0.45 per kWh is 450000, or name the column",
        ),
        (f"b1,ann,{NOON},buy,45,1", "'buy' is not allowed; write bid to buy, offer to sell"),
        (f"b1,ann,{NOON},offers,45,1", "'offers' is not allowed; did you mean 'offer'?; write bid"),
        ("b1,ann,noon,bid,45,1", "write 2024-06-01T12:00:00Z, or a whole number"),
        (f",ann,{NOON},bid,45,1", "has no order_id; enter it"),
    ],
)
def test_a_problem_states_the_valid_range_and_the_remedy(
    tmp_path: Path, row: str, remedy: str
) -> None:
    (told,) = problems(tmp_path, f"{HEADER}\n{row}\n")
    assert remedy in told


def test_header_problems(tmp_path: Path) -> None:
    told = problems(tmp_path, "order_id,order_id,slot,sides,energy_wh,energy_wh,note\n1,2\n")
    assert {line.split(";")[0] for line in told} == {
        "orders.csv: has no column 'participant'",
        "orders.csv: has no column 'side'",
        "orders.csv: has the column 'order_id' twice",
        "orders.csv: has the column 'energy_wh' twice",
        "orders.csv: has no column 'price_micro_per_kwh' or 'price' or 'price_per_kwh'",
    }
    assert "did you mean 'sides'?" in "".join(told)


@pytest.mark.parametrize(
    ("content", "message"),
    [
        (b"", "orders.csv:1: has no header"),
        (b"\xef\xbb\xbf \n\n", "orders.csv:1: has no header"),
        (f"{HEADER}\n".encode(), "orders.csv: has no orders below the header"),
        (HEADER.encode("utf-16"), "orders.csv: has no orders below the header"),
        (f'{HEADER}\nb1,"ann,1,bid,1,1\n'.encode(), "orders.csv:2: has 2 fields, the header has 6"),
        (
            f'{HEADER}\n"b\n1",ann,1,bid,1,1\n'.encode(),
            "orders.csv:2: order_id 'b\\n1' has control characters",
        ),
        (
            f"{HEADER}\nb1,a\x07n,1,bid,1,1\n".encode(),
            "orders.csv:2: has a control character",
        ),
    ],
)
def test_files_that_are_no_order_files(tmp_path: Path, content: bytes, message: str) -> None:
    (told,) = problems(tmp_path, content)
    assert told.startswith(message)


@pytest.mark.parametrize(
    "slot",
    [
        "2024-13-01T12:00:00Z",
        "2024-06-01T12:00:00.5Z",
        "1969-12-31T23:59:59Z",
        "0001-01-01T00:00:00+14:00",
        "9999-12-31T23:59:59-14:00",
        "-1",
        "1.5",
        str(2**63),
        "9" * 31,
        "१२",
    ],
)
def test_invalid_slots(tmp_path: Path, slot: str) -> None:
    (told,) = problems(tmp_path, f"{HEADER}\nb1,ann,{slot},bid,1,1\n")
    assert told.startswith("orders.csv:2: slot")


@pytest.mark.parametrize(
    "text", ["1_000", "0x10", "\uff11\uff12", "1.000", "NaN", "inf", "9" * 5000, "--1"]
)
def test_invalid_numbers(tmp_path: Path, text: str) -> None:
    (told,) = problems(tmp_path, f"{HEADER}\nb1,ann,1,bid,{text},1\n")
    assert "price_micro_per_kwh" in told
    assert len(told) < 250


def test_a_file_that_is_not_there(tmp_path: Path) -> None:
    with pytest.raises(InputError, match="cannot be read: No such file"):
        read_orders(tmp_path / "absent.csv")
    with pytest.raises(InputError, match="cannot be read"):
        read_orders(tmp_path)


# Writing


BOOKS = f"""{HEADER}
s1,bob,{{0}},offer,500001,1001
b1,ann,{{0}},bid,600000,700
b2,cem,{{0}},bid,510000,400
"""


def write_trades(path: Path, content: str, folder: Path | None = None) -> None:
    orders = (folder or path.parent) / "orders.csv"
    orders.write_text(content)
    CliRunner().invoke(clear, ["auction", str(orders), "-o", str(path)], catch_exceptions=False)


def test_trades_of_one_slot(tmp_path: Path) -> None:
    path = tmp_path / "trades.csv"
    write_trades(path, BOOKS.format(NOON))
    # 1100001 x 700 / 2 = 385000350; 1010001 x 301 / 2 = 152005150.5, the buyer pays the ceiling
    assert path.read_bytes().decode() == (
        "trade_id,stage,seller_order,buyer_order,energy_wh,price_sum_micro_per_kwh,payment_nano,"
        "energy_kwh,price_per_kwh\n"
        "2024-06-01T12:00:00Z.0,1,s1,b1,700,1100001,385000350,0.7,0.5500005\n"
        "2024-06-01T12:00:00Z.1,1,s1,b2,301,1010001,152005151,0.301,0.5050005\n"
    )


def test_several_slots_get_a_column(tmp_path: Path) -> None:
    path = tmp_path / "trades.csv"
    content = f"""{HEADER}
s1,bob,9,offer,5,10
b1,ann,9,bid,5,10
s2,bob,10,offer,5,10
"b,2",ann,10,bid,5,10
s3,bob,11,offer,5,10
"""
    write_trades(path, content)
    assert path.read_bytes().decode() == (
        "slot,trade_id,stage,seller_order,buyer_order,energy_wh,price_sum_micro_per_kwh,"
        "payment_nano,energy_kwh,price_per_kwh\n"
        "9,9#0,1,s1,b1,10,10,50,0.01,0.000005\n"
        '10,10#0,1,s2,"b,2",10,10,50,0.01,0.000005\n'
    )


def test_the_new_file_replaces_our_own_and_keeps_the_users(tmp_path: Path) -> None:
    path = tmp_path / "trades.csv"
    path.write_text("old")
    for _ in range(2):
        write_trades(path, BOOKS.format(1))
    assert path.read_text().startswith("trade_id,")
    assert (tmp_path / "trades-2.csv").read_text() == "old"
    names = sorted(entry.name for entry in tmp_path.iterdir())
    assert names == [".gridpact-files", "orders.csv", "trades-2.csv", "trades.csv"]
    umask = os.umask(0)
    os.umask(umask)
    assert path.stat().st_mode & 0o777 == 0o666 & ~umask


def test_the_name_chooses_the_format(tmp_path: Path) -> None:
    for name in ("trades.parquet", "trades.XLSX"):
        write_trades(tmp_path / name, BOOKS.format(1).replace("s1", "=1+1"))
    trades = pl.read_parquet(tmp_path / "trades.parquet")
    assert trades["seller_order"].to_list() == ["=1+1"] * 2
    assert pl.read_excel(tmp_path / "trades.XLSX").rows() == trades.rows()


def test_a_rejected_name_leaves_the_old_file(tmp_path: Path) -> None:
    path = tmp_path / "trades.ods"
    path.write_text("old")
    with pytest.raises(InputError):
        write_trades(path, BOOKS.format(1))
    assert path.read_text() == "old"
    assert sorted(entry.name for entry in tmp_path.iterdir()) == ["orders.csv", "trades.ods"]


def test_an_unwritable_path(tmp_path: Path) -> None:
    with pytest.raises(StoreError, match="cannot be written: No such file"):
        write_trades(tmp_path / "absent" / "too" / "trades.csv", BOOKS.format(1), tmp_path)


def test_order_ids_stay_text_in_a_spreadsheet(tmp_path: Path) -> None:
    content = (
        "order_id,participant,slot,side,price_micro_per_kwh,energy_wh\n"
        "=1+1,a,1,bid,300000,100\n-7,b,1,offer,100000,100\n"
    )
    write_trades(tmp_path / "trades.csv", content)
    assert "1#0,1,-7,'=1+1,100,400000,20000000" in (tmp_path / "trades.csv").read_text()
