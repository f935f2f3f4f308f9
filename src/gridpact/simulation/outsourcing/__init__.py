"""Traces that are handed out to providers who are not trusted, as jobs on a ledger."""
