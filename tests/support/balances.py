"""The full check of a state's balances, as a reference for the running sums."""

from gridpact.ledger.allowances.balance import allowance_residuals
from gridpact.ledger.app.conservation import (
    describe_residuals,
    escrow_residual_nano,
    money_residual_nano,
)
from gridpact.ledger.kernel import State


def balance_violations(state: State) -> list[str]:
    """Return a message for each violated money, escrow or allowance balance."""
    problems = describe_residuals(money_residual_nano(state), escrow_residual_nano(state))
    return problems + allowance_residuals(state)
