-- Members' accounts as typed entries with allocations, and the states of SEPA orders.

-- Bank rows, cash payments and write-offs share the ids E1, E2 and so on. The rename turns every
-- reference to such an id into one to the new table of ids.
ALTER TABLE bank_entries RENAME TO vouchers;

CREATE TABLE bank_entries (         -- rows of statements, and members' payments in cash
    id INTEGER PRIMARY KEY REFERENCES vouchers,
    state TEXT NOT NULL CHECK (state IN (
        'booked', 'ignored', 'unmatched', 'undone', 'possible_duplicate', 'duplicate', 'void'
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
    is_transfer INTEGER NOT NULL,   -- whether the bank marks it as a credit transfer
    CHECK (settled_batch IS NULL OR state = 'booked')
) STRICT;

CREATE TABLE account_entries (
    id INTEGER PRIMARY KEY,
    type TEXT NOT NULL,             -- see EntryType
    reference TEXT NOT NULL REFERENCES payment_references,
    day TEXT NOT NULL,
    cents INTEGER NOT NULL,         -- positive: a debit, which the member owes
    invoice TEXT REFERENCES invoices,
    voucher_id INTEGER REFERENCES vouchers,
    reverses INTEGER UNIQUE REFERENCES account_entries
) STRICT;
CREATE INDEX account_entries_by_reference ON account_entries (reference);
CREATE INDEX account_entries_by_voucher ON account_entries (voucher_id);

CREATE TABLE allocations (
    id INTEGER PRIMARY KEY,
    debit_id INTEGER NOT NULL REFERENCES account_entries,
    credit_id INTEGER NOT NULL REFERENCES account_entries,
    cents INTEGER NOT NULL CHECK (cents != 0),  -- negative: takes back an earlier allocation
    day TEXT NOT NULL
) STRICT;
CREATE INDEX allocations_by_debit ON allocations (debit_id, cents);
CREATE INDEX allocations_by_credit ON allocations (credit_id, cents);

CREATE INDEX sepa_items_by_reference ON sepa_items (reference);

CREATE TABLE order_states (         -- An order's latest row is its state.
    id INTEGER PRIMARY KEY,
    batch_id TEXT NOT NULL,
    reference TEXT NOT NULL,
    state TEXT NOT NULL
        CHECK (state IN ('written', 'booked', 'returned', 'not_executed', 'withdrawn')),
    booking_id INTEGER REFERENCES bank_entries,  -- may be unknown if the return is read first
    return_id INTEGER REFERENCES bank_entries,
    FOREIGN KEY (batch_id, reference) REFERENCES sepa_items (batch_id, reference) ON DELETE CASCADE
) STRICT;
CREATE INDEX order_states_by_order ON order_states (reference, batch_id);

CREATE TABLE changed_accounts (     -- Triggers fill it, and settle_accounts empties it.
    member_id TEXT PRIMARY KEY
) STRICT;

-- The entries of the existing records.

CREATE TEMP TABLE documents AS
SELECT number, reference, owed_cents, cancels,
    json_extract(fields, '$[0]') AS day,
    iif(json_extract(fields, '$[1]') = 'invoice', 1, -1) AS sign,
    iif(json_extract(fields, '$[2]') != '', 0, json_extract(fields, '$[3]')) AS netted,
    json_extract(fields, '$[4]') AS brought_forward,
    json_extract(fields, '$[5]') AS reductions
FROM (
    SELECT *, json_extract(
        CAST(content AS TEXT), '$.issued', '$.kind', '$.replaces', '$.set_off.cents',
        '$.brought_forward', '$.write_off_reductions', '$.organiser', '$.through_organiser'
    ) AS fields FROM invoices LIMIT -1  -- The limit keeps SQLite from parsing for each field.
)
-- Direct invoices bypass the accounts.
WHERE json_extract(fields, '$[6]') IS NULL OR json_extract(fields, '$[7]');

CREATE TEMP TABLE moves AS
SELECT number, day, reference, json_extract(value, '$.reference') AS origin,
    json_extract(value, '$.cents') AS cents
FROM documents, json_each(brought_forward) UNION ALL
SELECT number, day, reference, json_extract(value, '$.reference'),
    iif(cancels IS NULL, sign, -sign) * json_extract(value, '$.cents')
FROM documents, json_each(reductions);

INSERT INTO account_entries (type, reference, day, cents, invoice, voucher_id)
SELECT * FROM (
    SELECT 'opening_balance', reference, day, iif(debit = 'members', cents, -cents) AS cents,
        NULL, NULL
    FROM journal WHERE text = 'opening balance' AND reference IS NOT NULL UNION ALL
    SELECT 'document', reference, day, owed_cents, number, NULL FROM documents UNION ALL
    SELECT 'netting', reference, day, -sign * netted, number, NULL FROM documents UNION ALL
    SELECT 'brought_forward', origin, day, -cents, number, NULL FROM moves UNION ALL
    SELECT 'brought_forward', reference, day, cents, number, NULL FROM moves UNION ALL
    SELECT 'sale', reference, day, iif(debit = 'members', cents, -cents), invoice, entry_id
    FROM journal WHERE 'sellers' IN (debit, credit) AND reference IS NOT NULL
        AND reference NOT IN (SELECT reference FROM invoices)
) WHERE cents != 0;

INSERT INTO account_entries (type, reference, day, cents, voucher_id)
SELECT CASE
    WHEN place = 'cash' THEN 'cash'
    WHEN reason != ''
        OR (reference, -bookings.cents) IN (SELECT reference, cents FROM sepa_items) THEN 'return'
    ELSE 'payment'
END, reference, day, -bookings.cents, id
FROM bookings JOIN vouchers ON id = entry_id WHERE state != 'write_off' ORDER BY bookings.rowid;

-- Write-offs were edited, but the journal has each change with its day.
INSERT INTO account_entries (type, reference, day, cents, voucher_id)
SELECT 'write_off', reference, day, sum(iif(debit = 'members', cents, -cents)), entry_id
FROM journal WHERE 'write_offs' IN (debit, credit) AND reference IS NOT NULL
    AND NOT (text = 'reversal' AND entry_id IN (SELECT id FROM vouchers WHERE state = 'void'))
GROUP BY entry_id, day ORDER BY min(id);

INSERT INTO account_entries (type, reference, day, cents, voucher_id, reverses)
SELECT type, reference, (SELECT max(day) FROM journal WHERE entry_id = voucher_id),
    -entry.cents, voucher_id, entry.id
FROM account_entries AS entry JOIN vouchers ON vouchers.id = voucher_id
WHERE type = 'write_off' AND state = 'void';

INSERT INTO bank_entries SELECT *, id IN bank_transfers FROM vouchers
WHERE id NOT IN (SELECT voucher_id FROM account_entries WHERE type = 'write_off');

INSERT INTO order_states (batch_id, reference, state)
SELECT batch_id, reference, 'not_executed' FROM sepa_unexecuted;

-- The allocations and the other states follow from the rules for any changed account.
INSERT INTO changed_accounts SELECT id FROM members;

DROP TABLE documents;
DROP TABLE moves;
DROP TABLE bookings;
DROP TABLE bank_transfers;
DROP TABLE sepa_unexecuted;
DROP TABLE vouchers;

CREATE TABLE vouchers (id INTEGER PRIMARY KEY) STRICT;
INSERT INTO vouchers
SELECT id FROM bank_entries UNION SELECT voucher_id FROM account_entries WHERE type = 'write_off';

CREATE VIEW open_entries AS         -- the one definition of an open amount
SELECT *, cents
    - coalesce((SELECT sum(cents) FROM allocations WHERE debit_id = entry.id), 0)
    + coalesce((SELECT sum(cents) FROM allocations WHERE credit_id = entry.id), 0) AS open_cents
FROM account_entries AS entry;

CREATE VIEW valid_entries AS        -- neither reversed nor a reversal
SELECT * FROM account_entries AS entry
WHERE reverses IS NULL AND NOT EXISTS (SELECT 1 FROM account_entries WHERE reverses = entry.id);

CREATE VIEW set_offs AS             -- the allocations between two payment references
SELECT allocations.*, debit.reference AS debt, credit.reference AS credit FROM allocations
JOIN account_entries AS debit ON debit.id = debit_id
JOIN account_entries AS credit ON credit.id = credit_id
WHERE debit.reference != credit.reference;

CREATE VIEW write_offs AS
SELECT voucher_id AS id, reference, min(day) AS day,
    -sum(iif(reverses IS NULL, cents, 0)) AS cents, count(reverses) > 0 AS is_void
FROM account_entries WHERE type = 'write_off' GROUP BY voucher_id;

CREATE VIEW voucher_list AS         -- as people see it, with the write-offs among the bank rows
SELECT * FROM bank_entries UNION ALL
SELECT id, iif(is_void, 'void', 'write_off'), NULL, NULL, day, cents, 'written off',
    '', '', '', '', '', '', '', '', '', 0, 0
FROM write_offs;

CREATE VIEW orders AS
SELECT * FROM order_states AS state WHERE id = (
    SELECT max(id) FROM order_states WHERE (reference, batch_id) = (state.reference, state.batch_id)
);

CREATE TRIGGER account_entries_are_not_updated BEFORE UPDATE ON account_entries
BEGIN SELECT RAISE(ABORT, 'the accounts are append-only'); END;
CREATE TRIGGER account_entries_are_not_deleted BEFORE DELETE ON account_entries
BEGIN SELECT RAISE(ABORT, 'the accounts are append-only'); END;
CREATE TRIGGER allocations_are_not_updated BEFORE UPDATE ON allocations
BEGIN SELECT RAISE(ABORT, 'the accounts are append-only'); END;
CREATE TRIGGER allocations_are_not_deleted BEFORE DELETE ON allocations
BEGIN SELECT RAISE(ABORT, 'the accounts are append-only'); END;
CREATE TRIGGER order_states_are_not_updated BEFORE UPDATE ON order_states
BEGIN SELECT RAISE(ABORT, 'the states of orders are append-only'); END;

-- Everything that can change an allocation or the state of an order marks the member's account.

CREATE VIEW changed_references AS
SELECT reference FROM payment_references WHERE member_id IN changed_accounts;

CREATE TRIGGER mark_reference INSTEAD OF INSERT ON changed_references BEGIN
    INSERT INTO changed_accounts SELECT member_id FROM payment_references
    WHERE reference = NEW.reference AND member_id NOT IN changed_accounts;
END;
CREATE TRIGGER mark_new_entry AFTER INSERT ON account_entries
BEGIN INSERT INTO changed_references VALUES (NEW.reference); END;
CREATE TRIGGER mark_new_order AFTER INSERT ON sepa_items
BEGIN INSERT INTO changed_references VALUES (NEW.reference); END;
CREATE TRIGGER mark_deleted_order AFTER DELETE ON sepa_items
BEGIN INSERT INTO changed_references VALUES (OLD.reference); END;
CREATE TRIGGER mark_new_state AFTER INSERT ON order_states
BEGIN INSERT INTO changed_references VALUES (NEW.reference); END;
CREATE TRIGGER mark_withdrawn_batch AFTER UPDATE ON sepa_batches WHEN NEW.state = 'withdrawn'
BEGIN INSERT INTO changed_references SELECT reference FROM sepa_items WHERE batch_id = NEW.id; END;
-- A second format of a statement can add the ids or the return reason of a known row.
CREATE TRIGGER mark_completed_row AFTER UPDATE ON bank_entries BEGIN
    INSERT INTO changed_references SELECT reference FROM account_entries WHERE voucher_id = NEW.id;
END;
-- A bill without a document can end the wait for a replacement.
CREATE TRIGGER mark_new_bill AFTER INSERT ON bills BEGIN
    INSERT INTO changed_accounts SELECT NEW.member_id WHERE NEW.member_id NOT IN changed_accounts;
END;
