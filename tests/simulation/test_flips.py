"""`audit_ledger` detects every meaningful change to a ledger's folder.

One small ledger with every type of row is built once. Each case changes a bit, value, row, type or
file byte in a copy, and audits that copy. Control cases check that meaningless changes are not
reported.
"""

import asyncio
import json
import re
import shutil
import sqlite3
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass, replace
from pathlib import Path
from random import Random

import pytest
from tests.support.searches import search, sized

from gridpact.core.errors import InputError, StoreError
from gridpact.core.model import OPERATOR, Phase, Side, Verdict
from gridpact.lab.workload import (
    MARKET,
    NEVER_S,
    VALIDATORS,
    Signed,
    Workload,
    send,
    start_of,
)
from gridpact.ledger.app.genesis_files import genesis_from_json
from gridpact.ledger.rules.transactions import (
    Deposit,
    GrantRole,
    Kind,
    MoneyPayload,
    MovePhase,
    OrderPayload,
    PlaceOrder,
    RotateKey,
)
from gridpact.node import EmbeddedEngine, LedgerStore, audit_ledger
from gridpact.node.engine.signature_worker import verify_signature
from gridpact.node.verification.audit import AuditReport

pytestmark = search

FLIPS = sized(24, 408)
"""Number of random single-bit flips in rows; each costs one audit."""
BYTE_FLIPS, VALUE_FLIPS = sized((20, 24), (120, 160))
GENESIS_FLIPS = sized(40, 150)

KEYS = {
    "meta": ("key",),
    "blocks": ("height",),
    "transactions": ("seq",),
    "events": ("seq",),
    "state": ("key",),
    "private_state": ("key",),
    "private_payloads": ("seq",),
    "private_documents": ("series", "idx"),
}
"""Primary key columns of the tables that an audit verifies. No hash covers `written_by`, so its
plausibility checks have separate tests."""

Value = int | str | bytes | float | None


@dataclass(frozen=True)
class BaseLedger:
    """The ledger that all cases start from."""

    folder: Path
    shorter: Path
    """Folder of the same ledger without its last block."""
    root: str
    """Hash of the last record."""


class InThisProcess:
    """Verifies signatures in-process and caches the results across this module's audits."""

    known: dict[tuple[bytes, bytes, bytes], bool] = {}  # noqa: RUF012 - shared on purpose

    async def verify(self, checks: Sequence[tuple[bytes, bytes, bytes]]) -> list[bool]:
        for check in checks:
            if check not in self.known:
                self.known[check] = verify_signature(*check)
        return [self.known[check] for check in checks]

    async def close(self) -> None:
        """Do nothing, because there is no worker to stop."""


@pytest.fixture(autouse=True)
def quick_checks(monkeypatch: pytest.MonkeyPatch) -> None:
    """Avoid starting a worker for each of a thousand audits, which would dominate the run time."""
    monkeypatch.setattr(
        "gridpact.node.verification.audit.VerifierProcess", lambda _: InThisProcess()
    )


def rejected_transactions(load: Workload) -> list[Signed]:
    """Return transactions that are rejected and only consume their nonce."""
    payload = OrderPayload(Side.BID, 200_000, 1_000, 100_000, 0)
    sent = [
        load.sign(member, Kind.ORDER, PlaceOrder(MARKET, start_of(9)), payload)
        for member in load.members[:2]
    ]
    return [*sent, load.sign(load.members[0], Kind.DEPOSIT, Deposit("x", 0), MoneyPayload(1, ""))]


def batches(load: Workload) -> list[list[Signed]]:
    """Return batches that leave final, cleared and open slots, and deferred transactions."""
    result = load.opening(5)
    result += [load.orders(28), load.cancels(3) + load.withdrawals(2), rejected_transactions(load)]
    result += [[load.move(phase, 0, 4)] for phase in (Phase.CLOSED, Phase.CLEARED)]
    result += [[load.move(Phase.DELIVERED, 0, 3)], load.readings(0, 3)]
    result += [[load.move(phase, 0, 3)] for phase in (Phase.METERED, Phase.SETTLED)]
    result += [load.readings(1, 2, version=2), [load.move(Phase.FINAL, 0, 2)]]
    member = load.members[3]
    claims = [
        load.sign(OPERATOR, Kind.GRANT_ROLE, GrantRole(member, 64, 1, 5)),
        load.sign(OPERATOR, Kind.DEPOSIT, Deposit(member, 6), MoneyPayload(7, "late")),
        load.sign(member, Kind.ROTATE_KEY, RotateKey(load.keys.pair("new")[0], 8)),
    ]
    asked = MovePhase(MARKET, load.phase + 1, Phase.OPEN, start_of(9), 1, NEVER_S)
    endorsement = load.sign(VALIDATORS[0], Kind.PHASE, asked)
    result += [load.tariffs(5, 1) + load.withdrawals(3) + claims, load.orders(4), [endorsement]]
    return result


