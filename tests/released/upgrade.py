"""Recorder of four PBFT validators that are about to upgrade, and the steps of their upgrade.

The market has certificates, carbon, VAT, a witness, and members with different suppliers. September
2024 is invoiced by a sharing key. The first trading day is final, and the others wait for files.
The expected documents are those that the release itself issues when nobody upgrades.
"""

import json
import os
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import date, datetime, timedelta
from pathlib import Path
from unittest.mock import patch

from tests.released.community import (
    OWN_PLANT,
    VIENNA,
    admit_members,
    at_time,
    create_community,
    run,
    run_office,
    write_expected,
    write_readings,
)
from tests.released.consortium import (
    OFFICE,
    SECOND,
    THIRD,
    WITNESS,
    are_readings_confirmed,
    choose_free_ports,
    read_states,
    run_nodes,
    vote,
)
from tests.support.running_community import Processes

from gridpact.community.office import LEDGER, MARKET, Office
from gridpact.core.model import Phase, SlotState
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.ledger.rules.keys import position_key, slot_key
from gridpact.node.client.submission import wait_until_current
from gridpact.operations.view import read_ledger

RELEASE_SOURCE = os.environ.get("GRIDPACT_RELEASE_SOURCE")
"""The release's folder `src`, on which the validators start before they upgrade one by one."""
FOURTH = "sonnfeld-validators/validator-4"
HOMES = (SECOND, OFFICE, THIRD, FOURTH)
QUORUM = HOMES[:3]
MEMBERS = """\
Name;Zählpunkt;Richtung;Straße;PLZ;Ort;Anlage kWp;Technologie;USt-Status;UID
Ada Moser;{};Verbrauch;Weg 1;4020;Linz;;;;
Ben Kern;{};Verbrauch;Weg 2;4020;Linz;;;standard;ATU12345675
Ben Kern;{};Einspeisung;Weg 2;4020;Linz;10;pv-rooftop;standard;ATU12345675
Cleo Größ;{};Verbrauch;Weg 3;4020;Linz;;;;
"""
ADA, BEN, CLEO = "m1", "m2", "m3"
FIRST_DAY = date(2024, 10, 26)
NEW_TERMS_DAY = date(2024, 11, 7)


def compute_start_s(day: date, hour: int) -> int:
    return int(datetime(day.year, day.month, day.day, hour, tzinfo=VIENNA).timestamp())


def read_slot(folder: Path, day: date, hour: int) -> SlotState | None:
    with read_ledger(folder / OFFICE / LEDGER) as view:
        return view.value(slot_key(MARKET, compute_start_s(day, hour)))


def wait_for_phase(folder: Path, nodes: Processes, day: date, hour: int, phase: Phase) -> None:
    nodes.wait_until(lambda: (slot := read_slot(folder, day, hour)) and slot.phase >= phase)


def have_agents_ordered(folder: Path, day: date) -> bool:
    start_s = compute_start_s(day, 12)
    keys = (position_key("orders", member, MARKET, start_s) for member in (ADA, BEN, CLEO))
    with read_ledger(folder / OFFICE / LEDGER) as view:
        return all(view.value(key) is not None for key in keys)


def are_prices_signed(folder: Path) -> bool:
    # The recorder may import this module with the source of 0.5.0, which lacks these prices.
    from gridpact.ledger.rules.own_prices import own_prices_key

    with read_ledger(folder / OFFICE / LEDGER) as view:
        return all(view.value(own_prices_key(member, MARKET)) for member in (ADA, BEN, CLEO))


@contextmanager
def trade(folder: Path, day: date, *homes: str) -> Iterator[Processes]:
    """Run the nodes from 12:05, and yield once the market has done all that is due.

    Gates close 25 hours ahead, so one run a day clears every slot, also when the clocks change.
    """
    with run_nodes(folder, f"{day} 12:05", *homes) as nodes:
        wait_for_phase(folder, nodes, day + timedelta(1), 12, Phase.CLEARED)
        wait_for_phase(folder, nodes, day + timedelta(2), 12, Phase.OPEN)
        nodes.wait_until(lambda: have_agents_ordered(folder, day + timedelta(2)))
        yield nodes


def import_confirmed(
    folder: Path, nodes: Processes, first: date, days: int, extra_wh: int = 0
) -> None:
    """Give the witness and the office the readings of some days."""
    path = folder / "readings.csv"
    write_readings(path, first, days, extra_wh)
    for home in (SECOND, OFFICE):
        run(folder, "community", "import", home, path.name, *OWN_PLANT)
    path.unlink()
    nodes.wait_until(lambda: are_readings_confirmed(folder))


def adopt(folder: Path, nodes: Processes, *change: object) -> None:
    run(folder, "validator", "proposal", "new", OFFICE, *change)
    vote(folder, nodes, "approve", max(read_states(folder)))


