"""A trading day in the markets `bilateral` and `requests`, and Ada's invoice computed by hand.

The day is 30 November. Ada (m1) and Ben (m3) each take 1 kWh an hour. Sun (m2) feeds in 0.6 kWh
from 8 to 16 o'clock, which around noon is less than its agent expects.
"""

import json
from fractions import Fraction

from tests.support.community_folder import SUNNY
from tests.support.node_runs import HOUR_S, at
from tests.support.trading_community import day, day_file, found, run

from gridpact.community.office import LEDGER
from gridpact.core.codec import decode
from gridpact.core.model import Verdict
from gridpact.ledger.app.transaction_types import KINDS
from gridpact.ledger.kernel.envelope import Envelope, open_payload
from gridpact.ledger.rules.transactions import Kind
from gridpact.operations.view import read_ledger

DAY, DEMAND_WH, EXPORT_WH = 30, 1_000, 600
MIDDLE, HIGHEST = 175_000, 270_000
"""Prices in micro-currency per kWh; the band runs from 8 to 32 - 5 cents."""


def found_market(parent, market, *options):
    return found(parent, market, "--start", day(DAY), "--term", "wait=2h", *options).folder


def instruct(folder, member, *changes):
    run("community", "instruct", folder, member, *(f"--set={change}" for change in changes))


def close_day(folder, *, in_time=True):
    """Import the readings, issue the invoices, verify Ada's offline, and audit the ledger.

    Returns:
        The lines of Ada's invoice as (Wh or None, cents).
    """
    run("community", "advance", folder, "2026-12-01" if in_time else "2026-12-01T03:00")
    run("community", "import", folder, day_file(folder.parent, day(DAY), sun=EXPORT_WH / 1000))
    run("community", "advance", folder, "2026-12-01T04:00")
    run("community", "close", folder, "2026-11")
    documents = folder / "documents" / "2026-11"
    issued = json.loads((documents / "issued.json").read_text("utf-8"))
    lines = []
    for document in next(entry for entry in issued if entry["member"] == "m1")["documents"]:
        run("verify", documents / f"{document['number']}.pdf", "--root", document["check_code"])
        sign = 1 if document["kind"] == "invoice" else -1
        lines += [
            (line["quantity_milli"] if line["unit"] == "kWh" else None, sign * line["net_cents"])
            for line in document["lines"]
        ]
    assert "audit ok" in run("ledger", "audit", folder / LEDGER)
    return lines


def list_accepted(folder, kind, sender):
    """Return the bodies and payloads of a sender's accepted transactions."""
    rule = KINDS[kind]
    with read_ledger(folder / LEDGER) as view:
        rows = [(decode(Envelope, row.envelope), row) for row in view.store.all_transactions()]
    return [
        (decode(rule.body, envelope.public), open_payload(rule.payload, row.sealed))
        for envelope, row in rows
        if (envelope.kind, envelope.sender, row.verdict) == (kind, sender, Verdict.ACCEPTED)
    ]


def list_orders(folder, sender):
    """Return the slot start and the terms of a sender's accepted orders, batches first."""
    batched = [
        pair
        for body, batch in list_accepted(folder, Kind.ORDER_BATCH, sender)
        for pair in zip(body.slot_starts_s, batch.orders, strict=True)
    ]
    single = list_accepted(folder, Kind.ORDER, sender)
    return batched + [(body.slot_start_s, order) for body, order in single]


def compute_energy_lines(trades):
    """Return Ada's lines for traded and shared energy, if she is the only one who trades with Sun.

    Args:
        trades: the confirmed energy in Wh and its price, by hour.
    """
    traded_wh = traded_nano = shared_wh = shared_nano = 0
    for hour in SUNNY:
        energy_wh, price = trades.get(hour, (0, 0))
        left_wh = EXPORT_WH - energy_wh
        own_wh = round(Fraction(left_wh * (DEMAND_WH - energy_wh), 2 * DEMAND_WH - energy_wh))
        traded_wh, traded_nano = traded_wh + energy_wh, traded_nano + energy_wh * price
        shared_wh += own_wh
        shared_nano += own_wh * ((energy_wh * price + left_wh * MIDDLE) // EXPORT_WH)
    assert traded_wh > 0
    return [(traded_wh, to_cents(traded_nano)), (shared_wh, to_cents(shared_nano))]


def to_cents(nano):
    return (nano + 5_000_000) // 10_000_000


def compute_bilateral_lines(folder):
    """Return Ada's lines for energy, and the damages in cents that Sun's shortfall earns her."""
    offer, offered = list_accepted(folder, Kind.BINDING_OFFER, "m2")[0]
    _, acceptance = list_accepted(folder, Kind.ACCEPT_OFFER, "m1")[0]
    assert (offer.first_start_s, offered.buyers) == (at(DAY), ["m1"])
    price = offer.price_micro_per_kwh
    contract_wh = list(map(min, offered.energy_wh, acceptance.energy_wh, strict=True))
    assert max(contract_wh) <= DEMAND_WH
    trades = {hour: (min(contract_wh[hour], EXPORT_WH), price) for hour in SUNNY}
    missing_wh = sum(contract_wh) - sum(energy_wh for energy_wh, _ in trades.values())
    return compute_energy_lines(trades), to_cents(missing_wh * (HIGHEST - price))


def compute_request_lines(folder):
    """Return Ada's lines, if Ben sends no requests."""
    requests = {b.slot_start_s: p for b, p in list_accepted(folder, Kind.REQUEST, "m1")}
    trades = {}
    for body, offer in list_accepted(folder, Kind.SUPPLY_OFFER, "m2"):
        requested_wh = requests[body.slot_start_s].energy_wh
        assert requested_wh <= DEMAND_WH
        hour = (body.slot_start_s - at(DAY)) // HOUR_S
        trades[hour] = min(requested_wh, offer.energy_wh, EXPORT_WH), offer.price_micro_per_kwh
    return compute_energy_lines(trades)
