"""Carbon statements: sums over lines, and what contracts say about carbon."""

from __future__ import annotations

from collections.abc import Sequence
from operator import attrgetter

import msgspec

from gridpact.core.codec import plus
from gridpact.core.model import CarbonLine, CarbonRules, CarbonStatement, Contract, MemberCarbon
from gridpact.core.model.certificates import DailyUse
from gridpact.ledger.settlement.imbalance import contracted_net_wh

NO_CARBON = CarbonStatement(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, [])
"""A statement before its first line."""


def purchases_wh(contracts: Sequence[Contract], net_wh: int) -> tuple[int, int]:
    """Return what a participant bought and used, Wh: by contract from members, and from outside.

    What it sold on or did not use counts for neither: the next buyer has it, or the grid. Who sold
    more than it fed in took the rest from outside.

    Args:
        net_wh: metered, + = injection.
    """
    contracted_wh = contracted_net_wh(contracts)
    bought, surplus = max(0, -contracted_wh), net_wh - contracted_wh
    return bought - min(bought, max(0, surplus)), max(0, -surplus)


def purchases_that_count(
    from_members_wh: int, supplied_wh: int, *, certified: bool
) -> tuple[int, int]:
    """Return what of a purchase counts as members' generation, and what as the supplier's.

    Without certificates contractual carbon follows contracts. Where energy gets certificates, they
    may be sold apart, and are retired after the carbon is allotted: then it stands on the statement
    of use alone, as `covered_wh` divides that.
    """
    return (0, 0) if certified else (from_members_wh, supplied_wh)


def covered_wh(used_wh: Sequence[int], retired_wh: Sequence[int]) -> tuple[int, int]:
    """Return what of the use of some slots retired certificates cover, and the rest.

    A correction may leave more certificates than there is use: they cover no other.
    """
    covered = sum(min(pair) for pair in zip(used_wh, retired_wh, strict=True))
    return covered, sum(used_wh) - covered


def contractual_of_day_ug(statement: CarbonStatement | None, use: DailyUse | None) -> int:
    """Return a member's contractual carbon of a day: that of its statement of use if it has one."""
    if use is not None:
        return use.carbon_ug
    return 0 if statement is None else statement.bought_ug + statement.supplied_ug


def with_certificates(
    statement: CarbonStatement, use: DailyUse, rules: CarbonRules
) -> CarbonStatement:
    """Return a carbon statement with the contractual part of the statement of use."""
    bought_wh, supplied_wh = covered_wh(use.used_wh, use.retired_wh)
    bought_ug, supplied_ug = contractual_ug(bought_wh, supplied_wh, rules)
    return msgspec.structs.replace(
        statement,
        bought_wh=bought_wh,
        bought_ug=bought_ug,
        supplied_wh=supplied_wh,
        supplied_ug=supplied_ug,
    )


def contractual_ug(generated_wh: int, supplied_wh: int, rules: CarbonRules) -> tuple[int, int]:
    """Return the carbon of energy that counts as members' generation, and that of all other."""
    return generated_wh * rules.generation_mg_per_kwh, supplied_wh * rules.supplier_mg_per_kwh


def add_carbon(
    statement: CarbonStatement, lines: Sequence[CarbonLine], frontier: list[bytes]
) -> CarbonStatement:
    """Return the statement with more lines.

    Args:
        frontier: that tree's subtree hashes after these lines.
    """
    physical = [line.physical for line in lines]
    sums = {name: sum(map(attrgetter(name), physical)) for name in MemberCarbon.__struct_fields__}
    for name in ("bought_wh", "bought_ug", "supplied_wh", "supplied_ug"):
        sums[name] = sum(map(attrgetter(name), lines))
    return msgspec.structs.replace(plus(statement, lines=len(lines), **sums), frontier=frontier)
