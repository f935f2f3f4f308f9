"""Registry of carbon allowances: rights to emit, held in whole units and surrendered per cycle.

The allowance authority opens a cycle and allocates allowances, members trade them, emissions are
verified, members surrender, and the cycle closes with fines for shortfalls and banking of
surpluses. A real market has no authority: `automatic` runs its cycles by the terms in `plan`.
`transactions` and `keys` connect the registry to the ledger;
`docs/reference/allowances.md` is the manual.
"""
