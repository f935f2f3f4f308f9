"""The demo's process that keeps the region's parent chain, on which the village anchors."""

import os
import time
from contextlib import suppress
from threading import Thread
from typing import TYPE_CHECKING

from gridpact.apps.demo.processes import FOUNDED, HEAD_START_S, wait_until_well
from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.duties import add_duties
from gridpact.apps.web.server import Place, serve
from gridpact.community.actions.governance.anchoring import anchor_now, build_request
from gridpact.community.actions.governance.parent_chain import create_parent_chain
from gridpact.community.governance.drafts import ProposalDraft
from gridpact.community.trading.validators import Consortium, locate_local_validators
from gridpact.core.errors import InputError
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.lab.demo_village.founding import pass_proposal
from gridpact.lab.demo_village.presets import read_preset
from gridpact.node.client.parent import ParentError
from gridpact.node.devnet import Devnet

if TYPE_CHECKING:
    from pathlib import Path

POLL_S = 0.5
PARTNERS = ("substation-north", "substation-east", "substation-south")


def run_parent_chain(folder: Path, port: int, speed: int) -> None:
    """Found the parent chain, and serve it as `gridpact serve` does."""
    os.nice(10)  # The market and the pages come first.
    region = folder.with_name("region")
    if engine := read_preset(folder).parent_engine:
        consortium = Consortium(engine, local_partners=len(PARTNERS), local_names=PARTNERS)
        create_parent_chain(region, consortium)
        validators = Devnet([region, *locate_local_validators(region).iterdir()])
        validators.start()  # They end with this process.
        wait_until_well(region)
    else:
        # The first screen does not show this chain, so the agents' first orders come before it.
        _wait_for_village(folder)
        time.sleep(2 * HEAD_START_S)
        create_parent_chain(region, Consortium())
    pause_s = (SECONDS_PER_HOUR if engine else SECONDS_PER_DAY) / speed
    site = add_duties(open_site(region))
    Thread(target=_keep_anchoring, args=(folder, region, pause_s), daemon=True).start()
    serve(site, Place(port=port))


def _wait_for_village(folder: Path) -> None:
    while not folder.with_name(FOUNDED).exists():
        time.sleep(POLL_S)


def _keep_anchoring(folder: Path, region: Path, pause_s: float) -> None:
    """Admit the village, and anchor it by the market's clock; its node would wait a real day."""
    _wait_for_village(folder)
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
        time.sleep(pause_s)
