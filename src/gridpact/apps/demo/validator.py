"""The process of one of the demo's validators."""

from __future__ import annotations

import asyncio
import time
from contextlib import nullcontext
from pathlib import Path

from gridpact.lab.faults.equivocation import prepare_equivocation
from gridpact.node.devnet import serve_home
from gridpact.node.runtime.logs import log_as_json
from gridpact.operations.service import NodeService

FOUNDED = "founded"
"""Name of an empty file beside the village's folder, which lets the validators start."""
POLL_S = 0.1


def run_validator(folder: Path, home: Path) -> None:
    """Run a validator as `gridpact node` does, except that it can be told to sign twice."""
    prepare_equivocation(home)
    log_as_json()
    while not folder.with_name(FOUNDED).exists():
        time.sleep(POLL_S)
    service = NodeService(home)
    # The office's duties run in the market's process, beside the agents and the meters.
    with nullcontext() if home == folder else service.in_background():
        asyncio.run(serve_home(home, service.list_overdue))
