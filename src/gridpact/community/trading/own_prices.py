"""The ledger's records of the prices of members' own suppliers.

The office's database has the prices as members enter them, and the records follow from it. The
office's agents sign a record again whenever it differs, so a crash, a move and a new VAT rate need
no steps of their own. After a restore, the ledger's record can be the newer one, and then stays.
"""

from datetime import date
from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.community.database.supplier_prices import read_supplier_history
from gridpact.community.database.versions import read_version
from gridpact.community.members.directory import read_people
from gridpact.community.office import MARKET, SETTINGS, send_with_shared_keys
from gridpact.community.settings import get_status_on, read_settings
from gridpact.community.tariffs.own_vat import convert_retail, remove_vat
from gridpact.community.tariffs.own_windows import format_own_windows, merge_windows
from gridpact.community.tariffs.prices import cents_text
from gridpact.community.trading.agents import may_sign_for, open_author
from gridpact.core.errors import InputError
from gridpact.ledger.governance.types import ProposalStatus, list_proposals
from gridpact.ledger.rules.own_prices import (
    NO_OWN_PRICES,
    OwnPrices,
    SetOwnPrices,
    do_prices_bind,
    find_first_unopened_day,
    own_prices_key,
)
from gridpact.ledger.rules.terms import TermsHistory, terms_key
from gridpact.ledger.rules.time_of_day import TimeOfDay
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.client.submitter import TransactionRequest
from gridpact.operations.local_clock import build_clock

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.community.database.supplier_prices import SupplierPrices
    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.community.settings import Settings
    from gridpact.ledger.rules.terms import MarketTerms
    from gridpact.node.signer.keyfile import SigningKey
    from gridpact.operations.view import LedgerView


def format_supplier_prices(prices: SupplierPrices) -> dict[str, str]:
    """Return `retail` and `feed_in` as people enter them; the community's price is empty."""
    texts = {}
    for key, price, windows in (
        ("retail", prices.retail_micro_per_kwh, prices.retail_windows),
        ("feed_in", prices.feed_in_micro_per_kwh, prices.feed_in_windows),
    ):
        parts = ("" if price is None else cents_text(price), format_own_windows(windows))
        texts[key] = "; ".join(filter(None, parts))
    return texts


def find_next_day(view: LedgerView) -> date | None:
    """Return the day from which a record that is signed now holds; None if nobody trades."""
    history = view.get(terms_key(MARKET), TermsHistory)
    if history is None or not history.terms[0].has_trading:
        return None
    return date.fromisoformat(find_first_unopened_day(view, MARKET) or history.terms[0].first_day)


def find_binding_terms(view: LedgerView, *, with_proposals: bool = False) -> MarketTerms | None:
    """Return the first terms under which a record that is signed now binds, or None.

    Args:
        with_proposals: whether undecided proposals count, since a day can open in the very block
            that enacts one.
    """
    history = view.get(terms_key(MARKET), TermsHistory)
    if history is None or (day := find_next_day(view)) is None:
        return None
    coming = history.terms[history.terms.index(history.on(day.isoformat())) :]
    for proposal in list_proposals(view):
        if with_proposals and proposal.outcome == ProposalStatus.OPEN:
            coming += proposal.request.changes.terms
    return next(filter(do_prices_bind, coming), None)


def find_binding_day(office: Office, person: Person) -> date | None:
    """Return the day from which prices that the office enters now bind; None if they do not."""
    terms = find_binding_terms(office.view)
    if terms is None or not may_sign_for(office, person):
        return None
    return max(date.fromisoformat(terms.first_day), find_next_day(office.view) or date.min)


def build_record(
    settings: Settings, terms: MarketTerms, person: Person, prices: SupplierPrices, day: date
) -> OwnPrices:
    """Return the record of a member's prices for a day.

    Raises:
        InputError: the tax profile has no rate on that day.
        ValueError: the prices have windows, and the clocks follow no yearly rule.
    """
    windows = merge_windows(prices.retail_windows, prices.feed_in_windows)
    time_of_day = None
    if windows:
        clock = build_clock(terms.time_zone, date.fromisoformat(terms.first_day))
        time_of_day = TimeOfDay(clock, windows)
    flat = prices.retail_micro_per_kwh, prices.feed_in_micro_per_kwh
    entered = OwnPrices(*flat, time_of_day, series=(), serial=0)
    status = get_status_on(person.member.vat_timeline, day)
    return convert_retail(entered, remove_vat, settings.get_vat_permille(day, status))


def build_records(
    folder: Path, settings: Settings, terms: MarketTerms, day: date
) -> dict[str, OwnPrices]:
    """Return the records for a day by member id, for the members that have entered prices."""
    histories = read_supplier_history(folder)
    # Prices with a later first day are signed once the day before it has opened.
    first_day = max(day, date.fromisoformat(terms.first_day))
    records = {}
    for person in read_people(folder):
        if history := histories.get(person.id):
            record = build_record(settings, terms, person, history.on(first_day), day)
            records[person.id] = replace(record, serial=history.serial)
    return records


class RecordCache:
    """The records for the next day, which a node compares with the ledger after every block."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._inputs: object = None
        self._records: dict[str, OwnPrices] = {}

    def read(self, view: LedgerView) -> dict[str, OwnPrices]:
        """Return the records by member id; there are none unless they can bind on a coming day."""
        folder, terms = self._folder, find_binding_terms(view, with_proposals=True)
        if terms is None or not read_supplier_history(folder) or not (day := find_next_day(view)):
            return {}
        try:
            inputs = day, terms, read_version(folder), (folder / SETTINGS).stat().st_mtime_ns
            if inputs != self._inputs:
                self._records = build_records(folder, read_settings(folder / SETTINGS), terms, day)
                self._inputs = inputs
        except InputError, OSError, ValueError:
            # The agents must go on trading. Commands report the fault, and `close` its effect.
            return {}
        return self._records


def read_record(view: LedgerView, member: str) -> OwnPrices:
    """Return a member's record on the ledger, or `NO_OWN_PRICES`."""
    return view.get(own_prices_key(member, MARKET), OwnPrices) or NO_OWN_PRICES


def needs_signing(view: LedgerView, member: str, record: OwnPrices) -> bool:
    """Return whether a record differs from the ledger's, and is not older than it."""
    signed = read_record(view, member)
    return record != signed and record.serial >= signed.serial


def is_entry_lost(office: Office, person: Person) -> bool:
    """Return whether the ledger has a later entry of a member's prices than the database."""
    stored = read_supplier_history(office.folder)[person.id]
    return read_record(office.view, person.id).serial > stored.serial


def sign_records(office: Office, key: SigningKey) -> None:
    """Sign the records that differ from the stored prices, if these bind on a coming day.

    Raises:
        InputError: the ledger rejected a record.
        NodeDownError: the node cannot commit.
    """
    view = office.view
    terms = find_binding_terms(view)
    if terms is None or (day := find_next_day(view)) is None:
        return
    records = build_records(office.folder, office.settings, terms, day)
    requests = [
        TransactionRequest(open_author(person, key), Kind.OWN_PRICES, SetOwnPrices(MARKET), record)
        for person in read_people(office.folder)
        if (record := records.get(person.id)) and needs_signing(view, person.id, record)
        if may_sign_for(office, person)
    ]
    if requests:
        send_with_shared_keys(office.folder, requests)
        office.read()
