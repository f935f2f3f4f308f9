"""`gridpact serve --demo`: the ordinary site over a village that is founded anew now and then."""

import signal
import sys
from dataclasses import replace
from importlib import import_module
from importlib.util import find_spec
from typing import TYPE_CHECKING

from gridpact.apps.demo.processes import run_village
from gridpact.core.errors import EXTRAS, InputError, Problem, install
from gridpact.core.registry import MARKETS
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.lab.demo_village.presets import find_preset

if TYPE_CHECKING:
    from collections.abc import Callable

    from gridpact.apps.demo.processes import Village
    from gridpact.apps.web.framework.site import Site
    from gridpact.apps.web.server import Place

LIFETIME_DAYS = 10
"""Market days after which the village starts again, which bounds its disk and memory."""


def serve_demo(
    place: Place,
    speed: int,
    begin_hour: int,
    echo: Callable[[str], None],
    *,
    has_validators: bool,
    paper: str = "",
) -> None:
    """Serve the demo until SIGINT or SIGTERM, starting a new village whenever one expires."""
    from gridpact.apps.web.server import build_app, run_app

    preset = find_preset(paper)
    if missing := [name for name in MARKETS[preset.market].solver_packages if not find_spec(name)]:
        text = f"{preset.paper} needs {missing[0]}; {install(EXTRAS[missing[0]])}"
        raise InputError([Problem("--paper", text)])
    if paper:
        engine = f"five validators with {preset.engine}" if has_validators else "one node"
        echo(f"{preset.paper}: {len(preset.homes)} members, market {preset.market}, on {engine}.")
    # By default this signal would end the process without deleting the village's folder.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    if not has_validators:
        echo("Without validators, the demo has no witness: the office enters the readings alone.")
    has_expired = True
    while has_expired:
        echo("Founding the village and trading its first day; this can take a minute.")
        with run_village(
            speed, begin_hour, _import_pages, has_validators=has_validators, paper=paper
        ) as village:
            site = open_village_site(village)
            app = build_app(site, place)  # This is slow once the validators are busy.
            village.wait_for_node()
            echo(f"{site.name} trades: {place.address}")
            has_expired = run_app(app, place, LIFETIME_DAYS * SECONDS_PER_DAY / speed)
            site.accounts.close()


def _import_pages() -> None:
    for module in ("uvicorn", "gridpact.apps.sites.folder", "gridpact.apps.web.app"):
        import_module(module)


def open_village_site(village: Village) -> Site:
    """Create the site in which guests can be any member, the office or an auditor."""
    from gridpact.apps.sites.folder import open_site
    from gridpact.apps.web.demo.faults import FAULTS
    from gridpact.apps.web.health import health_route
    from gridpact.apps.web.public.invoice_check import DEMO_PARTNER_CHECK
    from gridpact.community.office import KEY
    from gridpact.node.signer.keyfile import unlock
    from gridpact.operations.service import NodeService

    site = open_site(village.folder, unlock(village.folder / KEY), is_demo=True)
    parts = [*site.parts, health_route(NodeService(village.folder))]
    if village.faults is not None:
        parts += [FAULTS, DEMO_PARTNER_CHECK]
    return replace(site, parts=parts, is_preparing=village.is_preparing, faults=village.faults)
