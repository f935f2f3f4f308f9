"""The demo's process that keeps the region's parent chain, on which the village anchors."""

from __future__ import annotations

import os
import time
from contextlib import suppress
from threading import Thread
from typing import TYPE_CHECKING

from gridpact.apps.demo.processes import wait_until_well
from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.duties import add_duties
from gridpact.apps.web.server import Place, serve
from gridpact.community.actions.governance.anchoring import anchor_now, build_request
from gridpact.community.actions.governance.parent_chain import create_parent_chain
from gridpact.community.governance.drafts import ProposalDraft
from gridpact.community.trading.validators import Consortium, locate_local_validators
from gridpact.consensus.engines import VALIDATORS
from gridpact.core.errors import InputError
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.lab.demo_village.founding import pass_proposal
from gridpact.lab.demo_village.presets import read_preset
from gridpact.node.client.parent import ParentError
from gridpact.node.devnet import Devnet

if TYPE_CHECKING:
    from pathlib import Path

POLL_S = 0.5


def run_parent_chain(folder: Path, port: int, speed: int) -> None:
    """Found the parent chain, and serve it as `gridpact serve` does."""
    os.nice(10)  # The market and the pages come first.
    region = folder.with_name("region")
    if engine := read_preset(folder).parent_engine:
        create_parent_chain(region, Consortium(engine, local_partners=VALIDATORS - 1))
        validators = Devnet([region, *locate_local_validators(region).iterdir()])
        validators.start()  # They end with this process.
        wait_until_well(region)
    else:
        create_parent_chain(region, Consortium())
    site = add_duties(open_site(region))
    Thread(target=_anchor_daily, args=(folder, region, speed), daemon=True).start()
    serve(site, Place(port=port))


def _anchor_daily(folder: Path, region: Path, speed: int) -> None:
    """Admit the village, and anchor it each market day; its node would wait for a real day."""
    request = None
    while request is None:
        try:
            request = build_request(folder, folder.name)
        except ParentError:  # The server is still starting.
            time.sleep(POLL_S)
    pass_proposal(region, ProposalDraft(communities=[request]))
    while True:
        with suppress(InputError):  # The node is anchoring new invoices at this moment.
            anchor_now(folder)
        time.sleep(SECONDS_PER_DAY / speed)
