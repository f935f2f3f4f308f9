-- Releases up to 0.3.2 made these tables on first use, so a folder has any of them.

-- Whether booked_payments is in use, which its mere existence used to say.
ALTER TABLE office ADD COLUMN tracks_payments INTEGER NOT NULL DEFAULT 0;
UPDATE office SET tracks_payments = 'booked_payments' IN (SELECT name FROM sqlite_schema);

CREATE TABLE IF NOT EXISTS sellers (
    member_id TEXT PRIMARY KEY REFERENCES members,
    plant_w INTEGER NOT NULL,
    is_household INTEGER NOT NULL
) STRICT;

CREATE TABLE IF NOT EXISTS meter_names (
    member_id TEXT NOT NULL REFERENCES members,
    point_id TEXT NOT NULL,
    name TEXT NOT NULL,
    PRIMARY KEY (member_id, point_id)
) STRICT;

CREATE TABLE IF NOT EXISTS supplier_prices (
    member_id TEXT PRIMARY KEY REFERENCES members,
    retail_micro_per_kwh INTEGER,
    feed_in_micro_per_kwh INTEGER
) STRICT;

CREATE TABLE IF NOT EXISTS pseudonyms (content BLOB NOT NULL) STRICT;

CREATE TABLE IF NOT EXISTS manual_rows (
    id INTEGER PRIMARY KEY AUTOINCREMENT,  -- documents name it, so it is never used again
    member_id TEXT NOT NULL REFERENCES members,
    kind TEXT NOT NULL,
    text TEXT NOT NULL,
    cents INTEGER NOT NULL CHECK (cents != 0),
    period TEXT NOT NULL,
    has_vat INTEGER NOT NULL
) STRICT;

CREATE TABLE IF NOT EXISTS period_facts (
    period TEXT PRIMARY KEY,
    content BLOB NOT NULL           -- PeriodFacts as JSON
) STRICT;

CREATE TABLE IF NOT EXISTS reversed_entries (
    member_id TEXT NOT NULL,        -- need not be among the members
    name TEXT NOT NULL,             -- of the bill on the ledger; empty for the member itself
    PRIMARY KEY (member_id, name)
) STRICT;

CREATE TABLE IF NOT EXISTS unproved_documents (
    number TEXT PRIMARY KEY REFERENCES invoices,
    unexplained_cents INTEGER NOT NULL  -- the part of the total whose rows and VAT are unknown
) STRICT;

CREATE TABLE IF NOT EXISTS booked_payments (
    member_id TEXT PRIMARY KEY,
    nano INTEGER NOT NULL           -- the office's deposits on the ledger, less its payouts
) STRICT;

CREATE TABLE IF NOT EXISTS sepa_creditors (
    batch_id TEXT PRIMARY KEY REFERENCES sepa_batches ON DELETE CASCADE,
    identifier TEXT NOT NULL,
    name TEXT NOT NULL
) STRICT;

CREATE TABLE IF NOT EXISTS sepa_unexecuted (
    batch_id TEXT NOT NULL REFERENCES sepa_batches ON DELETE CASCADE,
    reference TEXT NOT NULL,
    PRIMARY KEY (batch_id, reference)
) STRICT;

CREATE TABLE IF NOT EXISTS bank_transfers (
    entry_id INTEGER PRIMARY KEY REFERENCES bank_entries
) STRICT;

CREATE TABLE IF NOT EXISTS return_reasons (
    entry_id INTEGER PRIMARY KEY REFERENCES bank_entries,
    reason TEXT NOT NULL
) STRICT;

CREATE TABLE IF NOT EXISTS statement_balances (
    account TEXT NOT NULL,
    first_day TEXT NOT NULL,
    last_day TEXT NOT NULL,
    opening_cents INTEGER NOT NULL,
    closing_cents INTEGER NOT NULL,
    entry_id INTEGER REFERENCES bank_entries,  -- the newest entry among the file's rows
    PRIMARY KEY (account, first_day, last_day, opening_cents, closing_cents)
) STRICT;

CREATE TABLE IF NOT EXISTS statement_openings (
    account TEXT NOT NULL,
    first_day TEXT NOT NULL,
    last_day TEXT NOT NULL,
    opening_cents INTEGER NOT NULL,
    closing_cents INTEGER NOT NULL,
    opened TEXT NOT NULL,  -- the date of the opening balance, which not every format has
    PRIMARY KEY (account, first_day, last_day, opening_cents, closing_cents)
) STRICT;

CREATE TABLE IF NOT EXISTS entry_sources (
    entry_id INTEGER PRIMARY KEY REFERENCES bank_entries,
    account TEXT NOT NULL,
    is_stated INTEGER NOT NULL  -- whether a statement with balances has the entry
) STRICT;

CREATE TABLE IF NOT EXISTS taxed_write_offs (  -- Those of versions before 0.3 keep their VAT.
    entry_id INTEGER PRIMARY KEY REFERENCES bank_entries,
    member_id TEXT NOT NULL
) STRICT;

CREATE TABLE IF NOT EXISTS write_off_vat (
    day TEXT NOT NULL,
    entry_id INTEGER NOT NULL REFERENCES taxed_write_offs,
    invoice TEXT NOT NULL REFERENCES invoices,
    rate_permille INTEGER NOT NULL,
    net_cents INTEGER NOT NULL,
    vat_cents INTEGER NOT NULL,
    sign INTEGER NOT NULL                      -- -1 reverses an earlier row
) STRICT;

CREATE TABLE IF NOT EXISTS year_lock (year INTEGER NOT NULL) STRICT;
