"""The signing guard: protection against double signing after a rollback, and evidence of it.

`state_machine.py`, `witness.py` and `gate.py` are pure, and the simulator runs them as well. See
`docs/adr/consensus.md`.
"""
