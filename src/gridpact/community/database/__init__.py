"""The office's SQLite database: members, invoices, bank entries, SEPA batches and the journal.

Each area has one module with its tables and queries. Commands commit to the database first and to
the ledger second, so that a command which was killed in between can be completed.
"""
