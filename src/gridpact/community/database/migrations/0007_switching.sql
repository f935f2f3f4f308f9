-- Whether a member is the community itself, such as its plant, and so gets no documents.
ALTER TABLE members ADD COLUMN is_own INTEGER NOT NULL DEFAULT 0;

-- A reminder can also be for a share or an opening balance, which is no invoice.
CREATE TABLE reminded_amounts (
    reminder_id INTEGER NOT NULL REFERENCES reminders,
    invoice TEXT NOT NULL,          -- a document's number, or a name such as 'share-m3'
    level INTEGER NOT NULL CHECK (level > 0),
    cents INTEGER NOT NULL CHECK (cents > 0),
    UNIQUE (invoice, level)
) STRICT;
INSERT INTO reminded_amounts SELECT * FROM reminder_items ORDER BY rowid;
DROP TABLE reminder_items;
ALTER TABLE reminded_amounts RENAME TO reminder_items;

-- The journal gets the account 'shares'. SQLite can change a check only by replacing the table.
CREATE TEMP TABLE postings AS SELECT * FROM journal;
DROP TABLE journal;
CREATE TABLE journal (
    id INTEGER PRIMARY KEY,
    day TEXT NOT NULL,
    debit TEXT NOT NULL CHECK (debit IN (
        'bank', 'cash', 'members', 'energy_sales', 'energy_purchases', 'fees', 'output_vat',
        'input_vat', 'bank_charges', 'write_offs', 'other_income', 'other_costs',
        'suspense', 'set_offs', 'neutral', 'sellers', 'shares', 'retained_result'
    )),
    credit TEXT NOT NULL CHECK (credit IN (
        'bank', 'cash', 'members', 'energy_sales', 'energy_purchases', 'fees', 'output_vat',
        'input_vat', 'bank_charges', 'write_offs', 'other_income', 'other_costs',
        'suspense', 'set_offs', 'neutral', 'sellers', 'shares', 'retained_result'
    )),
    cents INTEGER NOT NULL CHECK (cents > 0),
    reference TEXT REFERENCES payment_references,
    invoice TEXT REFERENCES invoices,
    entry_id INTEGER REFERENCES vouchers,
    text TEXT NOT NULL,
    cash_entry_id INTEGER REFERENCES cash_entries,
    CHECK (debit != credit),
    CHECK (('members' IN (debit, credit)) = (reference IS NOT NULL))
) STRICT;
INSERT INTO journal SELECT * FROM postings;
DROP TABLE postings;
CREATE INDEX journal_by_reference ON journal (reference);
CREATE INDEX journal_by_entry ON journal (entry_id);
CREATE INDEX journal_by_cash_entry ON journal (cash_entry_id);
CREATE TRIGGER journal_rows_are_not_updated BEFORE UPDATE ON journal
BEGIN SELECT RAISE(ABORT, 'the journal is append-only'); END;
CREATE TRIGGER journal_rows_are_not_deleted BEFORE DELETE ON journal
BEGIN SELECT RAISE(ABORT, 'the journal is append-only'); END;

-- The fee groups of members. A member has none before its first row, or if the name is empty.
CREATE TABLE group_steps (
    member_id TEXT NOT NULL REFERENCES members,
    first_day TEXT NOT NULL,
    name TEXT NOT NULL,
    PRIMARY KEY (member_id, first_day)
) STRICT;

-- The grid operator's totals and register readings, with which the load profiles are compared.
CREATE TABLE operator_totals (
    kind TEXT NOT NULL CHECK (kind IN ('point', 'community', 'register', 'withdrawal')),
    subject TEXT NOT NULL,          -- a metering point, or the grid operator's id of the community
    quantity TEXT NOT NULL,
    first_day TEXT NOT NULL,
    end_day TEXT NOT NULL,          -- the day after the last one
    meter TEXT NOT NULL,
    document TEXT NOT NULL,
    member_id TEXT REFERENCES members,
    created_s REAL NOT NULL,
    sent_s REAL NOT NULL,
    wh INTEGER NOT NULL,
    rounding_wh INTEGER NOT NULL,
    PRIMARY KEY (kind, subject, quantity, first_day, end_day, meter, document)
) STRICT;
