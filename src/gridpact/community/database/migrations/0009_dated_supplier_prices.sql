-- The prices of a member's own supplier get a first day, because they can bind in a market.
ALTER TABLE supplier_prices RENAME TO undated_supplier_prices;

CREATE TABLE supplier_prices (
    member_id TEXT NOT NULL REFERENCES members,
    first_day TEXT NOT NULL,        -- 0001-01-01 for prices that also hold on all earlier days
    retail_micro_per_kwh INTEGER,
    feed_in_micro_per_kwh INTEGER,
    retail_windows TEXT NOT NULL,   -- such as '22:00-06:00 19; 17:00-21:00 mon-fri 42'
    feed_in_windows TEXT NOT NULL,
    serial INTEGER NOT NULL,        -- of the member's latest entry, as in its record on the ledger
    PRIMARY KEY (member_id, first_day)
) STRICT;

INSERT INTO supplier_prices
SELECT member_id, '0001-01-01', retail_micro_per_kwh, feed_in_micro_per_kwh, '', '', 0
FROM undated_supplier_prices;

DROP TABLE undated_supplier_prices;

-- Validators have hashes of a member's name, IBAN and VAT status under its salt.
CREATE TABLE identity_salts (
    member_id TEXT PRIMARY KEY REFERENCES members,
    salt BLOB NOT NULL
) STRICT;
