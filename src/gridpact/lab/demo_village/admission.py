"""Admission of the village's households, with their meters, price limits and votes."""

from __future__ import annotations

import csv
from dataclasses import replace
from datetime import datetime, timedelta
from random import Random
from typing import TYPE_CHECKING

from gridpact.community.actions.registration.admission import compose_mandate
from gridpact.community.actions.registration.update import apply_update, update_of
from gridpact.community.agents import open_author, read_instructions, send_instructions
from gridpact.community.membership.applications import set_accepting, store_application
from gridpact.community.membership.directory import read_people
from gridpact.community.office import Office, send_with_shared_keys
from gridpact.community.trading.meters import plan_meter_key
from gridpact.community.trading.validators import OPERATOR
from gridpact.core.text.translation import Translator
from gridpact.energy.tables.calendar import midnight_s
from gridpact.lab.demo_village.grid_operator import deliver_days
from gridpact.lab.demo_village.meters import derive_meter_seed
from gridpact.lab.demo_village.village import (
    FIRST_DAY,
    FIRST_TRADING_DAY,
    POST_CODE,
    SEED,
    TOWN,
    TRADING_DAY,
    ZONE,
    build_iban,
    list_households,
)
from gridpact.ledger.rules.elections import FIXED, Backing, BackValidator
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.client.submitter import TransactionRequest

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from gridpact.community.member_types import Person
    from gridpact.lab.demo_village.village import Household
    from gridpact.node.signer.keyfile import SigningKey

FORECAST_DAYS = [FIRST_TRADING_DAY - timedelta(days=age) for age in (2, 1)]
"""Days of readings from which the agents forecast the first day."""
BACKERS_PERCENT = {"utility": 31, "town": 25, "cooperative": 19, OPERATOR: 16, "bank": 9}
"""The village's validators, and the share of the members who back each."""


def admit_households(folder: Path, key: SigningKey) -> None:
    """Register the members with their meters, limits and latest readings; add an applicant."""
    office, table = Office.open(folder), folder / "members.csv"
    rows = list(map(_describe_household, list_households()))
    with table.open("w", encoding="utf-8", newline="") as file:
        writer = csv.DictWriter(file, rows[0])
        writer.writeheader()
        writer.writerows(rows)
    apply_update(office, update_of(office, table), key)
    table.unlink()
    people = read_people(folder)
    tasks = [plan_meter_key(office, person, derive_meter_seed(person.id, key)) for person in people]
    office.write(tasks, key)
    rng = Random(SEED)
    tables = [(person, read_instructions(office, person) | _draw_quotes(rng)) for person in people]
    send_instructions(office, tables, key)
    if office.genesis.voting != FIXED:
        _back_validators(office, people, key)
    _receive_application(office)
    deliver_days(folder, FORECAST_DAYS)


def _back_validators(office: Office, people: Sequence[Person], key: SigningKey) -> None:
    """Let each member choose the validator for which its conduct counts."""
    names = [name for name, share in BACKERS_PERCENT.items() for _ in range(share)]
    # The choices are spread evenly, so that a part of the village has the same shares.
    backings = [Backing(names[index * 100 // len(people)]) for index in range(len(people))]
    Random(SEED).shuffle(backings)
    written = [
        TransactionRequest(open_author(person, key), Kind.BACK_VALIDATOR, BackValidator(), backing)
        for person, backing in zip(people, backings, strict=True)
    ]
    send_with_shared_keys(office.folder, written)


def _receive_application(office: Office) -> None:
    """Open the application form, and store that of a new home at the end of the last street."""
    last = list_households()[-1]
    newcomer = replace(last, number=last.number + 1, house_number=last.house_number + 1)
    fields = {
        "name": "Marta Sommer",
        "street": newcomer.address,
        "postcode": POST_CODE,
        "town": TOWN,
        "email": "marta@sonnfeld.example",
        "iban": build_iban(newcomer.number),
        "bus": newcomer.load.bus,
        "point-0": newcomer.import_point,
        "direction-0": "consumption",
        "from-0": str(TRADING_DAY + timedelta(days=1)),
    }
    settings = office.settings
    mandate = compose_mandate(settings, Translator(settings.language, settings.country))
    received = datetime.fromtimestamp(midnight_s(TRADING_DAY, ZONE), ZONE) - timedelta(hours=5)
    set_accepting(office.folder, is_on=True)
    store_application(office.folder, fields, mandate, received)


def _draw_quotes(rng: Random) -> dict[str, float]:
    """Draw a member's own quotes. Default quotes are all equal, so their curves would be flat."""
    return {"buy_quote": rng.randint(28, 54) / 2, "sell_quote": rng.randint(18, 36) / 2}


def _describe_household(household: Household) -> dict[str, object]:
    """Return a household's row of the member table."""
    plant, has_mandate = household.plant, household.number % 3 > 0
    return {
        "member number": household.number,
        "Name": household.name,
        "street": household.street,
        "house number": household.house_number,
        "postcode": POST_CODE,
        "town": TOWN,
        "E-Mail": f"member{household.number}@sonnfeld.example",
        "consumption point": household.import_point,
        "generation point": household.export_point if plant else "",
        "from": FIRST_DAY,
        "plant kW": plant.nominal_w / 1000 if plant else "",
        "bus": household.load.bus,
        "IBAN": build_iban(household.number),
        "mandate date": FIRST_DAY if has_mandate else "",
    }