async def write(store: LedgerStore, transactions: Sequence[Sequence[Signed]]) -> None:
    engine = await EmbeddedEngine.start(store, lambda: NEVER_S)
    try:
        for signed in transactions:
            verdicts = await send(engine, signed)
            assert Verdict.BAD_SIGNATURE not in verdicts
    finally:
        await engine.close()


@pytest.fixture(scope="module")
def built(tmp_path_factory: pytest.TempPathFactory) -> BaseLedger:
    home = tmp_path_factory.mktemp("flips")
    load = Workload(5, 6)
    *first, last = batches(load)
    asyncio.run(write(LedgerStore.create(home / "ledger", load.genesis), first))
    shutil.copytree(home / "ledger", home / "shorter")
    asyncio.run(write(LedgerStore.open(home / "ledger"), [last]))
    report = audit_ledger(home / "ledger")
    assert report.violations == []
    assert report.height > 15
    return BaseLedger(home / "ledger", home / "shorter", report.record_hash)


@pytest.fixture
def copy(built: BaseLedger, tmp_path: Path) -> Iterator[Callable[[], Path]]:
    """Yield a function that makes a fresh copy of the ledger, so that cases are isolated.

    At teardown, an unchanged copy must still pass the audit.
    """
    made = 0

    def fresh() -> Path:
        nonlocal made
        made += 1
        shutil.rmtree(tmp_path / f"copy-{made - 1}", ignore_errors=True)
        return shutil.copytree(built.folder, tmp_path / f"copy-{made}")

    yield fresh
    assert audit_errors(fresh()) == ""


def audit_errors(folder: Path) -> str:
    """Return the audit's violations or error; any other exception fails the test."""
    try:
        return "; ".join(audit_ledger(folder).violations)
    except (InputError, StoreError) as error:
        return str(error)


def rows(folder: Path) -> dict[str, list[tuple[Value, ...]]]:
    """All rows of all tables."""
    with closing(sqlite3.connect(folder / "ledger.sqlite")) as db:
        return {t: db.execute(f"SELECT * FROM {t}").fetchall() for t in KEYS}  # noqa: S608


def columns(folder: Path) -> dict[str, list[str]]:
    with closing(sqlite3.connect(folder / "ledger.sqlite")) as db:
        return {t: [row[1] for row in db.execute(f"PRAGMA table_info({t})")] for t in KEYS}


def change(folder: Path, statement: str, values: Sequence[Value]) -> bool:
    """Execute one statement; return False if a database constraint rejects it."""
    with closing(sqlite3.connect(folder / "ledger.sqlite", isolation_level=None)) as db:
        db.execute("PRAGMA synchronous = OFF")
        try:
            db.execute(statement, values)
        except sqlite3.IntegrityError:
            return False
        return True


def flip_bit(value: Value, rng: Random) -> Value:
    """Return the value with one bit flipped, or a zero byte if it is empty."""
    if isinstance(value, int):
        bit = rng.randrange(63)
        return value ^ (1 << bit) if rng.random() < 0.9 else -value - 1
    if isinstance(value, bytes):
        if not value:
            return b"\x00"
        changed = bytearray(value)
        changed[rng.randrange(len(value))] ^= 1 << rng.randrange(8)
        return bytes(changed)
    if isinstance(value, str):
        index = rng.randrange(len(value))
        other = chr(ord(value[index]) ^ (1 << rng.randrange(7)))
        return value[:index] + other + value[index + 1 :]
    raise TypeError(value)


def where(table: str) -> str:
    return " AND ".join(f"{key} = ?" for key in KEYS[table])


def identity(table: str, names: Sequence[str], row: Sequence[Value]) -> list[Value]:
    return [row[names.index(key)] for key in KEYS[table]]


def test_ledger_has_rows_of_every_sort(built: BaseLedger) -> None:
    """The other tests rely on this coverage."""
    content = rows(built.folder)
    assert all(content.values())
    state = {str(key).partition("/")[0] for key, *_ in content["state"]}
    assert state == {
        "calendar",
        "clock",
        "party",
        "metering",
        "system",
        "slot",
        "shared",
        "endorsement",
    }
    private = {str(key).partition("/")[0] for key, *_ in content["private_state"]}
    assert private == {
        "claim",
        "secret",
        "account",
        "bill",
        "credit",
        "orders",
        "contracts",
        "readings",
    }
    verdicts = {row[4] for row in content["transactions"]}
    assert {Verdict.ACCEPTED, Verdict.UNKNOWN_SLOT, Verdict.ROLE_MISSING} <= verdicts


