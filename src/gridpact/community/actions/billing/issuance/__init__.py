"""The drafting, issue and cancellation of a period's documents."""
