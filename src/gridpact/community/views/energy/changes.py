"""Detection of the days that new blocks or settings have changed."""

from collections.abc import Iterable
from datetime import date
from sqlite3 import Connection

import msgspec

from gridpact.community.billing.bill_items import get_day
from gridpact.community.demo_guard import is_demo
from gridpact.community.views.energy.cache import VERSION
from gridpact.community.views.energy.device_days import is_measured
from gridpact.community.views.energy.totals import OfficeTerms, describe_terms
from gridpact.core.codec import decode, sha256
from gridpact.core.model import BillLine, Phase, SlotState
from gridpact.core.version import __version__
from gridpact.ledger.app.transaction_types import KINDS
from gridpact.ledger.days.overrides import OverrideDevices
from gridpact.ledger.days.trading import day_prices_key
from gridpact.ledger.days.types import (
    BillDay,
    EndDay,
    ReportDay,
    SetMembership,
    SettleDay,
    SettleGridDay,
    SettleTimedDay,
    day_key,
)
from gridpact.ledger.kernel.envelope import Envelope
from gridpact.ledger.kernel.key_parts import parse_bill_key, parse_last_part
from gridpact.ledger.rules.keys import claim_key, slot_carbon_key
from gridpact.ledger.rules.terms import is_date
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.succession.types import IMPORT
from gridpact.node.storage.predecessors import list_predecessors
from gridpact.node.storage.store import LedgerStore
from gridpact.operations.view import StoreView, read_ledger

_DAY_BODIES = (
    ReportDay,
    OverrideDevices,
    SettleDay,
    SettleTimedDay,
    SettleGridDay,
    BillDay,
    EndDay,
)
_DAY_KINDS = {kind for kind, rule in KINDS.items() if rule.body in _DAY_BODIES}
_UNBILLED_DAYS = "unbilled"
"""Placeholder for all unbilled trading days, which a membership change affects immediately.

Other days change only when they are settled again.
"""
_read_envelope = msgspec.msgpack.Decoder(Envelope).decode


class ForeignCacheError(Exception):
    """The cache is of another ledger, is ahead of this one, or has an erased member's data."""


def follow_ledger(db: Connection, view: StoreView) -> None:
    """Mark the days as stale that have changed since the last call.

    Raises:
        ForeignCacheError: the cache has to be deleted.
    """
    store = view.store
    base = store.base()
    closed = view.keys("closure/")
    traits = VERSION, __version__, base and base.height, closed, view.value(IMPORT)
    identity = sha256(repr(traits).encode()).hex()
    position = db.execute("SELECT identity, height, record, open_slot FROM position").fetchone()
    if position is None:
        # Every settled day is stale, so old transactions matter only if they are still pending.
        height, open_slot = 0 if view.keys("claim/") else store.height(), ""
        _mark_stale(db, map(parse_last_part, view.keys("day/")))
    else:
        known_identity, height, record, open_slot = position
        if (known_identity, record) != (identity, store.record_bytes(height) or b""):
            raise ForeignCacheError
        if height == store.height():
            return
    _follow_transactions(db, view, height)
    open_slot = _follow_slots(db, view, open_slot)
    height = store.height()
    db.execute("DELETE FROM position")
    row = identity, height, store.record_bytes(height) or b"", open_slot
    db.execute("INSERT INTO position VALUES (?, ?, ?, ?)", row)


def index_reports(db: Connection, store: LedgerStore) -> None:
    """Index the transactions with readings, which are their only copy once a day has ended."""
    (height,) = db.execute("SELECT height FROM reports_position").fetchone() or (None,)
    if height is None:
        for folder in reversed(list(list_predecessors(store.folder, store.genesis))):
            with read_ledger(folder) as frozen:
                _index_reports(db, frozen.store, 0, folder.name)
    if height != store.height():
        _index_reports(db, store, height or 0, "")
        db.execute("DELETE FROM reports_position")
        db.execute("INSERT INTO reports_position VALUES (?)", (store.height(),))


def _index_reports(db: Connection, store: LedgerStore, after_height: int, ledger: str) -> None:
    for seq, data in store.accepted_envelopes(after_height):
        envelope = _read_envelope(data)
        if KINDS[envelope.kind].body is ReportDay:
            body = decode(ReportDay, envelope.public)
            row = body.day, body.participant, seq, envelope.kind == Kind.MARKED_DAY_ENERGY, ledger
            db.execute("REPLACE INTO reports VALUES (?, ?, ?, ?, ?)", row)