def test_every_flipped_bit_is_found(built: BaseLedger, copy: Callable[[], Path]) -> None:
    """One random bit of one random column of one random row, table by table."""
    rng = Random(1)
    content, names = rows(built.folder), columns(built.folder)
    tables = list(KEYS)
    missed = []
    done = 0
    while done < FLIPS:
        table = tables[done % len(tables)]
        row = rng.choice(content[table])
        index = rng.randrange(len(row))
        name, value = names[table][index], flip_bit(row[index], rng)
        statement = f"UPDATE {table} SET {name} = ? WHERE {where(table)}"  # noqa: S608
        folder = copy()
        if not change(folder, statement, [value, *identity(table, names[table], row)]):
            continue
        done += 1
        if not audit_errors(folder):
            missed.append(f"{table}.{name} of {row[0]!r}: {row[index]!r} became {value!r}")
    assert not missed, "\n".join(missed)


@pytest.mark.parametrize("table", list(KEYS))
def test_every_missing_row_is_found(
    table: str, built: BaseLedger, copy: Callable[[], Path]
) -> None:
    rng = Random(2)
    names = columns(built.folder)[table]
    some = rows(built.folder)[table]
    for row in rng.sample(some, min(sized(3, 8), len(some))):
        folder = copy()
        assert change(
            folder,
            f"DELETE FROM {table} WHERE {where(table)}",  # noqa: S608
            identity(table, names, row),
        )
        assert audit_errors(folder), row


@pytest.mark.parametrize("table", [table for table in KEYS if table != "meta"])
def test_every_surplus_row_is_found(
    table: str, built: BaseLedger, copy: Callable[[], Path]
) -> None:
    """A copy of a row under a new identity, at the end or in between."""
    rng = Random(3)
    names = columns(built.folder)[table]
    some = rows(built.folder)[table]
    index = names.index(KEYS[table][-1])
    last = max(number for row in some if isinstance(number := row[index], int | str))
    for row in rng.sample(some, min(sized(2, 6), len(some))):
        more = list(row)
        more[index] = last + rng.choice([1, 2, 1000]) if isinstance(last, int) else last + "0"
        marks = ", ".join("?" * len(more))
        folder = copy()
        assert change(folder, f"INSERT INTO {table} VALUES ({marks})", more)  # noqa: S608
        assert audit_errors(folder), row


@pytest.mark.parametrize("table", [table for table in KEYS if table != "meta"])
def test_every_swap_of_two_rows_is_found(
    table: str, built: BaseLedger, copy: Callable[[], Path]
) -> None:
    """Two rows exchange all columns except their primary keys."""
    rng = Random(4)
    names = columns(built.folder)[table]
    some = rows(built.folder)[table]
    rest = [name for name in names if name not in KEYS[table]]
    tried = 0
    while tried < sized(2, 8):
        first, second = rng.sample(some, 2)
        values = [[row[names.index(name)] for name in rest] for row in (first, second)]
        if values[0] == values[1]:
            continue
        tried += 1
        assignment = ", ".join(f"{name} = ?" for name in rest)
        folder = copy()
        statement = f"UPDATE {table} SET {assignment} WHERE {where(table)}"  # noqa: S608
        assert change(folder, statement, [*values[1], *identity(table, names, first)])
        assert change(folder, statement, [*values[0], *identity(table, names, second)])
        assert audit_errors(folder), (first, second)


@pytest.mark.parametrize("table", list(KEYS))
def test_values_of_another_type_are_found(
    table: str, built: BaseLedger, copy: Callable[[], Path]
) -> None:
    """SQLite allows any type in any column; the audit must report that without crashing."""
    rng = Random(5)
    names = columns(built.folder)[table]
    some = rows(built.folder)[table]
    for name in names:
        for other in (7, 1.5, "text", b"bytes", b"\xff"):
            row = rng.choice(some)
            if type(other) is type(row[names.index(name)]):
                continue
            cast = "CAST(? AS TEXT)" if other == b"\xff" else "?"
            statement = f"UPDATE {table} SET {name} = {cast} WHERE {where(table)}"  # noqa: S608
            folder = copy()
            try:
                done = change(folder, statement, [other, *identity(table, names, row)])
            except sqlite3.OperationalError:  # An INTEGER PRIMARY KEY accepts no other type.
                done = False
            if done:
                assert audit_errors(folder), f"{name} = {other!r} of {row}"


