"""Bilateral contracts: the simulation of [XIONG23], section 5.1, and incentives to cheat."""
