-- Values of members that a change has replaced. They show that a member table is an older one.
CREATE TABLE replaced_values (
    id INTEGER PRIMARY KEY,
    member_id TEXT NOT NULL,
    subject TEXT NOT NULL,          -- such as 'days', 'mandate' or 'iban'
    value TEXT NOT NULL,            -- JSON: spans of days, each with a point and a value
    expected TEXT                   -- JSON: the value before a doubtful table; otherwise null
) STRICT;
