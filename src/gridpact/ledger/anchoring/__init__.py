"""Blocks of other chains, anchored on this one: a master chain keeps what slave chains decided."""
