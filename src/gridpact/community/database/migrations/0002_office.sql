-- The database of release 0.2. Format 1 had JSON files instead.

CREATE TABLE office (
    revision INTEGER NOT NULL,      -- number of commits
    ledger_height INTEGER NOT NULL, -- a block that the ledger had reached, and its hash
    record_hash BLOB NOT NULL
) STRICT;
INSERT INTO office VALUES (0, 0, x'');

CREATE TABLE members (
    id TEXT PRIMARY KEY,            -- the pseudonym on the ledger, such as m1; never reused
    position INTEGER NOT NULL,      -- order in the latest member table, for display only
    public_key TEXT NOT NULL,       -- empty after erasure
    sealed_key TEXT NOT NULL,
    vat_status TEXT NOT NULL,
    account_holder TEXT NOT NULL,   -- empty: the member's name
    mandate_last_used TEXT,         -- the last direct debit before gridpact
    number TEXT NOT NULL UNIQUE CHECK (number != ''),  -- the member number on invoices
    name TEXT NOT NULL,
    street TEXT NOT NULL,
    extra TEXT NOT NULL,
    post_code TEXT NOT NULL,
    town TEXT NOT NULL,
    country TEXT NOT NULL,
    vat_id TEXT NOT NULL,
    tax_number TEXT NOT NULL,
    register_id TEXT NOT NULL,
    iban TEXT NOT NULL,
    bic TEXT NOT NULL,
    creditor_id TEXT NOT NULL,
    email TEXT NOT NULL
) STRICT;

CREATE TABLE metering_points (
    member_id TEXT NOT NULL REFERENCES members,
    point_key TEXT NOT NULL,        -- the identifier without punctuation and capitals
    point TEXT NOT NULL,
    state TEXT NOT NULL,
    takes INTEGER NOT NULL,
    gives INTEGER NOT NULL,
    first_day TEXT NOT NULL,
    last_day TEXT NOT NULL CHECK (first_day <= last_day),
    percent INTEGER NOT NULL CHECK (percent BETWEEN 1 AND 100),
    share_ppm INTEGER NOT NULL,
    tariff TEXT NOT NULL,
    price_micro_per_kwh INTEGER
) STRICT;
CREATE INDEX metering_points_by_key ON metering_points (point_key);

CREATE TRIGGER metering_points_do_not_overlap BEFORE INSERT ON metering_points
WHEN NEW.state IN ('active', 'left') AND EXISTS (
    SELECT 1 FROM metering_points
    WHERE point_key = NEW.point_key AND state IN ('active', 'left')
        AND first_day <= NEW.last_day AND NEW.first_day <= last_day
)
BEGIN SELECT RAISE(ABORT, 'a metering point has two holders on one day'); END;

CREATE TABLE mandates (             -- a new reference or IBAN adds a row; so does a new signature
    id INTEGER PRIMARY KEY,
    member_id TEXT NOT NULL REFERENCES members,
    reference TEXT NOT NULL,
    signed TEXT NOT NULL,
    iban TEXT NOT NULL,
    is_current INTEGER NOT NULL DEFAULT 0,
    UNIQUE (member_id, reference, signed, iban)
) STRICT;
CREATE UNIQUE INDEX one_current_mandate ON mandates (member_id) WHERE is_current;

CREATE TABLE bills (                -- one closed bill of the ledger, with up to two documents
    id INTEGER PRIMARY KEY,
    period TEXT NOT NULL,
    member_id TEXT NOT NULL REFERENCES members,
    name TEXT NOT NULL,             -- on the ledger: 2026-11, or 2026-11.cancelled-2026-0001
    first_number INTEGER NOT NULL,
    proof BLOB NOT NULL,
    moved_lines BLOB NOT NULL,
    deferred_lines BLOB NOT NULL,
    source_proofs BLOB NOT NULL,
    UNIQUE (member_id, name)
) STRICT;

CREATE TABLE payment_references (   -- a document shares its reference with its replacements
    reference TEXT PRIMARY KEY,
    member_id TEXT NOT NULL REFERENCES members,
    UNIQUE (reference, member_id)
) STRICT;

CREATE TABLE invoices (
    number TEXT PRIMARY KEY,
    sequence INTEGER NOT NULL,      -- position among the issuer's documents
    bill_id INTEGER NOT NULL REFERENCES bills,
    member_id TEXT NOT NULL,
    reference TEXT NOT NULL,
    cancels TEXT UNIQUE REFERENCES invoices,
    owed_cents INTEGER NOT NULL,    -- positive: the member owes it to the issuer
    content BLOB NOT NULL,          -- the document as JSON
    issuer TEXT NOT NULL,           -- the member in whose name it is; empty for the community
    UNIQUE (issuer, sequence),
    FOREIGN KEY (reference, member_id) REFERENCES payment_references (reference, member_id)
) STRICT;
CREATE INDEX invoices_by_bill ON invoices (bill_id);

CREATE TABLE reserved_serials (     -- the last number issued after a restored backup was made
    issuer TEXT PRIMARY KEY,
    serial INTEGER NOT NULL         -- the number without its year
) STRICT;

CREATE TABLE sepa_batches (
    id TEXT PRIMARY KEY,
    day TEXT NOT NULL,              -- requested date of execution
    file TEXT NOT NULL,
    state TEXT NOT NULL CHECK (state IN ('pending', 'written', 'withdrawn'))
) STRICT;

