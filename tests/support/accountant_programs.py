"""Models of the import in DATEV and BMD, which share no code or table with the export."""

import csv
import io
import re
from collections import Counter
from dataclasses import dataclass, field
from datetime import date
from decimal import ROUND_HALF_UP, Decimal

DATEV_KEYS = {
    "2": ("sales", "S", 70),
    "3": ("sales", "S", 190),
    "8": ("purchases", "S", 70),
    "9": ("purchases", "S", 190),
    "94": ("purchases", "AE", 0),
    "95": ("purchases", "AE without deduction", 0),
}
AUTOMATIC = {
    **dict.fromkeys(("8400", "8401", "2406", "4400", "4401", "6936"), ("sales", "S", 190)),
    **dict.fromkeys(("3400", "5400"), ("purchases", "S", 190)),
    **dict.fromkeys(("8192", "4184"), ("sales", "E", 0)),
    **dict.fromkeys(("8337", "4337"), ("sales", "AE", 0)),
}
BMD_CODES = {
    "1": ("sales", "S"),
    "2": ("purchases", "S"),
    "16": ("sales", "E"),
    # The tests' accountant has chosen these two.
    "901": ("purchases", "AE"),
    "902": ("purchases", "AE without deduction"),
}


@dataclass
class Books:
    """The state of a program after an import. Amounts are in cents, and debits are positive."""

    rows: list = field(default_factory=list)
    header: list = field(default_factory=list)
    balances: Counter = field(default_factory=Counter)
    bases: Counter = field(default_factory=Counter)
    """The net amounts by side, VAT category and rate in permille."""
    vat: Counter = field(default_factory=Counter)
    owed_cents: int = 0
    """The VAT that the program books as owed under reverse charge."""
    postings: list = field(default_factory=list)
    """The year of each booking's tax period, with the arguments of `post`."""

    def post(self, tax_year, account, counter, net_cents, vat_cents, case, owed_cents=0):
        assert account != counter
        self.postings.append((tax_year, account, counter, net_cents, vat_cents, case, owed_cents))
        self.balances[account] += net_cents
        self.balances[counter] -= net_cents + vat_cents
        if case:
            self.bases[case] += net_cents
            self.vat[case] += vat_cents
        if owed_cents:
            self.owed_cents += owed_cents
            self.vat["sales", "as the buyer"] -= owed_cents
            if case[1] == "AE":
                self.vat[case] += owed_cents
            else:
                self.balances[account] += owed_cents


def _split(content):
    assert content.endswith(b"\r\n")
    assert content.count(b"\n") == content.count(b"\r") == content.count(b"\r\n")
    return list(csv.reader(io.StringIO(content.decode("cp1252")), delimiter=";", strict=True))


def _read_cents(text):
    assert re.fullmatch(r"-?\d{1,10},\d\d", text)
    return int(text.replace(",", ""))


def _round(cents):
    return int(cents.to_integral_value(ROUND_HALF_UP))


def import_datev(content):
    """Read a file by the positions of its fields, and take the VAT out of each gross amount."""
    header, names, *rows = _split(content)
    assert (header[:5], len(header)) == (["EXTF", "700", "21", "Buchungsstapel", "12"], 31)
    assert re.fullmatch(r"20\d{15}", header[5])
    assert {len(row) for row in (names, *rows)} == {124}
    start, first, last = (date.fromisoformat(header[index]) for index in (12, 14, 15))
    assert start <= first <= last < start.replace(year=start.year + 1)
    books = Books(rows, header)
    for row in rows:
        amount, side, *_, account, counter, key, day, number = row[:11]
        assert first <= date(first.year, int(day[2:]), int(day[:2])) <= last
        assert re.fullmatch(r"[\w$&%*+/-]{1,36}", number, re.ASCII)
        assert (len(row[13]) <= 60, row[113], header[20]) == (True, "0", "0")
        assert {len(account), len(counter)} <= {int(header[13]), int(header[13]) + 1}
        assert _read_cents(amount) > 0
        assert account not in AUTOMATIC
        assert not (key and counter in AUTOMATIC), "error REW00305"
        case = DATEV_KEYS[key] if key else AUTOMATIC.get(counter)
        gross, rate = _read_cents(amount) * {"S": -1, "H": 1}[side], case[2] if case else 0
        vat = _round(Decimal(gross) * rate / (1000 + rate))
        owed = _round(Decimal(gross) * 19 / 100) if key in ("94", "95") else 0
        books.post(int(row[115][4:] or first.year), counter, account, gross - vat, vat, case, owed)
        assert bool(row[114]) == bool(row[115]), "a date of supply needs its tax period"
        assert bool(row[20]) == bool(row[21])
        if row[114]:
            assert row[114][4:] + row[114][2:4] + row[114][:2] <= f"{first.year}{day[2:]}{day[:2]}"
    return books


def import_bmd(content):
    """Read a file by the names of its columns, and check each stated VAT against its rate."""
    names, *rows = _split(content)
    books = Books([dict(zip(names, row, strict=True)) for row in rows])
    for row in books.rows:
        assert (row["satzart"], row["buchcode"] in "12") == ("0", True)
        assert re.fullmatch(r"\d\d\.\d\d\.20\d\d", row["belegdatum"])
        cents, vat = _read_cents(row["betrag"]), _read_cents(row["steuer"] or "0,00")
        rate, case = int(10 * Decimal(row["prozent"].replace(",", ".") or 0)), None
        stated, owed = vat, 0
        if row["steuercode"]:
            side, category = BMD_CODES[row["steuercode"]]
            case = side, category, rate if category == "S" else 0
            if category.startswith("AE"):
                owed, vat, stated = -vat, 0, -vat
        account, counter, net = row["konto"], row["gkonto"], cents
        if len(account) > 4:  # A personal account leads with the gross amount.
            account, counter, net = counter, account, -cents - vat
        assert len(account) == 4
        assert abs(1000 * stated - net * rate) <= 500 + rate / 2
        books.post(int(row["buchdatum"][6:]), account, counter, net, vat, case, owed)
    return books
