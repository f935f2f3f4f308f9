"""Invariants of the stored accounts, computed from the tables alone."""

from collections import Counter

from gridpact.community.database.connection import read_database


class AccountChecker:
    """Checks a folder's accounts, and remembers their rows for the next check."""

    def __init__(self, folder):
        self.folder, self.rows = folder, {}

    def check(self):
        with read_database(self.folder) as db:
            entries, allocations, journal = (
                [dict(row) for row in db.execute(f"SELECT * FROM {table} ORDER BY id")]  # noqa: S608
                for table in ("account_entries", "allocations", "journal")
            )
            owners = dict(db.execute("SELECT * FROM payment_references").fetchall())
        for name, rows in (("entry", entries), ("allocation", allocations)):
            earlier, self.rows[name] = self.rows.get(name, []), rows
            assert rows[: len(earlier)] == earlier, f"a stored {name} has changed"
        by_id, pairs = {entry["id"]: entry for entry in entries}, Counter()
        for row in allocations:
            pairs[row["debit_id"], row["credit_id"]] += row["cents"]
        open_cents = {entry["id"]: entry["cents"] for entry in entries}
        for (debit, credit), cents in pairs.items():
            assert cents >= 0, "more was taken back than was allocated"
            assert owners[by_id[debit]["reference"]] == owners[by_id[credit]["reference"]]
            assert not cents or by_id[debit]["cents"] > 0 > by_id[credit]["cents"]
            open_cents[debit] -= cents
            open_cents[credit] += cents
        balances, sides = Counter(), set()
        for key, cents in open_cents.items():
            reference = by_id[key]["reference"]
            assert cents * by_id[key]["cents"] >= 0, "allocations exceed an entry"
            assert (reference, -cents > 0) not in sides or not cents, "a payment is not allocated"
            sides |= {(reference, cents > 0)} if cents else set()
            balances[owners[reference]] += cents
        for row in journal:
            if row["reference"]:
                sign = 1 if row["debit"] == "members" else -1
                balances[owners[row["reference"]]] -= sign * row["cents"]
        assert not any(balances.values()), "open amounts differ from the journal"
