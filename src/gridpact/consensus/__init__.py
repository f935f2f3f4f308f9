"""Consensus protocols as pure state machines, without access to sockets, clocks or disks.

`state_machine.py` defines their events and effects, and `engines.py` lists them.
"""
