"""The office's SQLite database: members, invoices, bank entries, SEPA batches and the journal.

The numbered files in `migrations` define the tables, and each area has one module with its queries.
Commands commit to the database first and to the ledger second, so that a command which was killed
in between can be completed.
"""
