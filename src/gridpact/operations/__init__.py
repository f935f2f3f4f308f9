"""Unattended operation of a market: the duties of its roles, members' agents, and their loop.

A duty is a pure function from a view of the ledger and the time to the transactions that are due.
Simulations and real markets run the same duties. `duty.py` and `view.py` are their interface, and
`roles.py` lists them. `loop.py` calls duties and agents, and `service.py` sets it up for a node.
"""
