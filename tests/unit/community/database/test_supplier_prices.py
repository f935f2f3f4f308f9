"""The migration that gives the prices of members' suppliers a first day."""

import sqlite3
from contextlib import closing
from datetime import date
from pathlib import Path

from gridpact.community.database import migrations


def test_the_prices_of_format_8_hold_on_all_days():
    with closing(sqlite3.connect(":memory:")) as db:
        for path in sorted(Path(migrations.__file__).parent.glob("000[2-8]*.sql")):
            db.executescript(path.read_text("utf-8"))
        db.execute("PRAGMA user_version = 8")
        db.execute("PRAGMA foreign_keys = OFF")
        db.execute("INSERT INTO supplier_prices VALUES ('m1', 285000, NULL), ('m2', NULL, 0)")
        db.commit()
        migrations.apply_migrations(db)
        assert list(db.execute("SELECT * FROM supplier_prices")) == [
            ("m1", date.min.isoformat(), 285_000, None, "", "", 0, "feed_in"),
            ("m2", date.min.isoformat(), None, 0, "", "", 0, "retail"),
        ]
