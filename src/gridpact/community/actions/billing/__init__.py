"""Actions that issue, cancel and deliver a period's documents."""
