"""Simulated markets: scenarios, household agents, the runner and its reports.

A run passes from `scenario` through `agents` and `runner` to `reports`. `study` and `live` run the
same households on arrays and by a clock, and `comparison` puts several runs side by side.
"""
