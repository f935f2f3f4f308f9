"""Checks whether a scenario gives exactly the same results on arrays as on a ledger."""

from dataclasses import fields
from functools import cache
from typing import TYPE_CHECKING, Any

from gridpact.core.errors import GridpactError
from gridpact.core.model.members import AccountPolicy, AgentPolicy, Member
from gridpact.core.model.scenario import (
    CarbonPolicy,
    MeteringPolicy,
    NetworkPolicy,
    Scenario,
)
from gridpact.core.model.tariffs import Tariff
from gridpact.core.registry import BUILT_IN_ORDER_BOOKS, MARKETS

if TYPE_CHECKING:
    from collections.abc import Iterator

MONEY_MAX_NANO = 2**59
"""Bound on the deposits and credit limits, and on the value of all ordered and metered energy. Each
balance, escrow and sum of bills is a small multiple of these, so that nothing overflows."""

COVERED_FIELDS: dict[type, str] = {
    Scenario: "name seed currency time_zone first_day days slot_length_s market_id tie "
    "orders_per_slot network tariff profiles members forecasting metering settlement fee_payer "
    "grid_charges import_limits history_days argument consensus has_parent_chain "
    "gates carbon weather mechanism version tolerance_permille",
    Member: "group "
    "participant_id bus load_column pv_column load_nominal_w pv_nominal_w account agent "
    "home registers from_day to_day label plant preference tariff",
    AccountPolicy: "mode limit_micro deposit_micro",
    AgentPolicy: "season_days quoting shade_max_percent",
    Tariff: "region retail_micro_per_kwh feed_in_micro_per_kwh network_fee_micro_per_kwh windows "
    "series",
    MeteringPolicy: "late_permille",
    NetworkPolicy: "reference folder rule limits power_factor_permille routing",
    CarbonPolicy: "rules import_mg_per_kwh imports validator_checks providers",
}
"""The fields that the array path honours. Any other field must have its default, so that a new
scenario key cannot be ignored. Homes and profiles are not inspected, because both paths hand them
to the same code."""


class NotCoveredError(GridpactError):
    """A run has reached values that the array path does not reproduce exactly."""


def list_uncovered(scenario: Scenario) -> list[str]:
    """Return the reasons why a scenario needs the ledger's rules; empty if arrays cover it.

    Values that are too large show only during a run, which then raises `NotCoveredError`.
    """
    if scenario.mechanism not in BUILT_IN_ORDER_BOOKS:
        return [f"{scenario.mechanism} is not a built-in order book"]
    members, gates = scenario.members, scenario.gates or MARKETS[scenario.mechanism].gates
    funds_micro = sum(m.account.deposit_micro + m.account.limit_micro for m in members)
    checks = {
        "the deposits and credit limits could exceed 64 bits": funds_micro * 1000 > MONEY_MAX_NANO,
        f"a slot has {gates} gates": gates > 1,
        "a plant's fuel changes the market-based carbon of each slot": (
            scenario.has_fuels and scenario.carbon is not None
        ),
        "a plug-in quotes": any(isinstance(member.agent.quoting, str) for member in members),
    }
    parts = [scenario, scenario.tariff, scenario.metering, scenario.network, scenario.carbon]
    parts += [part for member in members for part in (member, member.account, member.agent)]
    names = dict.fromkeys(name for part in parts if part for name in _list_uncovered_fields(part))
    unsupported = (
        "the scenario has settings for one market design"
        if name == "settings"
        else f"the setting {name} is not at its default"
        for name in names
    )
    return [*(text for text, fails in checks.items() if fails), *unsupported]


def _list_uncovered_fields(part: Any) -> Iterator[str]:
    kind: type = type(part)
    for name, default in _get_required_defaults(kind):
        if getattr(part, name) != default:
            yield name


@cache
def _get_required_defaults(kind: type) -> list[tuple[str, object]]:
    """Return the name and default of each field of a class that the array path does not read."""
    covered = next(names for base, names in COVERED_FIELDS.items() if issubclass(kind, base))
    return [(f.name, f.default) for f in fields(kind) if f.name not in covered.split()]
