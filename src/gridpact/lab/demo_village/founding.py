"""Creation of the demo's community, and fast trading of its first hours before it goes live."""

from __future__ import annotations

import asyncio
import csv
import time
from contextlib import AsyncExitStack, nullcontext
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from functools import partial
from random import Random
from typing import TYPE_CHECKING

from stdnum import iban

from gridpact.community.actions.founding import Founding, create_trading_community
from gridpact.community.actions.registration.admission import compose_mandate
from gridpact.community.actions.registration.update import apply_update, update_of
from gridpact.community.agents import office_agents, read_instructions, send_instructions
from gridpact.community.demo_guard import DEMO
from gridpact.community.membership.applications import set_accepting, store_application
from gridpact.community.membership.directory import read_people
from gridpact.community.office import KEY, LEDGER, Office
from gridpact.community.readings.updates import plan_reports
from gridpact.community.trading.meters import plan_meter_key
from gridpact.core.text.translation import Translator
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.energy.tables.calendar import midnight_s
from gridpact.lab.demo_village.meters import (
    SimulatedMeters,
    derive_meter_seed,
    measure_days,
)
from gridpact.lab.demo_village.village import (
    FIRST_DAY,
    POST_CODE,
    SEED,
    TOWN,
    TRADING_DAY,
    ZONE,
    list_households,
)
from gridpact.ledger.rules.genesis import Rehearsal
from gridpact.ledger.rules.transactions import PlaceOrder
from gridpact.node.duty_key import open_duty_author
from gridpact.node.engine.embedded import EmbeddedEngine
from gridpact.node.rpc import LocalApi, rpc_socket_path
from gridpact.node.rpc.server import build_status
from gridpact.node.signer.keyfile import unlock
from gridpact.node.storage.store import LedgerStore
from gridpact.operations.clocks import SteppedClock
from gridpact.operations.duty import Request
from gridpact.operations.loop import Loop
from gridpact.operations.roles import assign_duties
from gridpact.operations.service import NodeService
from gridpact.operations.view import StateView
from gridpact.simulation.scenario import simbench

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from gridpact.lab.demo_village.village import Household
    from gridpact.node.signer.keyfile import SigningKey
    from gridpact.operations.duty import Context, Duty

NAME = "Sonnfeld Energie"
GRID_G_PER_KWH = 363
"""Assumed emission factor of the public grid, in g of CO2 per kWh."""
FOUNDING_S = 5
"""Real seconds that founding usually takes; the market clock reaches its start time after them."""
SUNRISE_HOUR = 5
"""The first day is traded from this hour. Earlier slots lapse, and have nothing to sell anyway."""
FORECAST_DAYS = 2
"""Days of readings from which the agents forecast the first day."""
_OPENING_HOURS = 2
_TERMS = {"readings": "devices", "opening": f"{_OPENING_HOURS}h", "wait": "1h"}
"""The demo's market terms.

They put forecasts and final settlement at night, when the work delays no visitor's trade.
"""


def build_iban(account: int) -> str:
    """Return a valid IBAN at a bank code that no German bank has."""
    return f"DE{iban.calc_check_digits(f'DE0099999999{account:010}')}99999999{account:010}"


_SETTINGS = f"""\
name = "{NAME}"
country = "DE"
time_zone = "{ZONE.key}"
language = "en"
market = "auction"
sharing_from = {FIRST_DAY}
netting = true
grid_co2_g_per_kwh = {GRID_G_PER_KWH}

[prices]
fee_per_month = 1.5

[sender]
street = "Kirchgasse 1"
post_code = "{POST_CODE}"
town = "{TOWN}"
tax_number = "000/000/00000"
iban = "{build_iban(1000)}"
creditor_id = "DE98ZZZ09999999999"
email = "office@sonnfeld.example"
"""


class _FoundingEngine(EmbeddedEngine):
    """An engine that backdates its blocks, so that the demo's first hours can be traded fast."""

    time_s = 0

    def read_time_s(self) -> int:
        return self.time_s


