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

-- The fee groups of members. A member has none before its first row, or if the name is empty.
CREATE TABLE group_steps (
    member_id TEXT NOT NULL REFERENCES members,
    first_day TEXT NOT NULL,
    name TEXT NOT NULL,
    PRIMARY KEY (member_id, first_day)
) STRICT;
