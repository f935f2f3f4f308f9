"""The demo's process that founds the village, and then runs its duties, agents and meters."""

import asyncio
import logging
import time
from contextlib import ExitStack
from typing import TYPE_CHECKING

import structlog

from gridpact.apps.demo.processes import HEAD_START_S
from gridpact.community.actions.backups.copier import follow_records
from gridpact.community.actions.governance.anchoring import follow_ledger
from gridpact.community.office import KEY
from gridpact.lab.demo_village.founding import create_village
from gridpact.lab.demo_village.opening import open_market
from gridpact.lab.demo_village.presets import find_preset
from gridpact.lab.demo_village.presets.plain import PLAIN
from gridpact.node.signer.keyfile import unlock

if TYPE_CHECKING:
    from pathlib import Path


def run_market(folder: Path, speed: str, begin_hour: str, parent: str, paper: str) -> None:
    """Run the market; a village has validators if it has the address of a parent chain."""
    # Guests provoke rejected transactions and outages, which are no news for the terminal.
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.ERROR))
    preset = find_preset(paper)
    create_village(
        folder,
        int(speed),
        int(begin_hour),
        has_validators=bool(parent),
        parent=parent,
        preset=preset,
    )
    print("created", flush=True)  # noqa: T201 - read by the parent process
    service = asyncio.run(open_market(folder, int(begin_hour)))
    print("founded", flush=True)  # noqa: T201
    with ExitStack() as stack:
        if parent:
            if preset is PLAIN:
                time.sleep(HEAD_START_S)  # The next hour has its orders already.
            key = unlock(folder / KEY)
            stack.enter_context(follow_ledger(folder))
            stack.enter_context(follow_records(folder, lambda: key))
        asyncio.run(service.run_forever())
