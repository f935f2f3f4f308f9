"""A community's folder with its settings, key, database and ledger.

A single party, `office`, registers members, reports readings, settles days and issues documents.
Anyone can audit the ledger, and an interrupted command is completed by running it again.
"""

import shlex
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import closing
from copy import copy
from dataclasses import dataclass, field
from datetime import date
from itertools import batched, filterfalse, groupby
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from gridpact.community.database.cache import cache_query
from gridpact.community.database.consistency import (
    check_against_ledger,
    has_partners,
    record_ledger_position,
)
from gridpact.community.database.invoices import select_closed_periods
from gridpact.community.database.ledger_bills import LedgerBills
from gridpact.community.database.pseudonyms import Pseudonyms, read_pseudonyms
from gridpact.community.database.timeline import TIME_ZONE, read_timeline
from gridpact.community.findings import build_stop
from gridpact.community.ledger.cache import LedgerCache
from gridpact.community.ledger.individual_prices import UnapprovedPrices, list_unapproved_prices
from gridpact.community.ledger.state import IndexedView, LedgerState
from gridpact.community.ledger.witness_rules import (
    find_keyless_witness,
    get_billed_day,
    seal_witness_key,
)
from gridpact.community.settings import CONTRACTS, Settings, read_settings
from gridpact.community.tariffs.agreed import (
    apply_price_table,
    build_price_table,
    require_table_fits,
)
from gridpact.core.codec import Wire
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Clock, Party, Verdict
from gridpact.core.text.translation import Message, Plain
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.days.trading import day_prices_key
from gridpact.ledger.days.types import Membership, ReportDay, SetMembership, SettleDay
from gridpact.ledger.limits.types import RequestApproval
from gridpact.ledger.oversight.pending import list_pending_days
from gridpact.ledger.policy.day_prices import are_prices_governed, lacks_first_prices
from gridpact.ledger.policy.prices import PriceTable, get_agreed_prices
from gridpact.ledger.rules.genesis import (
    Genesis,
    Market,
)
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.ledger.rules.keys import CLOCK, RULES, RulesInForce, claim_key, party_key
from gridpact.ledger.rules.seats import GOVERNANCE_SINCE, get_seats
from gridpact.ledger.rules.terms import TermsHistory, terms_key
from gridpact.ledger.rules.transactions import Barrier, Kind, RaiseRules
from gridpact.ledger.rules.witness import get_witness
from gridpact.markets.sharing.rules import (
    has_supply_contracts,
    sharing_rules,
)
from gridpact.node.client.submission import NONCE_RACES, pace_attempts, require_node, send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.duty_key import has_duties
from gridpact.node.engine.clock import compute_market_time_s, is_stepped
from gridpact.node.signer.keyfile import SigningKey, public_key
from gridpact.node.storage.store import LedgerStore
from gridpact.operations.view import LedgerView

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.community.tariffs.steps import TariffSteps
    from gridpact.ledger.kernel import Entry
    from gridpact.ledger.kernel.key_parts import BillKey

SETTINGS, KEY, LEDGER = "community.toml", "office-key.json", "ledger"
OFFICE, MARKET = "office", "community"
MOVE = ".move"
"""Folder in which a move to another ledger is prepared; see `community.actions.succession.move`."""
MOVE_MARKS = ("retired", "committed")
"""Names in the folder `MOVE`. If either exists, the move is committed."""
INTERVAL_S = 900
AT_ONCE = 5_000
"""Maximum number of transactions per write, so that they and their barrier fit in one block."""
_read_closed_periods = cache_query(select_closed_periods)


class Task(NamedTuple):
    """A transaction of the office."""

    kind: Kind
    body: Wire
    payload: Wire | None
    what: str
    """Description of the transaction, for the error message if it is rejected."""


def command_line(name: str, folder: Path, *more: object) -> str:
    """Format a `gridpact community` command for a message, quoted for the shell."""
    return shlex.join(["gridpact", "community", *name.split(), str(folder), *map(str, more)])


