"""Money that is charged to members' accounts but is on no bill: allowances and certificates."""

from collections import Counter
from typing import TYPE_CHECKING

from gridpact.core.model import LineKind
from gridpact.core.text.amounts import money_with_code
from gridpact.simulation.reports.totals import all_accounts
from gridpact.simulation.reports.winners import change_of

if TYPE_CHECKING:
    from gridpact.core.model import RunResult


def sum_off_bill_costs_nano(result: RunResult, *, with_premiums: bool = False) -> Counter[str]:
    """Return each member's net cost of allowances, fines and certificates; positive if it pays.

    Args:
        with_premiums: adds certificate premiums, for gains that are not computed from bills.
    """
    costs_nano: Counter[str] = Counter()
    for statement in result.allowance_statements:
        costs_nano[statement.participant_id] += statement.cost_nano
    for use in result.certificates.uses if result.certificates else ():
        costs_nano[use.participant_id] += use.paid_nano
    for credit in result.credits if with_premiums else ():
        premiums = (line for line in credit.lines if line.kind == LineKind.PREMIUM)
        costs_nano[credit.participant_id] -= sum(line.amount_nano for line in premiums)
    return costs_nano


def describe_off_bill_money(result: RunResult, *, with_premiums: bool = False) -> str:
    """Return a sentence on the amounts that the gains exclude; empty if all round to 0.00."""
    cycles, certificates = result.allowances, result.certificates
    amounts_nano = {
        "allowance fines": sum(cycle.fines_nano for cycle in cycles),
        "allowance trades": sum(cycle.turnover_nano for cycle in cycles),
        "certificate trades": certificates.turnover_nano if certificates else 0,
        "certificate premiums": certificates.premiums_nano if certificates and with_premiums else 0,
    }
    parts = [
        f"{money_with_code(nano, result.scenario.currency)} of {name}"
        for name, nano in amounts_nano.items()
        if change_of(nano)
    ]
    if not parts:
        return ""
    listed = " and ".join(filter(None, (", ".join(parts[:-1]), parts[-1])))
    return f"This excludes {listed}."


def describe_grid_charges(result: RunResult) -> str:
    """Describe the grid charges that members' gains include; empty without any."""
    if not result.charges:
        return ""
    everybody, currency = all_accounts(result), result.scenario.currency
    paid = money_with_code(-everybody.location_fees_nano - everybody.capacity_nano, currency)
    without = money_with_code(-everybody.capacity_without_market_nano, currency)
    return (
        f"{paid}, without the market {without}; included in the gains, but not in the sums of "
        "sellers and buyers"
    )
