"""Carbon allowances: rights to emit, counted in whole units and surrendered cycle by cycle.

An allowance authority opens a cycle and allocates, members trade, the cycle's emissions are
verified, members surrender, and the cycle closes: what is missing is fined, what is left is banked.
`register` names all that the ledger has to know; `docs/allowances.md` is the manual.
"""
