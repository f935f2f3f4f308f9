"""The duties of each role."""

from collections.abc import Iterable
from functools import partial
from pathlib import Path
from typing import NamedTuple

from gridpact.core.model import Role
from gridpact.core.registry import MARKETS, load
from gridpact.ledger.rules.genesis import Genesis, Market
from gridpact.node.client.submitter import Author
from gridpact.operations.allowances import advance_cycles
from gridpact.operations.carbon import allocate_carbon
from gridpact.operations.certificates import expire_certificates, issue_certificates
from gridpact.operations.duty import Assignment, Context, Duty, Step
from gridpact.operations.elections import confirm_election
from gridpact.operations.erasures import confirm_erasures
from gridpact.operations.goods import match_goods
from gridpact.operations.governance import claim_seat, enact_proposals
from gridpact.operations.grid.duties import publish_limits, record_paths
from gridpact.operations.leaders import has_solving_leader
from gridpact.operations.metering import report_readings
from gridpact.operations.phases import apply_deferred, move_phases
from gridpact.operations.tariffs import set_tariffs_until_stopped


class RoleDuty(NamedTuple):
    """A duty with the roles that may perform it."""

    name: str
    responsible: str
    """Name of the role for the overdue list."""
    roles: Role | None
    """None if the duty itself decides whose turn it is, so that no standby delays it."""
    duty: Duty


def list_duties(folder: Path, market: Market) -> list[RoleDuty]:
    """Return the duties of a node's folder in the order in which their transactions are sent."""
    tariffs = partial(set_tariffs_until_stopped, folder)
    duties = [
        # Proposals come first, so that new terms precede the tariff of their first day.
        RoleDuty("proposals", "validators", Role.VALIDATOR, enact_proposals),
        RoleDuty("seat", "validators", Role.VALIDATOR, claim_seat),
        RoleDuty("election", "validators", None, partial(confirm_election, folder)),
        RoleDuty("erasures", "validators", Role.VALIDATOR, partial(confirm_erasures, folder)),
        RoleDuty("tariffs", "price authority", Role.PRICE_AUTHORITY, tariffs),
        RoleDuty("limits", "grid operator", Role.GRID_COMPANY, partial(publish_limits, folder)),
        RoleDuty("paths", "grid operator", Role.GRID_COMPANY, record_paths),
        RoleDuty("readings", "metering operator", Role.METERING_OPERATOR, report_readings),
    ]
    listing = MARKETS[market.mechanism]
    if listing.leader_solver and has_solving_leader(folder):
        duties.append(RoleDuty("solver", "validators", None, load(listing.leader_solver)))
    elif listing.solver:
        duties.append(RoleDuty("solver", "operator", Role.OPERATOR, load(listing.solver)))
    if market.carbon is not None:
        carbon = partial(allocate_carbon, folder)
        duties.append(RoleDuty("carbon", "grid operator", Role.GRID_COMPANY, carbon))
        duties.append(RoleDuty("allowances", "operator", Role.OPERATOR, advance_cycles))
    duties = [
        *duties,
        RoleDuty("certificates", "issuer", Role.ISSUER, issue_certificates),
        RoleDuty("expiry", "issuer", Role.ISSUER, expire_certificates),
        RoleDuty("goods", "operator", Role.OPERATOR, match_goods),
        # Barriers come last, so that they apply what the other duties have just deferred.
        RoleDuty("phases", "operator", Role.OPERATOR | Role.VALIDATOR, move_phases),
        RoleDuty("barriers", "operator", Role.OPERATOR, apply_deferred),
    ]
    return [entry._replace(duty=partial(_run_unless_moving, entry.duty)) for entry in duties]


def _run_unless_moving(duty: Duty, context: Context) -> Iterable[Step]:
    return () if context.view.is_moving else duty(context)


def assign_duties(folder: Path, genesis: Genesis, author: Author) -> list[Assignment]:
    """Return all duties of a ledger's markets for one party; the loop checks its roles."""
    return [
        Assignment(f"{entry.name} of {market.market}", author, market, entry.duty, entry.roles)
        for market in genesis.markets
        for entry in list_duties(folder, market)
    ]
