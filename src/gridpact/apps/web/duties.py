"""The duties of a market's node and the office's agents, run in the web server's process."""

from collections.abc import AsyncIterator, Sequence
from contextlib import ExitStack, asynccontextmanager
from dataclasses import replace
from functools import lru_cache, partial
from pathlib import Path

from litestar import Litestar
from litestar.concurrency import sync_to_thread

from gridpact.apps.web.data.community import Community
from gridpact.apps.web.framework.site import Part, Site
from gridpact.apps.web.health import health_route
from gridpact.community.actions.backups.office_key import unseal_duty_key
from gridpact.community.actions.governance.anchoring import follow_ledger
from gridpact.community.actions.trading.roster import office_agents
from gridpact.node.duty_key import has_duties
from gridpact.node.membership.settings import NODE
from gridpact.node.signer.keyfile import SigningKey
from gridpact.operations.duty import Assignment
from gridpact.operations.planner import Roster
from gridpact.operations.service import NodeService
from gridpact.operations.view import LedgerView


def add_duties(site: Site) -> Site:
    """Return a site that reports its folder's duties and, on the embedded engine, runs them."""
    folder, community = site.folder.path, site.folder.community
    if community is not None:
        community.jobs.follow_key()
        site = replace(site, parts=[Part([], partial(_run_anchoring, folder)), *site.parts])
    if not has_duties(folder):
        return site
    if community is not None and community.jobs.can_write:
        unseal_duty_key(folder, community.jobs.require_key())
    service = NodeService(folder, *([] if community is None else [build_roster(community)]))

    @asynccontextmanager
    async def run_duties(_: Litestar) -> AsyncIterator[None]:
        # The service has an event loop of its own, which cannot be closed from the server's.
        stack = ExitStack()
        await sync_to_thread(stack.enter_context, service.in_background())
        try:
            yield
        finally:
            await sync_to_thread(stack.close)

    # A validator's duties run in `gridpact node`, and each key is used by one process only.
    running = [] if (folder / NODE).is_file() else [Part([], run_duties)]
    return replace(site, parts=[*running, *site.parts, health_route(service)])


@asynccontextmanager
async def _run_anchoring(folder: Path, _: Litestar) -> AsyncIterator[None]:
    with follow_ledger(folder):
        yield


def build_roster(community: Community) -> Roster:
    """Return the members' agents, which start as soon as the server has the office's key."""

    # The key can be replaced while the server runs.
    @lru_cache(maxsize=1)
    def open_agents(key: SigningKey) -> Roster:
        return office_agents(community.source.folder, key)

    def list_assignments(view: LedgerView) -> Sequence[Assignment]:
        jobs = community.jobs
        return open_agents(jobs.require_key())(view) if jobs.can_write else ()

    return list_assignments
