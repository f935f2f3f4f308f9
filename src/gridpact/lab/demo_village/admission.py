"""Admission of the village's households, with their meters, price limits and votes."""

import csv
from dataclasses import replace
from datetime import datetime, timedelta
from random import Random
from typing import TYPE_CHECKING

import numpy as np

from gridpact.community.actions.members.registration.admission import compose_mandate
from gridpact.community.actions.members.registration.update import apply_update, update_of
from gridpact.community.members.applications import set_accepting, store_application
from gridpact.community.members.directory import read_people
from gridpact.community.members.preferences import Automation, Preferences, save_preferences
from gridpact.community.office import Office, send_with_shared_keys
from gridpact.community.trading.agents import open_author, read_instructions, send_instructions
from gridpact.community.trading.meters import plan_meter_key
from gridpact.community.trading.validators import OPERATOR
from gridpact.core.text.translation import Translator
from gridpact.core.units import W_PER_KW
from gridpact.energy.tables.calendar import day_bounds, midnight_s
from gridpact.lab.demo_village.meters import derive_meter_seed
from gridpact.lab.demo_village.presets import read_preset
from gridpact.lab.demo_village.presets.preset import Preset
from gridpact.lab.demo_village.suppliers import enter_supplier_prices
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
    match_households,
    measure_wh,
)
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.scores.elections import FIXED, Backing, BackValidator
from gridpact.node.client.submitter import TransactionRequest
from gridpact.operations.agents.contract import has_schedule

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from gridpact.community.member_types import Person
    from gridpact.lab.demo_village.village import Household
    from gridpact.node.signer.keyfile import SigningKey

UNCERTIFIED_HOME = 14
"""The home whose plant gets no certificates. Its buyers lack some, which other plants can sell."""
BACKERS_PERCENT = {"utility": 31, "town": 25, "cooperative": 19, OPERATOR: 16, "bank": 9}
"""The village's validators, and the share of the members who back each."""


def admit_households(folder: Path, key: SigningKey) -> None:
    """Register the members with their meters and instructions; add an applicant."""
    office, table = Office.open(folder), folder / "members.csv"
    preset = read_preset(folder)
    homes = [home for home in list_households() if home.number in preset.homes]
    rows = [_describe_household(home, preset) for home in homes]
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
    tables = []
    for person, home in match_households(people):
        given = read_instructions(office, person) | _choose_instructions(home, preset, rng)
        tables.append((person, given))
        if home.number in preset.cars:
            save_preferences(
                folder, person.id, Preferences(automation=Automation(spare_power=True))
            )
    send_instructions(office, tables, key)
    enter_supplier_prices(office, preset, key)
    if office.genesis.voting != FIXED:
        _back_validators(office, people, preset, key)
    _receive_application(office)


def _back_validators(
    office: Office, people: Sequence[Person], preset: Preset, key: SigningKey
) -> None:
    """Let each member choose the validator for which its conduct counts."""
    names = [name for name, share in BACKERS_PERCENT.items() for _ in range(share)]
    # The choices are spread evenly, so that a part of the village has the same shares.
    backings = [Backing(names[index * 100 // len(people)]) for index in range(len(people))]
    Random(SEED).shuffle(backings)
    for person, home in match_households(people):
        if home.number in preset.backing:
            backings[people.index(person)] = Backing(preset.backing[home.number])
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


def _choose_instructions(home: Household, preset: Preset, rng: Random) -> dict[str, object]:
    table: dict[str, object] = {}
    if home.number in preset.own_quotes:
        table |= _draw_quotes(rng)
    if home.plant is not None and home.number == UNCERTIFIED_HOME:
        table["plant_kw"] = home.plant.nominal_w / W_PER_KW
        if home.number in preset.own_quotes:
            table["sell_quote"] = 9  # It sells first, also when there is a surplus.
    elif home.plant is not None:
        table["sell_certificates_above"] = 1 + home.number % 3
    if has_schedule(preset.market) and preset.has_devices(home.number):
        # The meter cannot tell a site's load from its devices, so the site states a typical day.
        day_wh = measure_wh(home, *day_bounds(FIRST_TRADING_DAY, 1, ZONE)[0])
        hourly_kw = np.reshape(day_wh, (2, 24, -1)).sum(axis=2) / W_PER_KW
        table["load_kw"], table["generation_kw"] = hourly_kw.round(1).tolist()
    return {**table, **preset.instructions.get(home.number, {})}


def _draw_quotes(rng: Random) -> dict[str, float]:
    """Draw a member's own quotes. Default quotes are all equal, so their curves would be flat."""
    return {"buy_quote": rng.randint(28, 54) / 2, "sell_quote": rng.randint(18, 36) / 2}


def _describe_household(household: Household, preset: Preset) -> dict[str, object]:
    """Return a household's row of the member table."""
    plant, has_mandate = household.plant, household.number % 3 > 0
    plant_w = plant.nominal_w if plant and household.number != UNCERTIFIED_HOME else 0
    technology = "pv-rooftop" if plant else ""
    if fuel_plant := preset.fuel_plants.get(household.number):
        plant_w = fuel_plant.power_w
        technology = fuel_plant.technology
    battery = preset.instructions.get(household.number, {}).get("battery")
    return {
        "member number": household.number,
        "Name": household.name,
        "street": household.street,
        "house number": household.house_number,
        "postcode": POST_CODE,
        "town": TOWN,
        "E-Mail": f"member{household.number}@sonnfeld.example",
        "consumption point": household.import_point,
        "generation point": household.export_point if plant or fuel_plant else "",
        "from": FIRST_DAY,
        "plant kW": plant_w / W_PER_KW or "",
        "technology": technology,
        "battery kW": battery["power_kw"] if battery else "",
        "bus": household.load.bus,
        "IBAN": build_iban(household.number),
        "mandate date": FIRST_DAY if has_mandate else "",
    }