def node_command(folder: Path, genesis: Genesis) -> str:
    """Format the command that runs a community's market, which depends on its clock."""
    if is_stepped(genesis):
        return command_line("advance", folder, "DAY")
    return shlex.join(["gridpact", "node", str(folder)])


def is_moving(folder: Path) -> bool:
    """Return whether a move to another ledger is committed, but not finished."""
    return any((folder / MOVE / name).exists() for name in MOVE_MARKS)


def send_with_shared_keys(folder: Path, written: Sequence[TransactionRequest]) -> None:
    """Submit repeatable transactions whose keys a running node also signs with.

    Raises:
        InputError: the ledger rejected one of them.
    """
    problems = []
    for _ in pace_attempts():
        results, written = zip(written, send(folder / LEDGER, written), strict=True), []
        for transaction, verdict in results:
            if verdict in NONCE_RACES:
                written = [*written, transaction]
            elif verdict != Verdict.ACCEPTED:
                problems.append(_describe_rejection(transaction.author.party, verdict))
        if not written:
            break
    busy = Message("the node kept using the same key; repeat the command")
    problems += (Problem(transaction.author.party, busy, "key_busy") for transaction in written)
    if problems:
        raise InputError(problems)


def _split_after_terms(tasks: Sequence[Task]) -> list[Sequence[Task]]:
    """Return the parts of a plan that must not share a block."""
    if not any(task.kind == Kind.MEMBERSHIP for task in tasks):
        return [tasks]
    # Readings are accepted only for a member whose terms took effect in an earlier block.
    stages = groupby(tasks, lambda task: isinstance(task.body, ReportDay | SettleDay))
    return [list(stage) for _, stage in stages]


def _describe_rejection(what: str, verdict: Verdict) -> Problem:
    reason = verdict.name.replace("_", " ").lower()
    return Problem(what, Message("the ledger rejected it: {reason}", reason=reason))


def check_currency(settings: Settings, currency: str) -> None:
    """Raise InputError unless the settings have the currency of the ledger's genesis file."""
    if settings.currency != currency:
        message = Message(
            "the settings are in {wanted}, but the ledger was created in {actual}; "
            "change them back, or create a new community with --tax-profile",
            wanted=settings.currency,
            actual=currency,
        )
        raise InputError([Problem(SETTINGS, message)])


def _require_same(key: str, wanted: str, actual: str) -> None:
    if wanted != actual:
        message = Message(
            "{key} is {wanted}, but the ledger was created with {actual}; change it back",
            key=key,
            wanted=wanted,
            actual=actual,
        )
        raise InputError([Problem(SETTINGS, message)])


