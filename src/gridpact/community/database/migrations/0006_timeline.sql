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
