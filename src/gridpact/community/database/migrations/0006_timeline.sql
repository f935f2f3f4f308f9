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
    period TEXT NOT NULL,           -- the corrected period
    reason TEXT NOT NULL,
    last_bill_id INTEGER NOT NULL   -- the latest bill when the reason was given
) STRICT;