def record(folder: Path) -> None:
    market = ("--market", "auction", "--start", FIRST_DAY, "--slot-minutes", 60, "--language", "en")
    market += ("--term", "opening=37h", "--term", "gate=25h")
    market += ("--certificates", "granular", "--carbon", 300)
    validators = ("--local-validators", 4, "--witness", WITNESS)
    with at_time("2024-10-24 09:00"):
        create_community(folder, *market, *validators, settings="sharing_from = 2024-09-24\n")
    settings = folder / OFFICE / "community.toml"
    text = settings.read_text("utf-8").replace('vat = "small_business"', 'vat = "standard"')
    settings.write_text(text, "utf-8")
    with run_nodes(folder, "2024-10-24 10:00", *HOMES) as nodes:
        admit_members(folder, MEMBERS)
        run_office(folder, "supplier", ADA, "--retail", 21)
        run_office(folder, "supplier", BEN, "--feed-in", 11)
        run_office(folder, "supplier", CLEO, "--retail", 45)
        run_office(folder, "instruct", CLEO, "--set", "buy_below=22")
        import_confirmed(folder, nodes, date(2024, 9, 24), 30)
        run_office(folder, "close", "2024-09")
    with run_nodes(folder, "2024-10-24 12:05", *HOMES) as nodes:
        nodes.wait_until(lambda: have_agents_ordered(folder, FIRST_DAY))
    for day in range(25, 30):
        with trade(folder, date(2024, 10, day), *HOMES):
            pass
    with trade(folder, date(2024, 10, 30), *HOMES) as nodes:
        import_confirmed(folder, nodes, date(2024, 10, 24), 3)
        wait_for_phase(folder, nodes, FIRST_DAY, 23, Phase.FINAL)
    write_expected(folder, resume)


def upgrade_software(folder: Path, nodes: Processes) -> None:
    """Restart one validator at a time on this version."""
    for home in HOMES:
        nodes.stop(Path(home).name)
        nodes.start(Path(home).name, module="tests.released.shifted")
        nodes.wait_until(lambda home=home: wait_until_current(folder / home / LEDGER))


def resume(folder: Path) -> dict[str, object]:
    """Raise the rules while orders are open, correct two days, and close October."""
    choose_free_ports(folder)
    path = os.environ.get("PYTHONPATH", "")
    first_path = os.pathsep.join(filter(None, [RELEASE_SOURCE, path]))
    with (
        patch.dict(os.environ, PYTHONPATH=first_path),
        trade(folder, date(2024, 10, 31), *HOMES) as nodes,
    ):
        os.environ["PYTHONPATH"] = path
        if RELEASE_SOURCE:
            upgrade_software(folder, nodes)
        for version in range(Office.open(folder / OFFICE).rules_version, RULES_VERSION):
            adopt(folder, nodes, "--rules", version + 1)
    with trade(folder, date(2024, 11, 4), *QUORUM) as nodes:
        for day in (date(2024, 9, 26), FIRST_DAY):
            import_confirmed(folder, nodes, day, 1, extra_wh=400)
        import_confirmed(folder, nodes, date(2024, 10, 27), 5)
        for day in range(27, 32):
            wait_for_phase(folder, nodes, date(2024, 10, day), 23, Phase.FINAL)
        run_office(folder, "close", "2024-10")
    return read_documents(folder)


def read_documents(folder: Path) -> dict[str, object]:
    """Return October's documents by number, with their quantities, prices, cents and VAT."""
    issued = json.loads((folder / OFFICE / "documents/2024-10/issued.json").read_bytes())
    return {
        document["number"]: {
            "kind": document["kind"],
            "lines": [
                [line["quantity_milli"], line["price_micro"], line["net_cents"], line["vat"]]
                for line in document["lines"]
            ],
        }
        for member in issued
        for document in member["documents"]
    }


def trade_on_new_terms(folder: Path) -> None:
    """Adopt the terms of rules 10 from `NEW_TERMS_DAY`, and let that day become final."""
    terms = ("supplier_prices=own", "carbon=150", "time_of_day=08:00-12:00 feed_in=5")
    options = [word for term in terms for word in ("--term", term)]
    with run_nodes(folder, "2024-11-05 10:00", *QUORUM) as nodes:
        adopt(folder, nodes, *options, "--from", NEW_TERMS_DAY)
        # The day opens as soon as the nodes start again, so its prices must be signed now.
        nodes.wait_until(lambda: are_prices_signed(folder))
    for day in (5, 6):
        with trade(folder, date(2024, 11, day), *QUORUM):
            pass
    with trade(folder, date(2024, 11, 11), *QUORUM) as nodes:
        import_confirmed(folder, nodes, date(2024, 11, 1), 7)
        wait_for_phase(folder, nodes, NEW_TERMS_DAY, 23, Phase.FINAL)
