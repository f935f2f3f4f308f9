-- Values of members that a change has replaced. They show that a member table is an older one.
CREATE TABLE replaced_values (
    id INTEGER PRIMARY KEY,
    member_id TEXT NOT NULL,
    subject TEXT NOT NULL,          -- such as 'days', 'mandate' or 'iban'
    value TEXT NOT NULL,            -- JSON: spans of days, each with a point and a value
    expected TEXT                   -- JSON: the value before a doubtful table; otherwise null
) STRICT;

-- Whether a person has added a row. Until now, only corrections have added rows with days.
ALTER TABLE manual_rows ADD COLUMN is_entered INTEGER NOT NULL DEFAULT 1;
UPDATE manual_rows SET is_entered = 0 WHERE first_day IS NOT NULL;
