"""A day with certificates in every market: each certificate names the trade on both bills."""

import csv
import re
from collections import Counter
from dataclasses import replace
from datetime import datetime
from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import call, write_scenario

from gridpact.core.codec import decode
from gridpact.core.model import BillLine, CertificatePolicy, LineKind
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.core.model.certificates import MeasuredDay
from gridpact.core.registry import MARKETS
from gridpact.ledger.certificates.keys import measured_key
from gridpact.node import LedgerStore
from gridpact.operations.view import read_ledger
from gridpact.simulation.runner import certificates, run_scenario
from gridpact.simulation.scenario import builtin_scenario

HOMES = [f"home-{number}" for number in range(4)]
PREMIUMS = """
[certificates]
scheme = "granular"
official_every = 2
premium = 0.02
"""
Exchanged = Counter[tuple[str, int, str]]
"""(member, start of the slot, trade) -> Wh."""


def billed_energy(ledger: Path, kind: LineKind, papers: str = "bill/") -> Exchanged:
    """Return the energy of one line kind on the members' bills."""
    store, totals = LedgerStore.open(ledger, writable=False), Exchanged()
    try:
        for key, _ in store.entries():
            if key.startswith(papers):
                for document in store.documents(key):
                    line = decode(BillLine, document.data)
                    if line.kind == kind:
                        is_trade = line.reference.count(".") == 2 and line.reference[-1].isdecimal()
                        trade = line.reference if is_trade else "shared"
                        totals[key.split("/")[1], line.slot_start_s, trade] += line.energy_wh
    finally:
        store.close()
    return totals


@pytest.mark.parametrize("market", MARKETS)
def test_each_certificate_names_the_trade_on_both_bills(
    market: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Without separate certificate trading, a holder must have bought the energy too."""
    monkeypatch.setattr(certificates, "orders_of", lambda *_, **__: [])
    run = tmp_path / "run"
    options = ("--market", market, "--certificates", "granular", "--out", run)
    outcome = call("run", write_scenario(tmp_path), *options, "--json")
    assert outcome.code == 0, outcome.err
    received, transferred, own = Exchanged(), Exchanged(), 0
    for home in HOMES:
        file = tmp_path / f"{home}.csv"
        assert call("ledger", "certificates", "export", home, run, "-o", file).code == 0
        for row in csv.DictReader(file.read_text().splitlines()):
            start_s = int(datetime.fromisoformat(row["production_starting_interval"]).timestamp())
            producer = f"home-{row['device_id'].partition('.')[2]}"
            count = int(row["bundle_quantity"])
            if row["trade"]:
                received[home, start_s, row["trade"]] += count
                transferred[producer, start_s, row["trade"]] += count
            else:
                assert producer == home
                own += count
    assert own > 0 < received.total() == transferred.total()
    for certified, kind in ((received, LineKind.PURCHASE), (transferred, LineKind.SALE)):
        billed = billed_energy(run / "ledger", kind)
        assert all(count <= billed[key] for key, count in certified.items())


def test_run_reports_the_premiums_paid(tmp_path: Path) -> None:
    """Half of the plants get no certificates, and the first home pays a premium for the rest."""
    scenario = write_scenario(tmp_path)
    with scenario.open("a") as file:
        file.write(PREMIUMS)
    outcome = call("run", scenario, "--out", tmp_path / "run", "--json")
    assert outcome.code == 0, outcome.err
    paid_nano = outcome.json["certificates"]["premiums_nano"]
    assert paid_nano > 0
    premiums = billed_energy(tmp_path / "run" / "ledger", LineKind.PREMIUM, "credit/")
    paid_wh = sum(energy_wh for (home, *_), energy_wh in premiums.items() if home == "home-0")
    assert paid_nano == 20_000 * paid_wh
    assert call("ledger", "audit", tmp_path / "run").code == 0
    proof, root = tmp_path / "use.proof", outcome.json["ledger"]["record_hash"]
    assert call("ledger", "prove", tmp_path / "run", "--use", "home-0", "-o", proof).code == 0
    output = call("verify", proof, "--root", root).out
    assert re.search(r"\d+ Wh of pv\.3 \(pv-rooftop\), certificates 0-\d+, trade \d+", output), (
        output
    )
    report = tmp_path / "run" / "report"
    assert "paid by members to take over" in report.with_suffix(".md").read_text()
    assert "premiums for certificates were paid" in report.with_suffix(".html").read_text()


def test_a_battery_behind_the_plants_meter_earns_no_certificates(tmp_path: Path) -> None:
    village = builtin_scenario("rural-day")
    owners = [member for member in village.members if member.home and member.home.battery]
    others = [member for member in village.members if member.home is None]
    policy = CertificatePolicy(SCHEMES["granular"], submetered=False)
    scenario = replace(village, members=(*others[:12], *owners[:2]), network=None, carbon=None)
    run_scenario(replace(scenario, slot_length_s=3600, certificates=policy), tmp_path)
    with read_ledger(tmp_path) as view:
        measured = view.get(measured_key(owners[0].participant_id, "2016-06-09"), MeasuredDay)
    (register,) = measured.registers
    assert register.certified_wh[12] == register.given_wh[12] > 0
    # At 18:00 the plant generates nothing any more, and the battery sells.
    assert register.certified_wh[18] == 0 < register.given_wh[18]
