"""The migration that stores who has added a manual row."""

import sqlite3
from contextlib import closing
from pathlib import Path

from gridpact.community.database import migrations


def test_the_rows_with_days_of_format_7_are_corrections():
    with closing(sqlite3.connect(":memory:")) as db:
        for path in sorted(Path(migrations.__file__).parent.glob("000[2-7]*.sql")):
            db.executescript(path.read_text("utf-8"))
        db.execute("PRAGMA user_version = 7")
        db.executemany(
            "INSERT INTO manual_rows VALUES (NULL, 'm1', 'invoice', 'Price', 5, '', 1, ?, ?)",
            [(None, None), ("2026-11-01", "2026-11-30")],
        )
        db.commit()
        migrations.apply_migrations(db)
        assert list(db.execute("SELECT is_entered FROM manual_rows ORDER BY id")) == [(1,), (0,)]
