"""The [allowances] table of a scenario file: emission allowances, their allocation and fines."""

from typing import TYPE_CHECKING, get_args

from gridpact.core.model import ALLOWANCE_AUTHORITY, AllowancePolicy, AllowanceRule, LaterAllocation
from gridpact.core.model.allowances import EmissionScope
from gridpact.core.units import QUANTITY_MAX
from gridpact.simulation.scenario.price_level import scale_default

if TYPE_CHECKING:
    from collections.abc import Sequence
    from fractions import Fraction

    from gridpact.core.model import Member
    from gridpact.energy.tables.toml_table import TableReader

RULES = {"trading": AllowanceRule.TRADING, "personal": AllowanceRule.PERSONAL}
LATER = {
    "equal": LaterAllocation.EQUAL,
    "benchmark": LaterAllocation.BENCHMARK,
    "history": LaterAllocation.HISTORY,
}
SCOPES = {scope: scope for scope in get_args(EmissionScope)}
RATES = {
    "benchmark_mg_per_kwh": LaterAllocation.BENCHMARK,
    "history_permille": LaterAllocation.HISTORY,
}
"""Keys that apply to only one allocation method."""
PER_DAY_MAX = 10**5
"""Maximum allowances per member and day, so that years of them for 10,000 members fit a scheme.

Larger budgets need a larger `unit_g`.
"""
CYCLE_DAYS_MAX = 366
RATE_MAX = 3_000_000
HISTORY_MAX = 2_000
FINE_MICRO = 100
"""Default fine per missing allowance at a retail price of 0.32."""


def read_allowances(
    top: TableReader, members: Sequence[Member], price_scale: Fraction
) -> AllowancePolicy | None:
    """Read the [allowances] policy from the file's root table `top`; None if it is absent."""
    if not top.has("allowances"):
        return None
    table = top.table("allowances")
    if not top.get_raw("carbon"):
        remedy = "add a [carbon] table, which needs a network"
        table.problem("per_member_day", f"allowances require carbon tracing; {remedy}")
    if any(member.participant_id == ALLOWANCE_AUTHORITY for member in members):
        text = f"{ALLOWANCE_AUTHORITY!r} is reserved for the allowance authority; rename the member"
        table.problem("per_member_day", text)
    later = table.choice("allocation", LATER, default="equal")
    rates = {
        LaterAllocation.EQUAL: 0,
        LaterAllocation.BENCHMARK: table.integer(
            "benchmark_mg_per_kwh", 1, RATE_MAX, default=400_000
        ),
        LaterAllocation.HISTORY: table.integer("history_permille", 1, HISTORY_MAX, default=1_000),
    }
    for key, method in RATES.items():
        if method != later:
            table.refuse((key,), f"allocation is {later.name.lower()!r}")
    policy = AllowancePolicy(
        rule=table.choice("policy", RULES, default="trading"),
        unit_g=table.integer("unit_g", 1, 10**6, default=1),
        per_member_day=table.integer("per_member_day", 1, PER_DAY_MAX),
        cycle_days=table.integer("cycle_days", 1, CYCLE_DAYS_MAX, default=1),
        later=later,
        rate=rates[later],
        fine_micro=table.integer(
            "fine_micro", 0, QUANTITY_MAX, default=scale_default(FINE_MICRO, price_scale)
        ),
        emissions=table.choice("emissions", SCOPES, default="traced"),
    )
    table.finish()
    return policy
