-- Balances of bank and cash that no statement gives. They are compared, and never posted.
CREATE TABLE entered_balances (
    account TEXT NOT NULL,          -- 'cash', or a bank account as in statement_balances
    day TEXT NOT NULL,              -- The balance is that at the end of this day.
    cents INTEGER NOT NULL,
    PRIMARY KEY (account, day)
) STRICT;
