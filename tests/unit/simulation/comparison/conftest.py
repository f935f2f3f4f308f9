"""Comparisons use the runs of the reports' tests."""

from tests.unit.simulation.reports.conftest import full_run, trading_run

__all__ = ["full_run", "trading_run"]
