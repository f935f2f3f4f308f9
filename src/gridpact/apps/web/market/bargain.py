"""A microgrid clearing: the sites' costs alone and together, its solver and its signers."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from gridpact.apps.web.data.validators import rank_validator, read_signers
from gridpact.apps.web.market.day import Exchange
from gridpact.apps.web.market.privacy import is_anonymous
from gridpact.community.invoicing.types import round_to_cents
from gridpact.community.views.energy.public_sums import MEMBERS_MIN
from gridpact.core.model import Certificate, MicrogridBid
from gridpact.core.units import NANO_PER_CENT
from gridpact.ledger.rules.seats import get_seats
from gridpact.markets.microgrid.agents.battery_plan import find_clearing
from gridpact.markets.microgrid.agents.solver_duty import read_bids
from gridpact.operations.view import StoreView


class Costs(NamedTuple):
    """Planned costs from a slot to the end of its day, in whole cents; negative for an income."""

    name: str
    alone_nano: int
    together_nano: int
    """Cost under the joint plan, before transfers."""
    transfer_nano: int = 0
    """The bargained payment; + = the site receives it."""
    bid: MicrogridBid | None = None

    @property
    def saving_nano(self) -> int:
        """The saving before transfers; negative if the site bears costs for the others."""
        return self.alone_nano - self.together_nano

    @property
    def gain_nano(self) -> int:
        """The gain from trading."""
        return self.saving_nano + self.transfer_nano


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

    def locate(self, amount_nano: int) -> float:
        """Return an amount's position on the scale of the sites' savings and gains, in percent."""
        amounts = [0, *(nano for site in self.sites for nano in (site.saving_nano, site.gain_nano))]
        return round(100 * (amount_nano - min(amounts)) / (max(amounts) - min(amounts) or 1), 2)


def read_bargain(
    view: StoreView, slot: Exchange, names: Mapping[str, str], *, is_complete: bool
) -> Bargain | None:
    """Return the bargain of a cleared slot; None if it has no stored clearing."""
    if (clearing := find_clearing(view, slot.start_s)) is None:
        return None
    proof = clearing.certificate
    bidders = read_bids(view, clearing.body.market, slot.start_s) if is_complete else {}
    owners = [name for name in bidders if name not in clearing.body.left_out]
    sites = []
    if len(owners) == len(proof.cost_nano):  # The bids leave the state when the day is final.
        sites = [
            costs._replace(name=names.get(owner, owner), bid=bidders[owner])
            for owner, costs in zip(owners, round_costs(proof), strict=True)
        ]
    alone_nano = sum(site.alone_nano for site in sites) if sites else sum(proof.alone_cost_nano)
    together_nano = sum(site.together_nano for site in sites) if sites else sum(proof.cost_nano)
    total = Costs("", _round_nano(alone_nano), _round_nano(together_nano))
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


def round_costs(proof: Certificate) -> list[Costs]:
    """Round each site's figures so that they add up, and the transfers still sum to zero."""
    sites = []
    exact = zip(proof.alone_cost_nano, proof.cost_nano, proof.transfer_nano, strict=True)
    for (alone, cost, transfer), cents in zip(
        exact, round_to_cents(proof.transfer_nano), strict=True
    ):
        # The joint cost takes the rounding error, so that equal gains stay equal.
        saving_nano = _round_nano(alone - cost + transfer) - cents * NANO_PER_CENT
        alone_nano = _round_nano(alone)
        sites.append(Costs("", alone_nano, alone_nano - saving_nano, cents * NANO_PER_CENT))
    return sites


def _round_nano(amount_nano: int) -> int:
    return round_to_cents([amount_nano])[0] * NANO_PER_CENT


def has_public_costs(proof: Certificate) -> bool:
    """Return whether both totals and their difference each describe enough members."""
    pairs = zip(proof.alone_cost_nano, proof.cost_nano, strict=True)
    savings_nano = [alone - together for alone, together in pairs]
    # The solver's rounding also changes the cost of a site that does not trade, by under a cent.
    return len(savings_nano) >= MEMBERS_MIN and all(
        is_anonymous([nano for nano in amounts if abs(nano) >= NANO_PER_CENT])
        for amounts in (proof.alone_cost_nano, proof.cost_nano, savings_nano)
    )