@dataclass(slots=True)
class Office:
    """A community's settings and the current state of its ledger."""

    folder: Path
    settings: Settings
    cache: LedgerCache = field(default_factory=LedgerCache)
    sharing_key: str = ""
    """Name of the key by which energy is shared."""
    genesis_hash: bytes = b""
    """The ledger's identifier in signatures."""
    genesis_rules: int = RULES_VERSION
    """Version of the rules with which the ledger started."""
    genesis: Genesis = field(init=False)
    header_time_s: int = 0
    """Time of the last block in Unix seconds, which is the current time of a stepped rehearsal."""
    pseudonyms: Pseudonyms = field(default_factory=Pseudonyms, repr=False)
    """The ids that the ledger has in place of metering point numbers."""
    has_only_own_bills: bool = True
    """Whether the office's records had every closed bill of the ledger when it was read."""
    is_ledger_behind: bool = False
    """Whether bank entries were just booked, but the ledger's node could not commit them."""
    _entries: LedgerState | None = None
    planned_tariffs: Mapping[str, TariffSteps] | None = None
    """In a copy for planning, the tariffs that replace the billed ones."""

    @classmethod
    def open(
        cls,
        folder: Path,
        *,
        may_lack_members: bool = False,
        cache: LedgerCache | None = None,
    ) -> Office:
        """Read a community.

        Args:
            may_lack_members: as for `check_against_ledger`.
            cache: that of an earlier `Office` of the folder, so that only changes are decoded.
        Raises:
            InputError: the folder has no community, or its settings are invalid.
            StoreError: the ledger cannot be read or is damaged.
        """
        if not (folder / SETTINGS).is_file():
            text = f"has no {SETTINGS}; create a community with `{command_line('init', folder)}`"
            if has_duties(folder):
                text = (
                    f"has no {SETTINGS}, because only the office's validator has the office's "
                    "database; use `gridpact validator doctor`, `gridpact validator proposal` or "
                    "`gridpact serve` with this folder"
                )
            raise InputError([Problem(str(folder), text)])
        if is_moving(folder):
            message = Message(
                "The move to a new ledger is not finished. Finish it with `{command}`.",
                command=command_line("move", folder),
            )
            raise InputError([Problem(str(folder), message)])
        office = cls(folder, read_settings(folder / SETTINGS), cache or LedgerCache())
        office.read(may_lack_members=may_lack_members)
        office._check_calendar()
        return office

    @classmethod
    def open_live(cls, folder: Path) -> Office:
        """Read a community without the archived entries, whose number grows with the years."""
        return cls.open(folder, cache=LedgerCache(with_archive=False))

    def with_settings(self, settings: Settings) -> Office:
        """Return a copy with other settings; raise InputError if they contradict the records."""
        office = copy(self)
        office.settings = settings
        check_currency(settings, self.genesis.currency)
        office._apply_market()  # noqa: SLF001 - a copy of this class
        if settings.sharing_from != self.settings.sharing_from:
            office.require_shared_days()
        office._check_calendar()  # noqa: SLF001
        return office

    def with_changes(self, changes: Mapping[str, Entry | None]) -> Office:
        """Return a copy for planning, whose ledger seems to have other entries; None deletes."""
        office = copy(self)
        office._entries = self.entries.with_changes(changes)  # noqa: SLF001 - a copy of this class
        return office

    def with_tariffs(self, tariffs: Mapping[str, TariffSteps]) -> Office:
        """Return a copy for planning, which bills other tariffs."""
        office = copy(self)
        office.planned_tariffs = tariffs
        return office

    def follow_trading(self, header_time_s: int) -> Office:
        """Return a copy after more blocks of trading. Few pages need these, so they load lazily."""
        office = copy(self)
        office._entries, office.header_time_s = None, header_time_s  # noqa: SLF001
        return office

    @property
    def entries(self) -> LedgerState:
        """The ledger's live and archived entries."""
        if self._entries is None:
            with self.ledger() as store:
                self._entries = self.cache.read(store)
        return self._entries

    @property
    def view(self) -> LedgerView:
        """The entries in the form that the ledger's own queries take."""
        return IndexedView(self.genesis, self.entries)

    def _check_calendar(self) -> None:
        settings, closed = self.settings, _read_closed_periods(self.folder)
        errors = list(settings.calendar.check_closed(closed))
        if days := [
            settings.days_of(name)[0] for name in filterfalse(settings.bills_period, closed)
        ]:
            text = Message(
                "The first billed day cannot be after {day}, because that day is invoiced already.",
                day=Plain(min(days)),
            )
            errors.append(text)
        if problems := [Problem(SETTINGS, text) for text in errors]:
            raise InputError(problems)

    def is_shared(self, day: date) -> bool:
        """Return whether a day is settled by a sharing key, and not by a market's slots."""
        if not self.settings.is_trading:
            return True
        if day_prices_key(MARKET, day.isoformat()) in self.entries:  # traded before a move
            return False
        first_day = self.settings.sharing_from or date.max
        return first_day <= day and day.isoformat() < self.terms.terms[0].first_day

    def require_trading(self) -> None:
        """Raise InputError if the community shares energy by a key."""
        if not self.settings.is_trading:
            text = "has no market, since its members share energy; see `community init --market`"
            raise InputError([Problem(str(self.folder), text)])

    @property
    def is_rehearsal(self) -> bool:
        """Whether the ledger runs on a rehearsal clock."""
        return self.genesis.rehearsal is not None

    def now_s(self) -> int:
        """Return the market time in Unix seconds: the wall clock, or the rehearsal clock."""
        return compute_market_time_s(self.genesis, time.time(), self.header_time_s)

    @property
    def terms(self) -> TermsHistory:
        """The ledger's terms. A community that only shares has none, unless it has validators."""
        return self.value(terms_key(MARKET), TermsHistory) or TermsHistory(self.genesis.terms)

    @property
    def agreed_prices(self) -> PriceTable | None:
        """The validators' prices of shared days; None if the office's own settings decide."""
        table = get_agreed_prices(self.view)
        is_binding = table and are_prices_governed(rules_of(self.genesis), self.view, MARKET)
        return table if is_binding else None

    @property
    def billed_settings(self) -> Settings:
        """The settings with the agreed prices in place of any that still need a vote."""
        settings = self.settings
        if (table := self.agreed_prices) is None:
            return settings
        prices, time_of_day = apply_price_table(table, settings.prices, settings.time_of_day)
        return replace(settings, prices=prices, time_of_day=time_of_day)

    @property
    def market(self) -> Market:
        """The community's market, as the genesis file defines it."""
        return self.genesis.markets[0]

    @property
    def public_key(self) -> bytes:
        """The office's public key."""
        return public_key(self.folder / KEY)

    def open_days(self) -> list[date]:
        """Return the days that are settled and can still be corrected."""
        return sorted(self.entries.open_days)

    def list_recent_bills(self) -> list[BillKey]:
        """Return the ledger's bills, without archived ones if the office has invoiced them all."""
        return list(self.entries.live_bills if self.has_only_own_bills else self.entries.bills)

    def issued_periods(self) -> set[str]:
        """Return the billing periods that are closed."""
        names = self.entries.issued_periods
        if not self.has_only_own_bills:
            names = frozenset(LedgerBills(self.folder, self.entries).list_closed_names())
        return set(filter(self.settings.calendar.__contains__, names))

    @property
    def has_partners(self) -> bool:
        """Whether other validators keep the ledger, or once did."""
        return has_partners(self.genesis, self.entries)

    def ledger(self) -> closing[LedgerStore]:
        """Open the ledger for reading; to be used in `with`."""
        return closing(LedgerStore.open(self.folder / LEDGER, writable=False))

    def read(self, *, may_lack_members: bool = False) -> None:
        """Read the state of the ledger, and check the database against it."""
        with self.ledger() as store:
            check_currency(self.settings, store.genesis.currency)
            self._entries = self.cache.read(store)
            self.has_only_own_bills = check_against_ledger(
                self.folder, store, self.entries, may_lack_members=may_lack_members
            )
            self.genesis_hash = genesis_hash(store.genesis)
            self.genesis_rules = store.genesis.app_version
            self.genesis = store.genesis
            self.header_time_s = store.record(height).time_s if (height := store.height()) else 0
        self.pseudonyms = read_pseudonyms(self.folder)
        self._apply_market()

    def _apply_market(self) -> None:
        """Check the settings against the ledger's market, and adopt its prices or sharing key."""
        market = CONTRACTS if has_supply_contracts(self.market) else self.market.mechanism
        _require_same("market", self.settings.market, market)
        if self.genesis.terms:
            _require_same("time_zone", self.settings.time_zone, self.terms.terms[0].time_zone)
        elif zone := read_timeline(self.folder).get(TIME_ZONE):
            _require_same("time_zone", self.settings.time_zone, str(zone))
        if self.settings.is_trading:
            self.settings = self.settings.apply_terms(self.terms)
            if not self.has_partners:  # Otherwise a stolen key may have settled such a day.
                self.require_shared_days()
        else:
            self.sharing_key = sharing_rules(self.market).key.name.lower().replace("_", "-")

    def require_shared_days(self) -> None:
        """Raise InputError if the settings leave out a day that was shared, and so has bills."""
        if not any(terms.has_trading for terms in self.terms.terms):
            return
        first = min(self.open_days(), default=date.max)
        is_left_out = first < (self.settings.sharing_from or date.max)
        if first.isoformat() < self.terms.terms[0].first_day and is_left_out:
            text = Message(
                "Energy was already shared on {day}. Set sharing_from = {day} again.",
                day=first.isoformat(),
            )
            raise InputError([Problem(SETTINGS, text)])

    def value[WireType: Wire](self, key: str, wire_type: type[WireType]) -> WireType | None:
        """Return the value of a ledger entry, or None if it is absent or has another type."""
        entry = self.entries.get(key)
        value = None if entry is None else entry.value
        return value if isinstance(value, wire_type) else None

    def write(
        self,
        tasks: Sequence[Task],
        key: SigningKey,
        progress: Callable[[int, int], None] | None = None,
    ) -> None:
        """Submit transactions and a barrier at which they take effect.

        A day that waits for the witness is not billed. `Mode.plan_day_billing` finds it again.

        Args:
            tasks: the transactions in order. A crash may leave only the first ones, so the caller
                must be able to plan the rest again.
            key: the office's key.
            progress: called with the number of written transactions and their total.
        Raises:
            InputError: the key is wrong, or a transaction was rejected; earlier ones stay.
            NodeDownError: the node cannot commit; see `send`.
            StoreError: the ledger cannot be written, or another program has it open.
        """
        if tasks:
            self.upgrade_rules(key)
            self.share_witness_key(key)
            self.require_approved_prices(tasks, key)
        if self.witness:
            # New readings and members decide which days are confirmed, so they are written first.
            self._write_batches([t for t in tasks if not get_billed_day(t.body)], key, progress)
            tasks = self.select_billable(tasks)
        self._declare_prices(tasks, key)
        self._write_batches(tasks, key, progress)

    def list_unapproved_prices(self, tasks: Sequence[Task]) -> list[UnapprovedPrices]:
        """Return the own prices in some transactions that the ledger would reject."""
        terms = {
            body.participant: (name, payload)
            for _, body, payload, name in tasks
            if isinstance(body, SetMembership) and isinstance(payload, Membership)
        }
        time_s = max(self.header_time_s, self.now_s()) if terms else 0
        return list(list_unapproved_prices(self.genesis, self.entries, terms, time_s))

    def require_approved_prices(self, tasks: Sequence[Task], key: SigningKey) -> None:
        """Ask the partners if settled days would get other own prices. Call it before any change.

        Raises:
            InputError: an approval is missing. It has been requested, and nothing else was written.
        """
        if not (unapproved := self.list_unapproved_prices(tasks)):
            return
        requests = [
            Task(Kind.REQUEST_PRICES, RequestApproval(item.member), item.changes, item.name)
            for item in unapproved
            if item.request is None
        ]
        self._write_batches(requests, key, None)
        texts = [item.describe() for item in self.list_unapproved_prices(tasks)]
        advice = Message(
            "Nothing was changed. Repeat this once another validator has approved it. If the price "
            "holds only after the last settled day, enter it with its first day, which needs no "
            "approval. In the member table, that is a new row."
        )
        raise build_stop("approval_waiting", [Problem("", text) for text in (*texts, advice)])

    def _declare_prices(self, tasks: Sequence[Task], key: SigningKey) -> None:
        """Record the settings' prices for the validators, before the first day that needs them."""
        days = (task.body for task in tasks if isinstance(task.body, SettleDay))
        rules = rules_of(self.genesis)
        if any(lacks_first_prices(rules, self.view, body) for body in days):
            table = build_price_table(self.settings.prices, self.settings.time_of_day)
            require_table_fits(table, self.genesis.limits.envelope_bytes)
            task = Task(Kind.DECLARE_PRICES, table, None, "the first prices")
            self._write([task], Author(OFFICE, key.sign))

    def _write_batches(
        self, tasks: Sequence[Task], key: SigningKey, progress: Callable[[int, int], None] | None
    ) -> None:
        written = 0
        for stage in _split_after_terms(tasks):
            for batch in batched(stage, AT_ONCE):
                self._write(batch, Author(OFFICE, key.sign))
                written += len(batch)
                if progress is not None:
                    progress(written, len(tasks))

    @property
    def witness(self) -> str:
        """The validator that confirms the readings before they are billed; empty for none."""
        return get_witness(self.view)

    def select_billable(self, tasks: Sequence[Task]) -> list[Task]:
        """Return the transactions that bill a day whose readings need not wait for the witness."""
        days = {get_billed_day(task.body) for task in tasks} - {""}
        if days:
            days -= {item.day for item in list_pending_days(self.view, MARKET, days)}
        return [task for task in tasks if get_billed_day(task.body) in days]

    def share_witness_key(self, key: SigningKey) -> None:
        """Give the witness the secret of the pseudonyms, unless the ledger has it for its key."""
        if body := seal_witness_key(find_keyless_witness(self.view), self.pseudonyms.secret):
            task = Task(Kind.WITNESS_KEY, body, None, "the witness's key")
            self._write([task], Author(OFFICE, key.sign))

    @property
    def rules_version(self) -> int:
        """The version of the ledger's rules that is in force."""
        raised = self.value(RULES, RulesInForce)
        return self.genesis_rules if raised is None else raised.version

    def upgrade_rules(self, key: SigningKey) -> None:
        """Raise a ledger of an earlier release to the latest rules, one version per block."""
        is_shared = len(get_seats(self.genesis, self.view).active) > 1
        latest = GOVERNANCE_SINCE if is_shared else RULES_VERSION  # Later ones need a proposal.
        if self.rules_version < latest:
            if is_shared:
                from gridpact.operations.doctor.rules_support import require_support

                require_support(self.folder, latest)
            self.finish(key)  # an interrupted upgrade may still be pending
        for version in range(self.rules_version + 1, latest + 1):
            upgrade = Task(Kind.RAISE_RULES, RaiseRules(version, 0), None, f"rules {version}")
            self._write([upgrade], Author(OFFICE, key.sign))

    @property
    def has_pending(self) -> bool:
        """Whether transactions wait for a barrier."""
        return self.entries.count("claim") > 0

    def finish(self, key: SigningKey) -> None:
        """Apply the transactions that an interrupted command left pending.

        Call this before comparing the state with its target, or a change would be planned twice.
        """
        if self.has_pending:
            self._write([], Author(OFFICE, key.sign))

    def require_node(self) -> None:
        """Raise NodeDownError unless a write could be committed now, and on the state as read.

        Call this before storing anything that the ledger must get too.
        """
        require_node(self.folder / LEDGER, {OFFICE: self.nonce})

    @property
    def nonce(self) -> int:
        """The office's last nonce, when the ledger was read."""
        party = self.value(party_key(OFFICE), Party)
        return party.nonce if party else 0

    def _write(self, tasks: Sequence[Task], author: Author) -> None:
        nonce, clock = self.nonce, self.value(CLOCK, Clock)
        phase = clock.phase if clock else 0
        written = [TransactionRequest(author, task.kind, task.body, task.payload) for task in tasks]
        written.append(TransactionRequest(author, Kind.BARRIER, Barrier(phase + 1), None))
        height = self.entries.block[0]
        verdicts = self.cache.write(self.folder / LEDGER, written, {OFFICE: nonce})
        with self.ledger() as store:
            events = store.events_after(height)
            self._entries = self.cache.read(store)
            record_ledger_position(self.folder, store)
        claimed = (events.get(claim_key(OFFICE, nonce + n)) for n in range(1, len(written)))
        problems = []
        for task, sent, later in zip(tasks, verdicts, claimed, strict=False):
            verdict = Verdict(later) if sent == Verdict.ACCEPTED and later is not None else sent
            if verdict != Verdict.ACCEPTED:
                problems.append(_describe_rejection(task.what, verdict))
        if problems:
            raise InputError(problems)
