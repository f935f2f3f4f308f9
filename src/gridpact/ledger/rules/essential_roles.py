"""The roles without which a market stops, and which therefore always keep a holder."""

from collections.abc import Collection, Mapping

from gridpact.core.model import Party, Role
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Genesis

ESSENTIAL_ROLES = (Role.OPERATOR, Role.PRICE_AUTHORITY, Role.METERING_OPERATOR)


def read_parties(draft: Draft) -> dict[str, Party]:
    """Return all parties by name."""
    keys = {key for key in draft.writes if key.startswith("party/")}
    keys.update(draft.state.entries.list_keys("party/"))
    return {key.removeprefix("party/"): draft.require(key, Party) for key in keys}


def find_vacated_role(
    genesis: Genesis,
    before: Mapping[str, Party],
    after: Mapping[str, Party],
    active: Collection[str],
) -> Role | None:
    """Return an essential role that a change of the parties would leave unperformed, or None.

    Args:
        active: the validators that have an active seat after the change.
    """
    founders = {validator.party for validator in genesis.validators}
    # A day that becomes final without its carbon allocation can never get one.
    has_carbon = any(market.carbon is not None for market in genesis.markets)
    for role in (*ESSENTIAL_ROLES, Role.GRID_COMPANY) if has_carbon else ESSENTIAL_ROLES:
        holders = {name for name, party in after.items() if party.roles & role}
        # Where the validators' nodes perform a role, a holder without a node, such as the office,
        # would not keep the market running.
        if any(party.roles & role and party.party in founders for party in genesis.parties):
            holders &= set(active)
        if not holders and any(party.roles & role for party in before.values()):
            return role
    return None