@pytest.mark.parametrize("table", ["transactions", "events"])
def test_row_numbers_have_no_gaps(table: str, built: BaseLedger, copy: Callable[[], Path]) -> None:
    """The next block would continue from a huge row number, which makes the ledger unusable."""
    last = rows(built.folder)[table][-1][0]
    for number in (2**62, -1):
        folder = copy()
        change(folder, f"UPDATE {table} SET seq = ? WHERE seq = ?", [number, last])  # noqa: S608
        assert audit_errors(folder), number


def behind_the_index(folder: Path, statement: str) -> None:
    """Change a table while SQLite does not know that it has an index on the heights."""
    database = folder / "ledger.sqlite"
    index = "FROM sqlite_schema WHERE name = 'transactions_by_height'"
    for step in (
        f"CREATE TABLE kept AS SELECT * {index}; PRAGMA writable_schema = ON; DELETE {index}",
        statement,
        "PRAGMA writable_schema = ON; INSERT INTO sqlite_schema SELECT * FROM kept",
        "DROP TABLE kept",
    ):
        db = sqlite3.connect(database, isolation_level=None)
        db.executescript(step)
        db.close()


def test_index_that_differs_from_its_table_is_found(
    built: BaseLedger, copy: Callable[[], Path]
) -> None:
    """Blocks are read through an index, which may disagree with the table's rows."""
    folder = copy()
    behind_the_index(folder, "UPDATE transactions SET height = 3 WHERE seq = 60")
    assert rows(folder)["transactions"] != rows(built.folder)["transactions"]
    assert audit_errors(folder)


@pytest.mark.parametrize(
    "statement",
    [
        "CREATE TABLE surplus (value BLOB)",
        "CREATE VIEW surplus AS SELECT * FROM state",
        "CREATE TRIGGER surplus AFTER INSERT ON events BEGIN DELETE FROM events; END",
        "DROP INDEX transactions_by_id",
        "ALTER TABLE state ADD COLUMN surplus BLOB",
        "INSERT INTO meta VALUES ('surplus', 1)",
    ],
)
def test_changed_schema_is_found(statement: str, copy: Callable[[], Path]) -> None:
    """A trigger, for instance, would alter the rows that the next block stores."""
    folder = copy()
    assert change(folder, statement, [])
    assert audit_errors(folder)


def test_every_table_is_audited_or_explicitly_exempt(built: BaseLedger) -> None:
    with closing(sqlite3.connect(built.folder / "ledger.sqlite")) as db:
        tables = {name for (name,) in db.execute("SELECT name FROM sqlite_master WHERE sql > ''")}
    of_a_base = {"base", "base_state", "private_base_state", "first_state", "annual_totals"}
    indexes = {"transactions_by_id", "transactions_by_height"}
    assert tables - indexes == {*KEYS, *of_a_base, "written_by"}


@pytest.mark.parametrize(
    "statement",
    [
        "UPDATE written_by SET version = x'302e31'",
        "UPDATE written_by SET version = 'a newer one'",
        "UPDATE written_by SET version = ''",
        "UPDATE written_by SET first_height = 0",
        "UPDATE written_by SET first_height = 1000",
        "INSERT INTO written_by VALUES (-1, '0.1.0')",
        "ALTER TABLE written_by ADD COLUMN surplus BLOB",
    ],
)
def test_implausible_writer_versions_are_reported(statement: str, copy: Callable[[], Path]) -> None:
    folder = copy()
    assert change(folder, statement, [])
    assert audit_errors(folder)


@pytest.mark.parametrize(
    "statement",
    [
        "UPDATE written_by SET version = '0.1.1'",
        "UPDATE written_by SET first_height = 2",
        "INSERT INTO written_by VALUES (3, '0.0.9')",
        "DELETE FROM written_by",
        "DROP TABLE written_by",
    ],
)
def test_plausible_writer_versions_are_accepted(
    statement: str, built: BaseLedger, copy: Callable[[], Path]
) -> None:
    """No other data records which version wrote the ledger, and nothing depends on it."""
    folder = copy()
    assert change(folder, statement, [])
    before, after = audit_ledger(built.folder), audit_ledger(folder)
    assert after.written_by != before.written_by
    assert replace(after, written_by=before.written_by) == before


def test_missing_last_block_needs_an_expected_root(built: BaseLedger) -> None:
    """A truncated ledger is valid unless the auditor knows its expected root."""
    assert audit_ledger(built.shorter).ok
    report = audit_ledger(built.shorter, expected_root=built.root)
    assert len(report.violations) == 1
    assert built.root in report.violations[0]
    assert audit_ledger(built.folder, expected_root=built.root.upper()).ok


