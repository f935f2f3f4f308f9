"""Navigation links, which depend on the user's role and on the folder's contents."""

from typing import NamedTuple

from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.framework.cash_audit import READABLE
from gridpact.apps.web.framework.request_context import RequestContext
from gridpact.community.members.applications import is_accepting
from gridpact.core.text.translation import Message
from gridpact.ledger.anchoring.communities import is_parent_chain


class Link(NamedTuple):
    """An entry of the main navigation."""

    path: str
    label: Message
    icon: str


_ENERGY = Link("/me", Message("Energy", context="navigation"), "bolt")
_INVOICES = Link("/me/invoices", Message("Invoices"), "invoice")
_BILLS = _INVOICES._replace(label=Message("Bills", context="navigation"))
_ACCOUNT = Link("/account", Message("Account", context="navigation"), "person")
_SUPPLY = Link("/me/contracts", Message("Contracts", context="navigation"), "exchange")
_MARKET = Link("/", Message("Market", context="navigation"), "exchange")
_COMMUNITY = Link("/", Message("Community", context="navigation"), "sun")
_NETWORK = Link("/network", Message("Ledger", context="navigation"), "network")
_RECORDS = _NETWORK._replace(label=Message("Records", context="navigation"))
_AUDIT = Link("/record", Message("Audit", context="navigation"), "shield")
_HISTORY = Link("/record/history", Message("History", context="navigation"), "clock")
_JOIN = Link("/apply", Message("Become a member", context="navigation"), "plus")
_SETTINGS = Link("/office/settings", Message("Settings", context="navigation"), "settings")
_OFFICE = (
    Link("/office", Message("Overview", context="navigation"), "home"),
    Link("/office/members", Message("Members", context="navigation"), "people"),
    Link("/office/readings", Message("Readings", context="navigation"), "meter"),
    Link("/office/closing", Message("Billing", context="navigation"), "invoice"),
    Link("/office/payments", Message("Payments", context="navigation"), "bank"),
    Link("/office/reports", Message("Reports", context="navigation"), "chart"),
)
_SECTION_OF = {
    "/office/corrections": "/office/closing",
    "/office/unrecorded": "/office/closing",
    "/office/gains": "/office/reports",
    "/office/launch/invitations": "/office/members",
    "/office/launch/letters": "/office/members",
    "/office/launch": _SETTINGS.path,
    "/market/trades": "/",
    "/me/details": _ACCOUNT.path,
    "/me/offers/new": _SUPPLY.path,
    "/me/sales": _SUPPLY.path,
    "/me/statements": _INVOICES.path,
}
"""Pages whose address lies outside their section."""


def list_links(context: RequestContext) -> list[Link]:
    """Return the main navigation of the current user."""
    folder = context.folder
    home, has_office = _MARKET if folder.has_market else _COMMUNITY, folder.community is not None
    if folder.node is not None and is_parent_chain(folder.node.genesis):
        home = home._replace(label=Message("Communities", context="navigation"))
    supply = [_SUPPLY] if folder.has_contracts else []
    network = _NETWORK if folder.has_validators else _RECORDS
    if context.role is Role.MEMBER:
        return [_ENERGY, *supply, home, _INVOICES if has_office else _BILLS, _ACCOUNT]
    if context.role is Role.OPERATOR and has_office:
        contracts = [link._replace(path="/office/contracts") for link in supply]
        return [*_OFFICE[:2], *contracts, *_OFFICE[2:], home, network, _HISTORY, _SETTINGS]
    if context.role is Role.CASH_AUDITOR:
        return [*(link for link in _OFFICE if link.path in READABLE), home, network, _HISTORY]
    if context.role is not None:
        # Without validators, the page of the records is also that of the audit.
        audit = [_AUDIT] if folder.has_validators else []
        return [home, network, *audit, *([_HISTORY] if has_office else [])]
    is_open = has_office and is_accepting(folder.path)
    return [home, network, _JOIN] if is_open else [home, network]


def find_current(links: list[Link], path: str) -> str:
    """Return the path of the link whose section contains a page; empty if there is none.

    >>> find_current(list(_OFFICE), "/office/members/m7"), find_current([_MARKET], "/sign-in")
    ('/office/members', '')
    """
    path = next((to for at, to in _SECTION_OF.items() if f"{path}/".startswith(f"{at}/")), path)
    sections = (link.path for link in links if f"{path}/".startswith(f"{link.path}/"))
    # Users without a link to the audit reach it from the page of the ledger or the records.
    fallback = _NETWORK.path if f"{path}/".startswith(f"{_AUDIT.path}/") else ""
    return max(sections, key=len, default="/" if path == "/" else fallback)
