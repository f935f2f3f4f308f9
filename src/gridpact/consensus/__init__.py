"""Consensus protocols as pure state machines, without access to sockets, clocks or disks."""
