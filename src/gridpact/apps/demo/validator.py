"""The process of one of the demo's validators."""

import asyncio
import time
from pathlib import Path
from threading import Timer

from gridpact.apps.demo.processes import FOUNDED, HEAD_START_S
from gridpact.lab.faults.equivocation import prepare_equivocation
from gridpact.node.devnet import serve_home
from gridpact.node.runtime.logs import log_as_json

POLL_S = 0.1


def run_validator(folder: Path, home: Path) -> None:
    """Run a validator as `gridpact node` does, except that it can be told to sign twice."""
    prepare_equivocation(home)
    log_as_json()
    while not folder.with_name(FOUNDED).exists():
        time.sleep(POLL_S)
    # The office's duties run in the market's process, beside the agents and the meters.
    if home != folder:
        duties = Timer(HEAD_START_S, _run_duties, [home])
        duties.daemon = True
        duties.start()
    asyncio.run(serve_home(home))


def _run_duties(home: Path) -> None:
    from gridpact.community.witness.duty import WitnessRoster  # slow to import
    from gridpact.operations.service import NodeService

    asyncio.run(NodeService(home, WitnessRoster(home)).run_forever())
