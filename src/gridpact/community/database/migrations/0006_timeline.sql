-- Answers to questions. The latest row of a subject holds for as long as its value stays the same.
CREATE TABLE answers (
    id INTEGER PRIMARY KEY,
    subject TEXT NOT NULL,          -- such as 'tariff_without_price:Social' or '2026-04:prices'
    member_id TEXT NOT NULL,        -- the member whom the subject concerns, if any
    value TEXT NOT NULL,            -- the values that the answer covers
    answer TEXT NOT NULL,
    author TEXT NOT NULL,
    day TEXT NOT NULL
) STRICT;

-- The VAT statuses of members whose status changes. The latest is also in members.vat_status.
CREATE TABLE vat_steps (
    member_id TEXT NOT NULL REFERENCES members,
    first_day TEXT NOT NULL,
    status TEXT NOT NULL,
    PRIMARY KEY (member_id, first_day)
) STRICT;

-- The reasons that members read beside the corrections on their next documents.
CREATE TABLE correction_reasons (
    id INTEGER PRIMARY KEY,
    member_id TEXT NOT NULL,        -- a member whose amount the correction changes
    period TEXT NOT NULL,           -- the corrected period
    reason TEXT NOT NULL,
    last_bill_id INTEGER NOT NULL   -- the latest bill when the reason was given
) STRICT;

-- The prices, fees and VAT statuses as the office last accepted them from the settings and members.
CREATE TABLE timeline (
    key TEXT PRIMARY KEY,           -- such as 'prices.shared', 'tariffs.Social' or 'vat:m3'
    value TEXT NOT NULL             -- JSON: one value, or values by their first day
) STRICT;

-- The prices at which each tariff is billed. On invoiced days, only a correction changes them.
CREATE TABLE billed_tariffs (
    name TEXT PRIMARY KEY,
    steps TEXT NOT NULL             -- JSON: first days with prices; null is the common price
) STRICT;

-- The metering points of ended days, for members whose rows or tariffs have changed since.
CREATE TABLE ended_holdings (
    member_id TEXT PRIMARY KEY REFERENCES members,
    content TEXT NOT NULL
) STRICT;

-- The ended days whose energy a row corrects. Both are NULL in a row that a person has entered.
ALTER TABLE manual_rows ADD COLUMN first_day TEXT;
ALTER TABLE manual_rows ADD COLUMN last_day TEXT;

-- Columns of imported member tables that are not used, although money may depend on them.
CREATE TABLE doubtful_columns (
    name TEXT PRIMARY KEY,
    field TEXT NOT NULL,            -- what it looks like: 'to', 'payment' or 'fee'
    header TEXT NOT NULL            -- the names of all columns of its table, as a JSON list
) STRICT;