CREATE TABLE sepa_items (
    batch_id TEXT NOT NULL REFERENCES sepa_batches ON DELETE CASCADE,
    reference TEXT NOT NULL REFERENCES payment_references,
    cents INTEGER NOT NULL CHECK (cents != 0),  -- positive: collected from the member
    route TEXT NOT NULL,            -- the mandate's reference, or the IBAN of a payout
    mandate_id INTEGER REFERENCES mandates ON DELETE SET NULL,
    end_to_end_id TEXT UNIQUE,      -- unknown for batches of format 1
    UNIQUE (batch_id, reference),
    CHECK (cents > 0 OR mandate_id IS NULL)
) STRICT;
CREATE INDEX sepa_items_by_mandate ON sepa_items (mandate_id);

CREATE TABLE bank_entries (
    id INTEGER PRIMARY KEY,
    state TEXT NOT NULL CHECK (state IN (
        'booked', 'ignored', 'unmatched', 'undone', 'possible_duplicate', 'duplicate',
        'write_off', 'void'
    )),
    settled_batch TEXT UNIQUE REFERENCES sepa_batches,  -- the batch that this entry is the total of
    similar_id INTEGER REFERENCES bank_entries DEFERRABLE INITIALLY DEFERRED,
    day TEXT NOT NULL,
    cents INTEGER NOT NULL,         -- positive: the community received it
    text TEXT NOT NULL,
    bank_id TEXT NOT NULL,
    reason TEXT NOT NULL,
    place TEXT NOT NULL,
    iban TEXT NOT NULL,
    name TEXT NOT NULL,
    remittance TEXT NOT NULL,
    end_to_end_id TEXT NOT NULL,
    mandate_id TEXT NOT NULL,
    batch_id TEXT NOT NULL,         -- as the bank gives it
    charge_cents INTEGER NOT NULL,
    CHECK (settled_batch IS NULL OR state = 'booked')
) STRICT;

CREATE TABLE bookings (
    entry_id INTEGER NOT NULL REFERENCES bank_entries,
    reference TEXT NOT NULL REFERENCES payment_references,
    cents INTEGER NOT NULL,
    UNIQUE (entry_id, reference)
) STRICT;

CREATE TABLE refunds (              -- overpayments that a person has released for payout
    reference TEXT PRIMARY KEY REFERENCES payment_references,
    cents INTEGER NOT NULL CHECK (cents > 0)
) STRICT;

CREATE TABLE journal (
    id INTEGER PRIMARY KEY,
    day TEXT NOT NULL,
    debit TEXT NOT NULL CHECK (debit IN (
        'bank', 'cash', 'members', 'energy_sales', 'energy_purchases', 'fees', 'output_vat',
        'input_vat', 'bank_charges', 'write_offs', 'other_income', 'other_costs',
        'suspense', 'set_offs', 'neutral', 'sellers', 'retained_result'
    )),
    credit TEXT NOT NULL CHECK (credit IN (
        'bank', 'cash', 'members', 'energy_sales', 'energy_purchases', 'fees', 'output_vat',
        'input_vat', 'bank_charges', 'write_offs', 'other_income', 'other_costs',
        'suspense', 'set_offs', 'neutral', 'sellers', 'retained_result'
    )),
    cents INTEGER NOT NULL CHECK (cents > 0),
    reference TEXT REFERENCES payment_references,
    invoice TEXT REFERENCES invoices,
    entry_id INTEGER REFERENCES bank_entries,
    text TEXT NOT NULL,
    cash_entry_id INTEGER REFERENCES cash_entries,
    CHECK (debit != credit),
    CHECK (('members' IN (debit, credit)) = (reference IS NOT NULL))
) STRICT;
CREATE INDEX journal_by_reference ON journal (reference);
CREATE INDEX journal_by_entry ON journal (entry_id);
CREATE INDEX journal_by_cash_entry ON journal (cash_entry_id);

CREATE TRIGGER journal_rows_are_not_updated BEFORE UPDATE ON journal
BEGIN SELECT RAISE(ABORT, 'the journal is append-only'); END;
CREATE TRIGGER journal_rows_are_not_deleted BEFORE DELETE ON journal
BEGIN SELECT RAISE(ABORT, 'the journal is append-only'); END;

CREATE TABLE cash_entries (
    id INTEGER PRIMARY KEY,
    day TEXT NOT NULL,
    cents INTEGER NOT NULL CHECK (cents != 0),  -- positive: the community received it
    text TEXT NOT NULL,
    is_reversed INTEGER NOT NULL DEFAULT 0
) STRICT;

CREATE TABLE categories (
    entry_id INTEGER UNIQUE REFERENCES bank_entries,
    cash_entry_id INTEGER UNIQUE REFERENCES cash_entries,
    category TEXT NOT NULL,
    vat_permille INTEGER NOT NULL CHECK (vat_permille BETWEEN 0 AND 1000),
    CHECK ((entry_id IS NULL) != (cash_entry_id IS NULL))
) STRICT;

CREATE TABLE reminders (
    id INTEGER PRIMARY KEY,
    member_id TEXT NOT NULL REFERENCES members,
    day TEXT NOT NULL,
    due TEXT NOT NULL CHECK (day < due),
    mail TEXT NOT NULL CHECK (mail IN ('unsent', 'unconfirmed', 'sent'))
) STRICT;

CREATE TABLE reminder_items (
    reminder_id INTEGER NOT NULL REFERENCES reminders,
    invoice TEXT NOT NULL REFERENCES invoices,
    level INTEGER NOT NULL CHECK (level > 0),
    cents INTEGER NOT NULL CHECK (cents > 0),
    UNIQUE (invoice, level)
) STRICT;

CREATE INDEX invoices_by_reference ON invoices (reference);

CREATE TABLE direct_payments (      -- payments between buyer and seller, as the seller reports them
    id INTEGER PRIMARY KEY,
    reference TEXT NOT NULL REFERENCES payment_references,
    day TEXT NOT NULL,              -- of the report
    cents INTEGER NOT NULL CHECK (cents != 0)  -- positive: the buyer paid the seller
) STRICT;