def test_block_deleted_with_its_rows_is_found(built: BaseLedger, copy: Callable[[], Path]) -> None:
    """The last block is removed without rolling back the state."""
    folder = copy()
    height = max(row[0] for row in rows(built.folder)["blocks"])  # type: ignore[type-var]
    for statement in (
        "DELETE FROM private_payloads WHERE seq IN (SELECT seq FROM transactions WHERE height = ?)",
        "DELETE FROM transactions WHERE height = ?",
        "DELETE FROM events WHERE height = ?",
        "DELETE FROM blocks WHERE height = ?",
    ):
        assert change(folder, statement, [height])
    assert audit_errors(folder)


def test_genesis_file_may_be_written_differently(
    built: BaseLedger, copy: Callable[[], Path]
) -> None:
    folder = copy()
    path = folder / "genesis.json"
    value = json.loads(path.read_bytes())
    for text in (
        json.dumps(value),
        json.dumps(value, indent=7, sort_keys=True),
        "\n\t " + json.dumps(dict(reversed(value.items())), separators=(" ,", " : ")) + "\r\n",
    ):
        path.write_text(text)
        assert audit_ledger(folder, expected_root=built.root).violations == []


def test_every_changed_value_of_the_genesis_file_is_found(
    built: BaseLedger, copy: Callable[[], Path]
) -> None:
    """Flips that change no value, such as those in whitespace, must not be reported."""
    rng = Random(6)
    good = (built.folder / "genesis.json").read_bytes()
    genesis = genesis_from_json(good, "good")
    changed = 0
    for _ in range(GENESIS_FLIPS):
        data = flip_bit(good, rng)
        assert isinstance(data, bytes)
        folder = copy()
        (folder / "genesis.json").write_bytes(data)
        try:
            same = genesis_from_json(data, "flipped") == genesis
        except InputError:
            same = False
        assert bool(audit_errors(folder)) != same, data
        changed += not same
    assert changed > GENESIS_FLIPS // 2


def read_as_before(folder: Path, content: dict[str, list[tuple[Value, ...]]]) -> bool:
    """Return whether all rows equal `content`."""
    try:
        return rows(folder) == content
    except sqlite3.DatabaseError:
        return False


def test_flipped_bytes_of_the_file_never_pass_as_another_ledger(
    built: BaseLedger, copy: Callable[[], Path]
) -> None:
    """Any bit flip in the database file is either reported or leaves every row unchanged."""
    rng = Random(7)
    content = rows(built.folder)
    good = (built.folder / "ledger.sqlite").read_bytes()
    detected = 0
    for _ in range(BYTE_FLIPS):
        data = flip_bit(good, rng)
        assert isinstance(data, bytes)
        folder = copy()
        (folder / "ledger.sqlite").write_bytes(data)
        if audit_errors(folder):
            detected += 1
        else:
            assert read_as_before(folder, content)
    assert detected > BYTE_FLIPS // 4


def test_flipped_bytes_inside_values_are_found(built: BaseLedger, copy: Callable[[], Path]) -> None:
    """Flip bits where a table or index stores a record, envelope, salt, key or bill line."""
    rng = Random(8)
    content = rows(built.folder)
    good = (built.folder / "ledger.sqlite").read_bytes()
    detected = 0
    for turn in range(VALUE_FLIPS):
        some = content[list(KEYS)[turn % len(KEYS)]]
        values = [value for value in rng.choice(some) if isinstance(value, bytes | str)]
        value = rng.choice([value for value in values if value])
        piece = (value.encode() if isinstance(value, str) else value)[:24]
        offsets = [match.start() for match in re.finditer(re.escape(piece), good)]
        if not offsets:  # The value is split across pages at this point.
            continue
        data = bytearray(good)
        data[rng.choice(offsets) + rng.randrange(len(piece))] ^= 1 << rng.randrange(8)
        folder = copy()
        (folder / "ledger.sqlite").write_bytes(data)
        if audit_errors(folder):
            detected += 1
        else:
            assert read_as_before(folder, content), value
    assert detected > VALUE_FLIPS // 2


def test_audit_only_reads(built: BaseLedger, copy: Callable[[], Path]) -> None:
    folder = copy()
    before = {path.name: path.read_bytes() for path in folder.iterdir()}
    report = audit_ledger(folder)
    assert isinstance(report, AuditReport)
    assert report.ok
    after = {path.name: path.read_bytes() for path in folder.iterdir()}
    assert {name: after[name] for name in before} == before
    assert set(after) - set(before) <= {"ledger.sqlite-wal", "ledger.sqlite-shm"}
