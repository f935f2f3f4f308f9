"""The sources that pages read and write: ledger, community, energy history and jobs."""