def _follow_transactions(db: Connection, view: StoreView, after_height: int) -> None:
    market, days = view.genesis.markets[0].market, set()
    claims = dict(db.execute("SELECT key, day FROM claims"))
    for _, data in view.store.accepted_envelopes(after_height):
        envelope = _read_envelope(data)
        if KINDS[envelope.kind].body is SetMembership:
            claims[claim_key(envelope.sender, envelope.nonce)] = _UNBILLED_DAYS
        if envelope.kind not in _DAY_KINDS:
            continue
        body = decode(KINDS[envelope.kind].body, envelope.public)
        if not isinstance(body, _DAY_BODIES) or body.market != market:
            continue
        if isinstance(body, ReportDay):
            days.add(body.day)
        else:
            claims[claim_key(envelope.sender, envelope.nonce)] = body.day
    # A deferred transaction changes its day at the next barrier, which may be in a later block.
    pending = set(view.keys("claim/")) if claims else set()
    db.execute("DELETE FROM claims")
    db.executemany(
        "INSERT INTO claims VALUES (?, ?)", [c for c in claims.items() if c[0] in pending]
    )
    days.update(day for key, day in claims.items() if key not in pending)
    if _UNBILLED_DAYS in days:
        traded = view.list_names(day_prices_key(market, ""))
        days.update(day for day in traded if view.value(day_key(market, day)) is None)
    _mark_stale(db, days)


def _follow_slots(db: Connection, view: StoreView, open_slot: str) -> str:
    """Mark the days of changed market slots as stale, scanning from the key `open_slot` on.

    Return the key of the first slot that is not final, at which the next scan starts.
    """
    market = view.genesis.markets[0].market
    prefix, first_open = f"slot/{market}/", None
    shows_devices = is_demo(view.store.folder.parent)
    for key, data in view.store.public_rows(open_slot or prefix, f"{prefix}\x7f"):
        slot, start_s, open_slot = decode(SlotState, data), int(key.removeprefix(prefix)), key
        if slot.phase < Phase.FINAL and first_open is None:
            first_open = key
        if slot.phase >= Phase.SETTLED or (shows_devices and is_measured(view, start_s, slot)):
            state = data + bytes([view.value(slot_carbon_key(market, start_s)) is not None])
            query = "SELECT state FROM market_slots WHERE start_s = ?"
            if db.execute(query, (start_s,)).fetchone() != (state,):
                day = slot.tariff.billing_day
                db.execute("REPLACE INTO market_slots VALUES (?, ?, ?)", (start_s, day, state))
                _mark_stale(db, [day])
    return first_open or open_slot


def follow_office(db: Connection, office: OfficeTerms | None) -> None:
    """Mark the days as stale whose savings were computed with other prices or tax rates."""
    days = db.execute("SELECT day, terms FROM days WHERE NOT is_stale").fetchall()
    _mark_stale(
        db, (d for d, terms in days if terms != describe_terms(office, date.fromisoformat(d)))
    )
    known = dict(db.execute("SELECT member, vat FROM members"))
    for member, vat in office.vat.items() if office else ():
        if known.get(member) != str(vat):
            db.execute("REPLACE INTO members VALUES (?, ?)", (member, str(vat)))
            db.execute(
                "UPDATE days SET is_stale = 1 WHERE NOT is_stale AND EXISTS "
                "(SELECT 1 FROM member_days WHERE day = days.day AND member = ?)",
                (member,),
            )


def index_period_bills(db: Connection, view: StoreView) -> None:
    """Index the new lines of the periods' bills by day, for the days that have ended."""
    known = dict(db.execute("SELECT key, lines FROM bills"))
    for key in view.keys("bill/"):
        member, period = parse_bill_key(key)
        if is_date(period) or not (documents := view.store.documents(key, known.get(key, 0))):
            continue
        lines = ((decode(BillLine, document.data), document.data) for document in documents)
        db.executemany(
            "INSERT INTO bill_lines VALUES (?, ?, ?)",
            # Closing adds fees and taxes as lines without a day.
            [(str(get_day(line)), member, data) for line, data in lines if line.slot_start_s],
        )
        db.execute("REPLACE INTO bills VALUES (?, ?)", (key, documents[-1].index + 1))


def _mark_stale(db: Connection, days: Iterable[str]) -> None:
    db.executemany(
        "INSERT INTO days (day) VALUES (?) ON CONFLICT DO UPDATE SET is_stale = 1",
        [(day,) for day in days if is_date(day)],
    )
