"""Sales at and just beyond each unit limit, on a ledger: [XIONG23], (4) and (5)."""

import asyncio
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from gridpact.core.model import Phase
from gridpact.core.scratch import scratch_folder
from gridpact.core.units import PERMILLE, QUANTITY_MAX
from gridpact.ledger.kernel.envelope import countersign
from gridpact.ledger.rules.device_limits import SetUnitLimits, UnitLimits
from gridpact.ledger.rules.keys import position_key
from gridpact.ledger.rules.transactions import Kind
from gridpact.markets.bilateral.terms import ContractBody, ContractTerms, SignedTerms, contract_id
from gridpact.node import SimulatedKeys, Wallet
from gridpact.node.engine.identity import EMBEDDED
from gridpact.node.launcher import run_engine
from gridpact.node.runtime.loops import starts_a_loop
from gridpact.simulation.runner.genesis import genesis_of, registrations
from gridpact.simulation.runner.trader import DayTrader
from gridpact.simulation.scenario import load_profiles
from gridpact.simulation.scenario.loader import builtin_scenario

PRICE_MICRO_PER_KWH = 200_000
_ACTIVE = UnitLimits(2_000, 9_000, 0, 0, PERMILLE)
_REACTIVE = UnitLimits(0, 9_000, 750, 3_000, 800)
_UNLIMITED = UnitLimits(0, QUANTITY_MAX, 0, 0, PERMILLE)


class Sale(NamedTuple):
    """A member's only sale in a quarter of an hour."""

    unit: str
    limits: UnitLimits | None
    """The seller's unit limits; None if the operator registers no unit."""
    energy_wh: int
    is_within: bool
    """Whether P = 4 E and Q = 0.75 P (cos(phi) = 0.8) meet the unit limits of eqs. (4) and (5)."""


SALES = (
    Sale("none", None, 50_000, is_within=False),
    *(Sale("2 to 9 kW", _ACTIVE, wh, 2_000 <= 4 * wh <= 9_000) for wh in (499, 500, 2_250, 2_251)),
    *(
        Sale("0.75 to 3 kvar, power factor 0.8", _REACTIVE, wh, 750 <= 3 * wh <= 3_000)
        for wh in (249, 250, 1_000, 1_001)
    ),
)


@starts_a_loop
def sign_sales(*, is_limited: bool) -> list[bool]:
    """Return whether a ledger accepts each of `SALES`, with or without generating unit limits."""
    with scratch_folder() as folder:
        limits = [sale.limits if is_limited else _UNLIMITED for sale in SALES]
        return asyncio.run(_sign_sales(folder / "ledger", limits))


async def _sign_sales(folder: Path, limits: list[UnitLimits | None]) -> list[bool]:
    village = builtin_scenario("rural-day-v1")
    members = village.members[: len(SALES) + 1]
    scenario = replace(village, mechanism="bilateral", members=members, network=None, carbon=None)
    buyer, *sellers = (member.participant_id for member in members)
    profiles, keys = load_profiles(scenario), SimulatedKeys(scenario.seed)
    async with run_engine(EMBEDDED, folder, genesis_of(scenario, keys)) as engine:
        trader = DayTrader(engine, scenario, profiles, Wallet(keys, engine.genesis_hash))
        outbox, slot = trader.outbox, profiles.slots[0]
        await outbox.submit_checked(registrations(scenario, trader.players.meters, outbox))
        await outbox.submit_checked(
            outbox.by_operator(Kind.UNIT_LIMITS, SetUnitLimits(seller, 0), unit)
            for seller, unit in zip(sellers, limits, strict=True)
            if unit is not None
        )
        await trader.open_day(0)
        body = ContractBody(outbox.market, slot.start_s, 0)
        for seller, sale in zip(sellers, SALES, strict=True):
            terms = ContractTerms(0, seller, buyer, PRICE_MICRO_PER_KWH, [sale.energy_wh])
            contract = contract_id(outbox.market, slot.start_s, terms)
            signature = countersign(engine.genesis_hash, keys.pair(buyer)[1], contract)
            signed = SignedTerms(terms, signature)
            await outbox.submit_checked([outbox.by(seller, Kind.CONTRACT, body, signed)])
        await outbox.move([slot], Phase.CLOSED)
        deals = [position_key("deals", seller, outbox.market, slot.start_s) for seller in sellers]
        return [stored is not None for stored in await engine.values(deals)]


def count_errors(in_force: list[bool]) -> int:
    """Count the sales accepted beyond their unit's power limits or rejected within them."""
    return sum(sale.is_within != took for sale, took in zip(SALES, in_force, strict=True))
