-- The account's balance after the row, if its statement gives it.
ALTER TABLE bank_entries ADD COLUMN balance_cents INTEGER;

DROP VIEW voucher_list;
CREATE VIEW voucher_list AS         -- as people see it, with the write-offs among the bank rows
SELECT * FROM bank_entries UNION ALL
SELECT id, iif(is_void, 'void', 'write_off'), NULL, NULL, day, cents, 'written off',
    '', '', '', '', '', '', '', '', '', 0, 0, NULL
FROM write_offs;

-- The last locked year when the document was issued. Its VAT cannot move into such a year.
ALTER TABLE invoices ADD COLUMN locked_year INTEGER NOT NULL DEFAULT 0;

-- The years that are locked already were reported by the documents' dates, and keep their figures.
UPDATE invoices SET locked_year = year FROM year_lock;