@dataclass(slots=True)
class _OpeningOrders:
    """A member's agent limited to one round of orders, for the slots that start by `until_s`.

    Orders take most of the founding's time, so the node sends the others when the pages are open.
    """

    agent: Duty
    until_s: int
    has_ordered: bool = False

    def __call__(self, context: Context) -> Iterator[Request]:
        for step in () if self.has_ordered else self.agent(context):
            if isinstance(step, Request) and isinstance(step.body, PlaceOrder):
                self.has_ordered = True
                if step.body.slot_start_s <= self.until_s:
                    yield step


def found_village(folder: Path, speed: int, begin_hour: int) -> NodeService:
    """Create the community and trade its first hours; return the node that continues from there.

    Args:
        speed: market seconds per second, or 0 for a stepped clock.
    """
    day_s = midnight_s(TRADING_DAY, ZONE)
    begin_s = day_s + begin_hour * SECONDS_PER_HOUR
    opening_s = day_s + (min(begin_hour, SUNRISE_HOUR) - 1) * SECONDS_PER_HOUR
    founding = Founding(
        mechanism="auction",
        first_day=TRADING_DAY,
        terms=_TERMS,
        rehearsal_speed=speed,
        rehearsal_clock=_set_clock(opening_s, begin_s, speed),
        grid_g_per_kwh=GRID_G_PER_KWH,
        grid=simbench.REFERENCE,
    )
    create_trading_community(folder, _SETTINGS, founding, None, lambda new: (new / DEMO).touch())
    return asyncio.run(_start_trading(folder, opening_s, begin_s))


def _set_clock(opening_s: int, begin_s: int, speed: int) -> Rehearsal:
    """Return a rehearsal clock that starts by `opening_s` and reaches `begin_s` after founding."""
    if not speed:
        return Rehearsal(opening_s, int(time.time()), 0)
    lead_s = (begin_s - opening_s) // speed + 1
    return Rehearsal(begin_s - lead_s * speed, int(time.time()) + FOUNDING_S - lead_s, speed)


async def _start_trading(folder: Path, opening_s: int, begin_s: int) -> NodeService:
    key = unlock(folder / KEY)
    async with AsyncExitStack() as stack:
        engine = await _FoundingEngine.start(LedgerStore.open(folder / LEDGER))
        stack.push_async_callback(engine.close)
        engine.time_s = opening_s
        genesis, state = engine.application.genesis, engine.application.state
        operator = open_duty_author(folder, state.entries)
        # The office writes through this socket, or its blocks would carry the rehearsal's time.
        server = LocalApi(engine, partial(build_status, engine, operator.party))
        stack.push_async_callback(server.close)
        await server.start(rpc_socket_path(folder))
        await asyncio.to_thread(_admit_households, folder, key)
        duties = assign_duties(folder, genesis, operator)
        early_agents = [
            replace(agent, duty=_OpeningOrders(agent.duty, begin_s + SECONDS_PER_HOUR))
            for agent in office_agents(folder, key)(StateView(genesis, state))
        ]
        clock = SteppedClock(opening_s, partial(setattr, engine, "time_s"))
        view = nullcontext(StateView(genesis, state))
        build_loop = partial(Loop, engine, lambda: view, clock, strict=True)
        await build_loop(lambda _: early_agents + duties).run(begin_s)
        # The meters join last, because one report of all slots is faster than one for each.
        meters = SimulatedMeters(folder, genesis.markets[0], key, operator)
        await build_loop(meters, lambda _: duties).run(begin_s)
    return NodeService(folder, office_agents(folder, key), meters)


def _admit_households(folder: Path, key: SigningKey) -> None:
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
    days = [TRADING_DAY - timedelta(days=age + 1) for age in range(FORECAST_DAYS)]
    tasks = [plan_meter_key(office, person, derive_meter_seed(person.id, key)) for person in people]
    office.write([*tasks, *plan_reports(measure_days(office, days))], key)
    rng = Random(SEED)
    limits = [(person, read_instructions(office, person) | _draw_limits(rng)) for person in people]
    send_instructions(office, limits, key)
    _receive_application(office)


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


def _draw_limits(rng: Random) -> dict[str, float]:
    return {"buy_below": rng.randint(28, 54) / 2, "sell_above": rng.randint(18, 36) / 2}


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
