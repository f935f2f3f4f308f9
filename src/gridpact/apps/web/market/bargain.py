"""A microgrid clearing: the sites' costs alone and together, its solver and its signers."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from gridpact.apps.web.data.validators import rank_validator, read_signers
from gridpact.apps.web.market.day import Exchange
from gridpact.apps.web.market.privacy import is_anonymous
from gridpact.community.views.energy.public_sums import MEMBERS_MIN
from gridpact.core.model import Certificate
from gridpact.core.units import NANO_PER_CENT
from gridpact.ledger.rules.seats import get_seats
from gridpact.markets.microgrid.agents.battery_plan import find_clearing
from gridpact.markets.microgrid.agents.solver_duty import read_bids
from gridpact.operations.view import StoreView


class Costs(NamedTuple):
    """Planned costs from a slot to the end of its day; negative for a net income."""

    name: str
    alone_nano: int
    together_nano: int
    """Cost under the joint plan, after the bargained payments."""

    @property
    def gain_nano(self) -> int:
        """The gain from trading."""
        return self.alone_nano - self.together_nano


class Bargain(NamedTuple):
    """The winning clearing of a slot."""

    slot: Exchange
    solver: str
    """The validator that proposed it; empty if another party did."""
    block: int
    validators: list[str]
    signers: frozenset[str]
    total: Costs | None
    """None if it describes too few members."""
    sites: Sequence[Costs]
    """Empty in a real community."""


def read_bargain(
    view: StoreView, slot: Exchange, names: Mapping[str, str], *, is_complete: bool
) -> Bargain | None:
    """Return the bargain of a cleared slot; None if it has no stored clearing."""
    if (clearing := find_clearing(view, slot.start_s)) is None:
        return None
    proof = clearing.certificate
    bidders = read_bids(view, clearing.body.market, slot.start_s) if is_complete else {}
    owners = [names.get(name, name) for name in bidders if name not in clearing.body.left_out]
    sites = []
    if len(owners) == len(proof.cost_nano):  # The bids leave the state when the day is final.
        rows = zip(owners, proof.alone_cost_nano, proof.cost_nano, proof.transfer_nano, strict=True)
        sites = [Costs(name, alone, cost - transfer) for name, alone, cost, transfer in rows]
    total = Costs("", sum(proof.alone_cost_nano), sum(proof.cost_nano))
    validators = sorted(get_seats(view.genesis, view).list_active(), key=rank_validator)
    return Bargain(
        slot,
        clearing.sender if clearing.sender in validators else "",
        clearing.height,
        validators,
        read_signers(view.store, clearing.height),
        total if is_complete or has_public_costs(proof) else None,
        sites,
    )


def has_public_costs(proof: Certificate) -> bool:
    """Return whether both totals and their difference each describe enough members."""
    pairs = zip(proof.alone_cost_nano, proof.cost_nano, strict=True)
    savings_nano = [alone - together for alone, together in pairs]
    # The solver's rounding also changes the cost of a site that does not trade, by under a cent.
    return len(savings_nano) >= MEMBERS_MIN and all(
        is_anonymous([nano for nano in amounts if abs(nano) >= NANO_PER_CENT])
        for amounts in (proof.alone_cost_nano, proof.cost_nano, savings_nano)
    )
