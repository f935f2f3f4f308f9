"""The released community's October after a move, compared with a calculation from its files."""

import csv
import json
from collections import defaultdict
from datetime import date
from fractions import Fraction

import pytest
from tests.released.community import write_readings
from tests.released.recordings import unpack_recording

from gridpact.community.billing.bill_items import get_day, get_energy_wh
from gridpact.core.codec import decode
from gridpact.core.model import BillLine, LineKind
from gridpact.operations.view import read_ledger

RELEASED = "0.1.0/community"
CORRECTED = date(2024, 9, 26)
BUYERS, SELLER = ("m1", "m2", "m3"), "m2"
SHARED_CENTS = {LineKind.PURCHASE: 12, LineKind.SALE: 10}


def read_expected(key):
    """Return a result that the release recorded for the community."""
    return json.loads(unpack_recording(f"{RELEASED}/expected.json").read_bytes())[key]


def share_pro_rata(path):
    """Return the exact Wh that members exchange, by day, member and kind of line."""
    shared = defaultdict(Fraction)
    for time, *cells in list(csv.reader(path.read_text("utf-8").splitlines(), delimiter=";"))[1:]:
        ada, ben, solar, cleo = (int(cell.replace(",", "")) for cell in cells)
        day, total = date.fromisoformat(time[:10]), min(solar, ada + ben + cleo)
        shared[day, SELLER, LineKind.SALE] += total
        for member, need in zip(BUYERS, (ada, ben, cleo), strict=True):
            shared[day, member, LineKind.PURCHASE] += Fraction(total * need, ada + ben + cleo)
    return shared


def calculate_october(parent):
    """Return the energy that October's documents bill, including the correction of September."""
    path = parent / "calculation.csv"
    write_readings(path, date(2024, 10, 1), 31)
    energies = share_pro_rata(path)
    write_readings(path, CORRECTED, 1)
    before, after = share_pro_rata(path), share_pro_rata(parent / "corrected.csv")
    return energies | {key: after[key] - before[key] for key in after}


def check_october(folder, first_trading_day):
    """Require that every day is billed once, and that the documents add up to the bills."""
    energies, amounts = defaultdict(int), defaultdict(int)
    with read_ledger(folder / "ledger") as view:
        for member in BUYERS:
            for row in view.store.documents(f"bill/{member}/2024-10"):
                if (line := decode(BillLine, row.data)).slot_start_s:
                    energies[get_day(line), member, line.kind] += get_energy_wh(line)
                    amounts[get_day(line), member, line.kind] += line.amount_nano
    wanted = calculate_october(folder.parent)
    assert set(energies) == set(wanted)
    for (day, member, kind), energy_wh in wanted.items():
        key = day, member, kind
        sign = 1 if kind == LineKind.SALE else -1
        if day < first_trading_day:
            assert abs(energies[key] - energy_wh) < 12  # each sunny hour is rounded to whole Wh
            assert amounts[key] == sign * energies[key] * SHARED_CENTS[kind] * 10_000
        elif kind == LineKind.SALE:  # orders decide who buys, but not how much is exchanged
            bought = [(day, buyer, LineKind.PURCHASE) for buyer in BUYERS]
            assert energies[key] == sum(energies[own] for own in bought) == energy_wh
            assert amounts[key] == pytest.approx(-sum(amounts[own] for own in bought), abs=1000)
            assert 8 <= amounts[key] / energy_wh / 10_000 <= 32 - 5
    bills = json.loads((folder / "documents/2024-10/issued.json").read_bytes())
    documents = [(bill["member"], item) for bill in bills for item in bill["documents"]]
    assert [document["number"] for _, document in documents] == list(read_expected("october"))
    for member, document in documents:
        kind = LineKind.PURCHASE if document["kind"] == "invoice" else LineKind.SALE
        cents = abs(sum(nano for key, nano in amounts.items() if key[1:] == (member, kind))) / 1e7
        rows = [line["net_cents"] for line in document["lines"]]
        assert sum(rows) == pytest.approx(cents, abs=len(rows) / 2)
