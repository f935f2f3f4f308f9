"""Carbon statement totals and market-based (contractual) carbon."""

from collections.abc import Sequence
from operator import attrgetter
from typing import NamedTuple

import msgspec

from gridpact.core.codec import plus
from gridpact.core.model import CarbonLine, CarbonRules, CarbonStatement, Contract, MemberCarbon
from gridpact.core.model.certificates import DailyUse
from gridpact.core.units import floor_divide
from gridpact.ledger.settlement.imbalance import contracted_net_wh

NO_CARBON = CarbonStatement(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, [])
"""An empty carbon statement."""


class Supply(NamedTuple):
    """The energy of one source in a slot, with its emission factor."""

    energy_wh: int
    mg_per_kwh: int


def compute_mean_mg_per_kwh(supplies: Sequence[Supply]) -> int:
    """Return the factor of a mix that has some energy, rounded down.

    >>> compute_mean_mg_per_kwh([Supply(1_000, 500_000), Supply(2_000, 0)])
    166666
    """
    mass_ug = sum(energy_wh * mg_per_kwh for energy_wh, mg_per_kwh in supplies)
    return floor_divide(mass_ug, sum(supply.energy_wh for supply in supplies))


def purchases_wh(contracts: Sequence[Contract], net_wh: int) -> tuple[int, int]:
    """Return the energy that a participant bought and used, in Wh: (from members, external).

    Resold or unused energy counts for neither, since it passes to the next buyer or the grid. A
    participant that sold more than it injected bought the shortfall externally.

    Args:
        net_wh: metered net energy, + = injection.
    """
    contracted_wh = contracted_net_wh(contracts)
    bought, surplus = max(0, -contracted_wh), net_wh - contracted_wh
    return bought - min(bought, max(0, surplus)), max(0, -surplus)


def purchases_that_count(
    from_members_wh: int, supplied_wh: int, *, certified: bool
) -> tuple[int, int]:
    """Return the Wh bought from members and from the supplier that carry market-based carbon.

    Without certificates, market-based carbon follows contracts. Certificates can be sold separately
    and are retired after carbon is allocated, so with them both values are 0 here and the carbon
    appears only on the usage statement, split by `covered_wh`.
    """
    return (0, 0) if certified else (from_members_wh, supplied_wh)


def covered_wh(used_wh: Sequence[int], retired_wh: Sequence[int]) -> tuple[int, int]:
    """Return the consumption that retired certificates cover, and the uncovered remainder.

    After a correction, a slot's certificates may exceed its consumption; the excess covers no other
    slot.
    """
    covered = sum(min(pair) for pair in zip(used_wh, retired_wh, strict=True))
    return covered, sum(used_wh) - covered


def contractual_of_day_ug(statement: CarbonStatement | None, use: DailyUse | None) -> int:
    """Return a member's market-based carbon for a day, preferring its usage statement."""
    if use is not None:
        return use.carbon_ug
    return 0 if statement is None else statement.bought_ug + statement.supplied_ug


def with_certificates(
    statement: CarbonStatement, use: DailyUse, rules: CarbonRules
) -> CarbonStatement:
    """Return a carbon statement whose market-based part comes from the usage statement."""
    bought_wh, supplied_wh = covered_wh(use.used_wh, use.retired_wh)
    bought_ug = bought_wh * rules.generation_mg_per_kwh
    return msgspec.structs.replace(
        statement,
        bought_wh=bought_wh,
        bought_ug=bought_ug,
        supplied_wh=supplied_wh,
        supplied_ug=use.carbon_ug - bought_ug,
    )


def contractual_ug(generated_wh: int, supplied_wh: int, rules: CarbonRules) -> tuple[int, int]:
    """Return the emissions of members' generation and of the supplier's energy, in micrograms."""
    # Wh x mg/kWh is exactly micrograms, so nothing is rounded.
    return generated_wh * rules.generation_mg_per_kwh, supplied_wh * rules.supplier_mg_per_kwh


def add_carbon(
    statement: CarbonStatement, lines: Sequence[CarbonLine], frontier: list[bytes]
) -> CarbonStatement:
    """Return the statement with the lines added to its totals.

    Args:
        frontier: Merkle frontier of the statement's lines, including these.
    """
    physical = [line.physical for line in lines]
    sums = {name: sum(map(attrgetter(name), physical)) for name in MemberCarbon.__struct_fields__}
    for name in ("bought_wh", "bought_ug", "supplied_wh", "supplied_ug"):
        sums[name] = sum(map(attrgetter(name), lines))
    return msgspec.structs.replace(plus(statement, lines=len(lines), **sums), frontier=frontier)
