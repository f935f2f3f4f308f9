"""A validator of a simulated run that solves the clearings that it leads.

`python -m gridpact.markets.microgrid.simulated.validator SEED FOLDER` runs it. A simulated ledger
has no timetable, so the run announces each turn on a socket: a line with the slot's start. The
response is a line with the solver's error, if any. Bids come from the validator's own ledger.
"""

import asyncio
import sys
from contextlib import suppress
from functools import partial
from pathlib import Path

from gridpact.core.errors import GridpactError
from gridpact.ledger.rules.keys import CLOCK
from gridpact.markets.microgrid.agents.solver_duty import plan_leader_job
from gridpact.markets.microgrid.simulated.leaders import SOLVER_SOCKET
from gridpact.markets.microgrid.simulated.operators import MicrogridAgents
from gridpact.node import EnginePort, SimulatedKeys, Wallet
from gridpact.node.__main__ import run_process
from gridpact.node.client.submitter import Author, Submitter, TransactionRequest
from gridpact.node.devnet import LEDGER, serve_home
from gridpact.node.rpc import RemoteEngine, rpc_socket_path
from gridpact.node.runtime.ports import OwnerServer
from gridpact.operations.duty import Context
from gridpact.operations.jobs import RunningJob
from gridpact.operations.view import read_ledger


class SolverServer(OwnerServer):
    """Performs a validator's solver duty whenever the run announces its turn."""

    def __init__(self, home: Path, engine: EnginePort, keys: SimulatedKeys) -> None:
        super().__init__()
        self._home, self._engine = home, engine
        wallet, name = Wallet(keys, engine.genesis_hash), home.name
        self._author = Author(name, partial(wallet.sign, name), partial(wallet.salt, name))

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._clients.add(writer)
        try:
            with suppress(OSError, ValueError):  # the run has ended the turn
                error = await self.take_turn(int(await reader.readline()), reader)
                writer.write(" ".join(error.split()).encode() + b"\n")
        finally:
            self._clients.discard(writer)
            writer.close()

    async def take_turn(self, start_s: int, run: asyncio.StreamReader) -> str:
        """Solve a slot and propose its clearing; return the solver's error, if any."""
        await self._engine.values([CLOCK])  # waits until this ledger has the gate's block
        with read_ledger(self._home / LEDGER) as view:
            context = Context(view, view.genesis.markets[0], self._author.party, start_s)
            job = plan_leader_job(context, start_s, None)
        if job is None:
            return ""
        done = asyncio.Event()
        running = RunningJob(job, start_s, done.set)
        await done.wait()
        if running.error is not None:
            is_ours = isinstance(running.error, GridpactError)
            return str(running.error) if is_ours else repr(running.error)
        # After its turn, the run may use this party's next nonce, because members can validate.
        if running.requests and not run.at_eof():
            written = [
                TransactionRequest(self._author, r.kind, r.body, r.payload)
                for r in running.requests
            ]
            await Submitter(self._engine).submit(written)
        return ""


async def serve(home: Path, keys: SimulatedKeys) -> None:
    """Run a validator and its solver until SIGTERM or SIGINT."""

    async def serve_solver() -> None:
        engine = await RemoteEngine.connect([rpc_socket_path(home)])
        server = SolverServer(home, engine, keys)
        try:
            await server.start(home / SOLVER_SOCKET)
            await asyncio.Event().wait()
        finally:
            await server.close()
            await engine.close()

    MicrogridAgents.prepare()  # loading the solvers later would delay this validator's votes
    solver = asyncio.create_task(serve_solver())
    try:
        await serve_home(home)
    finally:
        solver.cancel()
        await asyncio.gather(solver, return_exceptions=True)


if __name__ == "__main__":
    run_process(serve(Path(sys.argv[2]), SimulatedKeys(int(sys.argv[1]))))
