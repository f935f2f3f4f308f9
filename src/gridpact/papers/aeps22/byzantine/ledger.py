"""Clearings of one hour on a real ledger, under the rules of `markets/microgrid/bargaining.py`."""

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import count
from pathlib import Path

from gridpact.core.codec import encode, sha256
from gridpact.core.model import Agreement, Phase, Verdict
from gridpact.core.scratch import scratch_folder
from gridpact.core.units import NANO_PER_CURRENCY
from gridpact.ledger.rules.keys import position_key
from gridpact.ledger.rules.transactions import BidPayload, Kind, PlaceBid, ProposeClearing
from gridpact.markets.microgrid.io.days import microgrid_scenario
from gridpact.node import SimulatedKeys, Wallet
from gridpact.node.engine.identity import EMBEDDED
from gridpact.node.launcher import run_engine
from gridpact.node.runtime.loops import starts_a_loop
from gridpact.papers.aeps22.byzantine.alterations import with_other_proof
from gridpact.papers.aeps22.byzantine.clearing import Market, Result
from gridpact.simulation.runner.genesis import genesis_of, registrations
from gridpact.simulation.runner.trader import DayTrader
from gridpact.simulation.scenario import load_profiles


@dataclass(frozen=True, slots=True)
class Submission:
    """A clearing of the first hour, as submitted to the ledger."""

    sender: str
    result: Result
    left_out: tuple[str, ...] = ()
    """Microgrids that the clearing declares as excluded."""


@dataclass(frozen=True, slots=True)
class Hour:
    """Outcome of the first hour."""

    verdicts: list[Verdict]
    """Verdict on each clearing, in the order of submission."""
    transfers: dict[str, float]
    """Transfer received for the hour by each microgrid that has an agreement, in currency."""


def proof_hash(result: Result) -> bytes:
    """Return the hash of a clearing; between two of equal cost, the smaller hash wins."""
    scenario = microgrid_scenario(None)
    first = load_profiles(scenario).slots[0]
    body = ProposeClearing(scenario.market_id, first.start_s, [])
    return sha256(encode(body) + encode(result.certificate))


def grind_proof(market: Market, result: Result, rival: Result) -> Result:
    """Grind the proof of a clearing until its hash is smaller than that of an equal-cost rival."""
    wanted = proof_hash(rival)
    proofs = (with_other_proof(market, result, by_pico) for by_pico in count())
    return next(proof for proof in proofs if proof_hash(proof) < wanted)


@starts_a_loop
def clear_hour(market: Market, clearings: Sequence[Submission]) -> Hour:
    """Submit all bids to a new ledger, close the gate, submit the clearings and clear the hour."""
    with scratch_folder() as folder:
        return asyncio.run(_clear_hour(folder / "ledger", market, clearings))


async def _clear_hour(folder: Path, market: Market, clearings: Sequence[Submission]) -> Hour:
    scenario = microgrid_scenario(None)
    profiles = load_profiles(scenario)
    keys = SimulatedKeys(scenario.seed)
    async with run_engine(EMBEDDED, folder, genesis_of(scenario, keys)) as engine:
        wallet = Wallet(keys, engine.genesis_hash)
        trader = DayTrader(engine, scenario, profiles, wallet)
        outbox, first = trader.outbox, profiles.slots[0]
        await outbox.submit_checked(registrations(scenario, trader.players.meters, outbox))
        await trader.open_day(0)
        place = PlaceBid(outbox.market, first.start_s)
        await outbox.submit_checked(
            outbox.by(name, Kind.BID, place, BidPayload(bid)) for name, bid in market.bids.items()
        )
        await outbox.move([first], Phase.CLOSED)
        verdicts = []
        for clearing in clearings:
            body = ProposeClearing(outbox.market, first.start_s, list(clearing.left_out))
            sent = outbox.by(clearing.sender, Kind.CLEARING, body, clearing.result.certificate)
            verdicts += await outbox.send([sent])
        await outbox.move([first], Phase.CLEARED)
        agreements = await engine.values(
            [position_key("agreements", name, outbox.market, first.start_s) for name in market.bids]
        )
    transfers = {
        name: agreement.transfer_nano / NANO_PER_CURRENCY
        for name, agreement in zip(market.bids, agreements, strict=True)
        if isinstance(agreement, Agreement)
    }
    return Hour(verdicts, transfers)
