"""Site factories for a community, a validator's ledger and a live market."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

from gridpact.apps.web.account_page import ACCOUNT_PAGE
from gridpact.apps.web.accounts import FILE, Accounts
from gridpact.apps.web.api.ledger import ledger_api
from gridpact.apps.web.api.member import member_api
from gridpact.apps.web.api.page import API_PAGES
from gridpact.apps.web.auth import SIGNING_IN
from gridpact.apps.web.community.auditor import auditor_pages
from gridpact.apps.web.community.devices import FILE as DEVICES
from gridpact.apps.web.community.devices import Devices
from gridpact.apps.web.community.energy_table import energy_table_page
from gridpact.apps.web.community.home import visitor_pages
from gridpact.apps.web.community.invoice_downloads import document_pages
from gridpact.apps.web.community.member import member_pages
from gridpact.apps.web.community.office.routes import office_pages
from gridpact.apps.web.community.source import Source
from gridpact.apps.web.devices import OFFICE_DEVICE_PAGE, device_pages
from gridpact.apps.web.live.market import market_pages
from gridpact.apps.web.live.member import member_pages as live_member_pages
from gridpact.apps.web.live.source import LiveSource
from gridpact.apps.web.passkeys.pages import PASSKEYS
from gridpact.apps.web.site import Part, Site
from gridpact.apps.web.validator.auditor import auditor_pages as validator_auditor_pages
from gridpact.apps.web.validator.home import visitor_pages as market_state_pages
from gridpact.apps.web.validator.member import member_pages as bill_pages
from gridpact.apps.web.validator.source import ValidatorSource
from gridpact.apps.web.words import language_for
from gridpact.community.office import Office
from gridpact.core.files import make_folder

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from gridpact.core.model import Scenario
    from gridpact.node.signer.keyfile import SigningKey
    from gridpact.simulation.live import LiveClock


def now_s() -> int:
    """Return the system time in Unix seconds."""
    return int(time.time())


def community_site(folder: Path, key: SigningKey | None = None, mail_password: str = "") -> Site:
    """Create the site of a community.

    Args:
        key: the office key; without it, the site is read-only.
        mail_password: password of the community's e-mail account.

    Raises:
        InputError: the folder contains no community, or its settings are invalid.
    """
    office, source = Office.open(folder), Source(folder)
    devices = Devices(
        folder / DEVICES, office.settings.name, office.genesis_hash, now_s, office.settings.currency
    )
    return Site(
        name=office.settings.name,
        # Invoices may have a language that the pages lack.
        language=language_for(office.settings.language, "en"),
        country=office.settings.country,
        currency=office.settings.currency,
        is_rehearsal=office.is_rehearsal,
        accounts=Accounts(folder / FILE),
        now_s=now_s,
        parts=[
            visitor_pages(source),
            member_pages(source, devices),
            energy_table_page(source),
            document_pages(source),
            office_pages(source, key, mail_password),
            auditor_pages(source),
            *_build_device_parts(office, devices),
            SIGNING_IN,
            ACCOUNT_PAGE,
            PASSKEYS,
            API_PAGES,
        ],
    )


def _build_device_parts(office: Office, devices: Devices) -> list[Part]:
    """Return the device page and the API, which serves the ledger only if the community trades."""
    if not office.is_trading:
        return [device_pages(devices), ledger_api(devices.describe, lambda: devices)]
    node = ValidatorSource(office.folder, office.settings.name)
    ledger = ledger_api(node.describe, lambda: node.engine)
    return [OFFICE_DEVICE_PAGE, ledger._replace(running=node.running), member_api(node)]


def live_site(
    folder: Path, scenario: Scenario, clock_at: Callable[[int], LiveClock], begins_at: int = 8
) -> Site:
    """Create the site of a market that trades while the server runs.

    Args:
        folder: directory for the ledger and the guest accounts.
        clock_at: creates the market clock from the time at which live trading starts.
        begins_at: local hour at which live trading starts; PV generation rises soon after 8.
    """
    source = LiveSource(folder, scenario, clock_at, begins_at)
    make_folder(folder)
    return Site(
        name=scenario.name,
        language="en",
        country="AT",
        accounts=Accounts(folder / FILE),
        now_s=now_s,
        parts=[
            market_pages(source),
            live_member_pages(source),
            device_pages(source),
            SIGNING_IN,
            ACCOUNT_PAGE,
            PASSKEYS,
            ledger_api(source.describe, lambda: source.market.engine),
            API_PAGES,
        ],
    )


def validator_site(home: Path) -> Site:
    """Create the site of a validator that runs in another process.

    Args:
        home: the validator's folder, which also stores the accounts.

    Raises:
        InputError: the validator has no ledger yet.
    """
    source = ValidatorSource(home)
    return Site(
        name=source.genesis.chain,
        language="en",
        country="AT",
        accounts=Accounts(home / FILE),
        now_s=now_s,
        parts=[
            market_state_pages(source),
            bill_pages(source),
            validator_auditor_pages(source),
            ledger_api(source.describe, lambda: source.engine),
            member_api(source),
            SIGNING_IN,
            ACCOUNT_PAGE,
            PASSKEYS,
            API_PAGES,
        ],
    )
