"""A validator of a simulated run that traces each day's carbon itself and reports its results.

`python -m gridpact.simulation.runner.carbon_validator SEED FOLDER` runs it. A simulated ledger has
no timetable, so the run connects to a socket when a day's allocation is pending. The response is a
line with the error, if any. Energies and fuels come from the validator's own ledger.
"""

import asyncio
import sys
from contextlib import closing, suppress
from functools import partial
from pathlib import Path
from typing import cast

import msgspec

from gridpact.core.errors import GridpactError
from gridpact.core.model import CarbonRules, SlotState
from gridpact.energy.carbon import TracingError
from gridpact.energy.grid import GridModel, load_network
from gridpact.ledger.carbon.factors import get_generation_mg_per_kwh
from gridpact.ledger.carbon.tracing_accuracy import ReportCarbon, summarize_carbon
from gridpact.ledger.rules.keys import CLOCK, slot_key
from gridpact.ledger.rules.transactions import (
    AllotMemberCarbon,
    AllotSlotCarbon,
    Kind,
    MemberCarbonPayload,
)
from gridpact.node import SimulatedKeys, Wallet
from gridpact.node.__main__ import run_process
from gridpact.node.client.submitter import Author, Submitter, TransactionRequest
from gridpact.node.devnet import LEDGER, serve_home
from gridpact.node.rpc import RemoteEngine, rpc_socket_path
from gridpact.node.runtime.ports import OwnerServer
from gridpact.operations.carbon_tracing import SlotTracer
from gridpact.operations.view import read_ledger
from gridpact.simulation.runner.carbon_checks import GRID_FILE, TRACER_SOCKET, ValidatorGrid


def trace_pending(home: Path) -> list[ReportCarbon]:
    """Trace the slots of every pending allocation on the validator's own grid model."""
    grid = msgspec.json.decode((home / GRID_FILE).read_bytes(), type=ValidatorGrid)
    with read_ledger(home / LEDGER) as view:
        market, allotments = view.genesis.markets[0], view.pending(Kind.SLOT_CARBON)
        parts, factors = {}, {}
        for pending in view.pending(Kind.MEMBER_CARBON):
            part = cast("AllotMemberCarbon", pending.body)
            slots = cast("MemberCarbonPayload", pending.payload).slots
            where = part.first_start_s, part.participant
            parts[where] = slots
            # A run allots the slots of one day at a time.
            first = cast("SlotState", view.value(slot_key(market.market, part.first_start_s)))
            day = first.tariff.billing_day
            factors[where] = get_generation_mg_per_kwh(view, market, part.participant, day)
    connections, length_s = grid.connections, market.slot_length_s
    model = GridModel(load_network(connections.network, Path(grid.folder)))
    tracer = SlotTracer(connections, model.network, cast("CarbonRules", market.carbon))
    reports = []
    for pending in allotments:
        body, results = cast("AllotSlotCarbon", pending.body), []
        if missing := [n for n in connections.members if (body.first_start_s, n) not in parts]:
            raise TracingError(f"the allocation has no energies of {', '.join(missing)}")
        plants = [factors[body.first_start_s, name] for name in connections.members]
        for offset, slot in enumerate(body.slots):
            members = [parts[body.first_start_s, name][offset] for name in connections.members]
            (traced,) = tracer.trace_energies(
                model, [length_s], [slot.import_mg_per_kwh], [members], plants
            )
            results.append(summarize_carbon(traced.slot))
        reports.append(ReportCarbon(body.market, body.first_start_s, results, 0))
    return reports


class TracerServer(OwnerServer):
    """Reports a validator's carbon results whenever the run connects."""

    def __init__(self, home: Path, keys: SimulatedKeys) -> None:
        super().__init__()
        self._home, self._keys = home, keys

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer), suppress(OSError):
            try:
                await self._report(reader)
            except (GridpactError, TracingError, OSError, msgspec.DecodeError) as error:
                writer.write(" ".join(str(error).split()).encode())
            writer.write(b"\n")

    async def _report(self, run: asyncio.StreamReader) -> None:
        engine, name = await RemoteEngine.connect([rpc_socket_path(self._home)]), self._home.name
        try:
            await engine.values([CLOCK])  # waits until this ledger has the allocation
            reports = await asyncio.to_thread(trace_pending, self._home)
            wallet = Wallet(self._keys, engine.genesis_hash)
            author = Author(name, partial(wallet.sign, name), partial(wallet.salt, name))
            # Once it stops waiting, the run may use this party's nonce: members can validate.
            if not run.at_eof():
                written = [
                    TransactionRequest(author, Kind.CARBON_REPORT, body, None) for body in reports
                ]
                await Submitter(engine).submit(written)
        finally:
            await engine.close()


async def serve(home: Path, keys: SimulatedKeys) -> None:
    """Run a validator and its tracer until SIGTERM or SIGINT."""
    server = TracerServer(home, keys)
    await server.start(home / TRACER_SOCKET)
    try:
        await serve_home(home)
    finally:
        await server.close()


if __name__ == "__main__":
    run_process(serve(Path(sys.argv[2]), SimulatedKeys(int(sys.argv[1]))))
