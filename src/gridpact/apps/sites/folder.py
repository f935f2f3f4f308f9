"""Assembly of the web app from the sections for which the served folder has data."""

import time
from functools import partial
from pathlib import Path

from gridpact.apps.manual.routes import MANUAL
from gridpact.apps.web.api.routes import build_api_parts
from gridpact.apps.web.credentials.restored_accounts import open_accounts
from gridpact.apps.web.data.community import Community
from gridpact.apps.web.data.device_store import FILE as DEVICES
from gridpact.apps.web.data.device_store import Devices
from gridpact.apps.web.data.folder import MarketFolder
from gridpact.apps.web.data.history import keep_current
from gridpact.apps.web.data.jobs import Jobs
from gridpact.apps.web.data.ledger import LedgerSource
from gridpact.apps.web.demo.routes import build_demo_parts
from gridpact.apps.web.framework.site import Part, Site
from gridpact.apps.web.help.pages import HELP
from gridpact.apps.web.market.routes import build_market_parts
from gridpact.apps.web.member.routes import build_member_parts
from gridpact.apps.web.network.parent_chain import PARENT_CHAIN
from gridpact.apps.web.network.routes import NETWORK
from gridpact.apps.web.office.routes import build_office_parts
from gridpact.apps.web.office.task_board import TaskBoard
from gridpact.apps.web.public.applications import APPLYING
from gridpact.apps.web.public.installation import INSTALLATION
from gridpact.apps.web.public.invoice_check import INVOICE_CHECK
from gridpact.apps.web.public.legal import LEGAL
from gridpact.apps.web.self_service.routes import SELF_SERVICE
from gridpact.apps.web.setup.last_steps import LAST_STEPS
from gridpact.apps.web.sign_in.auth import SIGNING_IN
from gridpact.apps.web.sign_in.passkeys import PASSKEYS
from gridpact.apps.web.sign_in.password_reset import PASSWORD_RESET
from gridpact.apps.web.words import language_for
from gridpact.community.office import LEDGER, SETTINGS
from gridpact.community.payments.balances import dues
from gridpact.community.views.snapshot import CommunitySource
from gridpact.ledger.anchoring.communities import is_parent_chain
from gridpact.node.candidacy import CANDIDATE, read_candidate, require_started
from gridpact.node.signer.keyfile import SigningKey


def read_wall_clock_s() -> int:
    """Return the system time in Unix seconds."""
    return int(time.time())


def open_site(
    path: Path, key: SigningKey | None = None, mail_password: str = "", *, is_demo: bool = False
) -> Site:
    """Create the site of a community's or a validator's folder.

    Args:
        key: the office key; without it, the office's pages are read-only.
        mail_password: password of the community's e-mail account.

    Raises:
        InputError: the folder contains no ledger, or its settings are invalid.
    """
    require_started(path)
    if not (path / SETTINGS).is_file() and (path / LEDGER).is_dir():
        node = LedgerSource(path)
        # All communities have the same chain name, and only the office knows their own.
        name = read_candidate(path / CANDIDATE).name if (path / CANDIDATE).is_file() else node.name
        return build_site(MarketFolder(path, node), name, node.genesis.currency)
    records = CommunitySource(path)
    office = records.read().office
    dues(office)  # Each member's first page shows open amounts, which need all documents decoded.
    name, currency = office.settings.name, office.settings.currency
    devices = Devices(path / DEVICES, name, office.genesis_hash, read_wall_clock_s, currency)
    community = Community(records, Jobs(records, key), devices, mail_password)
    source = LedgerSource(path, name) if office.genesis.terms else None
    folder = MarketFolder(path, source, community, is_demo=is_demo)
    # Invoices may have a language that the pages lack.
    language = language_for(office.settings.language, "en")
    return build_site(folder, name, currency, language, office.settings.country)


def build_site(
    folder: MarketFolder, name: str, currency: str, language: str = "en", country: str = ""
) -> Site:
    """Create the site of an opened folder."""
    board = TaskBoard(folder)
    is_parent = folder.node is not None and is_parent_chain(folder.node.genesis)
    sources = (folder.node, folder.simulation)
    return Site(
        name=name,
        language=language,
        country=country,
        currency=currency,
        is_rehearsal=folder.node is not None and folder.node.genesis.rehearsal is not None,
        accounts=open_accounts(folder.path),
        now_s=read_wall_clock_s,
        folder=folder,
        count_tasks=board.count_tasks,
        parts=[
            *(Part([], source.running) for source in sources if source is not None),
            Part([], partial(keep_current, folder.history, folder.community)),
            *([PARENT_CHAIN] if is_parent else build_market_parts(folder)),
            NETWORK,
            *build_member_parts(folder),
            *build_office_parts(folder, board),
            *build_api_parts(folder),
            *build_demo_parts(folder),
            *([] if folder.community is None else [LAST_STEPS, SELF_SERVICE, LEGAL]),
            APPLYING,
            HELP,
            INSTALLATION,
            INVOICE_CHECK,
            MANUAL,
            SIGNING_IN,
            PASSKEYS,
            PASSWORD_RESET,
        ],
    )
