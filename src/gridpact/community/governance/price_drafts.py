"""The table of a proposal on prices, from the office's settings."""

from typing import TYPE_CHECKING

from gridpact.community.database.timeline import read_timeline
from gridpact.community.governance.policy_drafts import read_office_settings, require_policy
from gridpact.community.governance.price_texts import describe_price_changes
from gridpact.community.members.timeline import list_price_entries
from gridpact.community.office import Office
from gridpact.community.tariffs.agreed import build_price_table, require_table_fits
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, verbatim
from gridpact.energy.tables.calendar import FIRST_DATE
from gridpact.ledger.policy.prices import AGREED_PRICES_SINCE, PriceTable, get_binding_prices
from gridpact.markets.sharing.rules import has_supply_contracts

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.operations.view import StoreView


def read_proposed_prices(view: StoreView, folder: Path) -> PriceTable:
    """Return a community's configured prices; raise InputError if they cannot be proposed."""
    require_policy(view)
    settings = read_office_settings(folder, "--prices", "prices")
    office = Office.open(folder)
    table = build_price_table(settings.prices, settings.time_of_day)
    accepted = read_timeline(office.folder)
    undated = [entry for entry in list_price_entries(office) if entry.is_undated_change(accepted)]
    if has_supply_contracts(office.market):
        text = verbatim("the parties of each contract sign its price, so there is none to propose")
    elif not settings.has_own_prices(FIRST_DATE):
        text = verbatim("a market's prices are terms; propose them like --term retail=30")
    elif office.rules_version < AGREED_PRICES_SINCE:
        text = verbatim(f"needs rules version 9; first propose --rules {office.rules_version + 1}")
    elif undated:
        text = Message(
            "{subject}: the new value has no first day. Enter that day first, since the "
            "validators vote on it too.",
            subject=undated[0].subject,
        )
    elif not list(describe_price_changes(get_binding_prices(view), table)):
        text = Message("The settings have the agreed prices. Change them there first.")
    else:
        require_table_fits(table, view.genesis.limits.envelope_bytes)
        return table
    raise InputError([Problem("--prices", text)])
