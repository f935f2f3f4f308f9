"""The duty with which the witness's node signs its statements.

The duty itself only looks for changes. It leaves the reading and comparing to a job, so that a
month's files hold up no other duty.
"""

from contextlib import nullcontext
from functools import partial
from threading import Lock
from typing import TYPE_CHECKING

from gridpact.community.office import MARKET
from gridpact.community.readings.inbox import MIN_AGE_S
from gridpact.community.witness.worker import Changes, WitnessWorker
from gridpact.core.codec import decode
from gridpact.core.files import make_folder
from gridpact.core.model import Role, Verdict
from gridpact.ledger.days.types import ReportDay
from gridpact.ledger.kernel.envelope import Envelope
from gridpact.ledger.oversight.confirmations import may_confirm
from gridpact.ledger.oversight.types import CheckDay, Statements
from gridpact.ledger.rules.terms import terms_key
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.rules.witness import WITNESS_KEY, get_witness
from gridpact.node.client.submitter import Author
from gridpact.node.duty_key import DUTY_KEY, install_key
from gridpact.node.engine.clock import is_stepped
from gridpact.node.membership.layout import LEDGER, WITNESS
from gridpact.node.privacy.eraser import read_erased
from gridpact.node.signer.keyfile import public_key, unlock_with
from gridpact.operations.duty import Assignment, Job, OverdueWork, Request, Wake
from gridpact.operations.erasures import read_requests
from gridpact.operations.view import StoreView, read_ledger

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

    from gridpact.operations.duty import Context, Step
    from gridpact.operations.view import LedgerView

POLL_S = 10
"""Real time between two looks at the folder, whose changes no block announces."""
MEMBERS_PER_TRANSACTION = 200
"""Fewer than the ledger allows, so that the payload fits even if every metering point differs."""
_READINGS = Kind.DAY_ENERGY, Kind.MARKED_DAY_ENERGY
_DEFERRED = Kind.MEMBERSHIP, Kind.CLOSE_ACCOUNT, Kind.END_DAY


class WitnessRoster:
    """The witness's duty for any validator's node. It rests until the ledger names that validator.

    A former witness keeps the duty, because it must still delete its values.
    """

    def __init__(self, folder: Path, min_age_s: int = MIN_AGE_S) -> None:
        """Prepare the duty.

        Args:
            min_age_s: the time for which a file in the inbox must be unchanged before it is read.
                A stepped clock does not wait.
        """
        self._folder, self._min_age_s = folder, min_age_s
        self._party, self._public_key = "", b""
        self._duty: _WitnessDuty | None = None
        self._assignments: list[Assignment] = []

    def __call__(self, view: LedgerView) -> Sequence[Assignment]:
        """Return the duty, if this folder's validator is or was the witness."""
        folder, witness = self._folder, get_witness(view)
        if not (was_witness := (folder / WITNESS).is_dir()) and not witness:
            return ()
        if not self._party:
            own = public_key(folder / DUTY_KEY)
            keys = {name: view.party(name) for name in view.holders(Role.VALIDATOR)}
            self._party = next((n for n, p in keys.items() if p and p.public_key == own), "")
        party = view.party(self._party) if self._party else None
        if party is None or not (was_witness or witness == self._party):
            return ()
        if party.public_key != self._public_key:
            make_folder(folder / WITNESS)  # From now on, an erasure waits for this duty.
            install_key(folder, self._party, party.public_key)
            if (key := unlock_with(folder / DUTY_KEY)).public != party.public_key:
                return ()  # The roster of the other duties reports it.
            min_age_s = 0 if is_stepped(view.genesis) else self._min_age_s
            self._duty = self._duty or _WitnessDuty(folder, WitnessWorker(folder, min_age_s))
            author, market = Author(self._party, key.sign), view.genesis.markets[0]
            self._assignments = [Assignment("witness", author, market, self._duty)]
            self._public_key = key.public
        return self._assignments


class _WitnessDuty:
    """Alternates between a pass and the transactions with its results."""

    def __init__(self, folder: Path, worker: WitnessWorker) -> None:
        self._folder, self._worker, self._lock = folder, worker, Lock()
        self._job: Job | None = None
        self._requests: dict[tuple[str, int], Request] = {}
        self._problems: list[str] = []
        self._passes = self._accepted = 0
        self._height: int | None = None
        """The block up to which `_days` and `_deferred` are known."""
        self._days: set[str] | None = None
        """The days that have changed on the ledger since the last pass; None for all."""
        self._deferred = set(_DEFERRED)
        """The kinds of accepted transactions that may still wait for their barrier."""
        self._ledger_stamp: object = None
        self._files_stamp: object = None

    def __call__(self, context: Context) -> Iterator[Step]:
        if context.view.is_moving:
            return
        # The job is read first, because its thread stores the requests before it clears the job.
        if (job := self._job) is None and not self._requests:
            job = self._job = self._plan_pass(context)
        yield from [job] if job is not None else list(self._requests.values())
        for problem in self._problems:
            yield OverdueWork(problem, context.now_s, context.party)
        if not is_stepped(genesis := context.view.genesis):
            speed = 1 if genesis.rehearsal is None else genesis.rehearsal.speed
            yield Wake(context.now_s + POLL_S * speed)

    def _plan_pass(self, context: Context) -> Job | None:
        """Return the job of the next pass, or None if nothing has changed."""
        given = context.view
        opened = nullcontext(given) if isinstance(given, StoreView) else None
        with opened or read_ledger(self._folder / LEDGER) as view:
            has_ended_days = self._follow_ledger(view)
            requests = read_requests(view).items()
        erasures = {member for member, item in requests if context.party not in item.confirmed}
        erasures -= read_erased(self._folder / WITNESS) if erasures else set()
        stamp = self._worker.stamp_files(), erasures
        if self._days == set() and stamp == self._files_stamp and not has_ended_days:
            return None
        changes, self._days, self._files_stamp = Changes(self._days, erasures), set(), stamp
        self._passes += 1
        what = f"compare the readings: pass {self._passes}"
        return Job(what, partial(self._run_pass, self._passes, changes))

    def _follow_ledger(self, view: StoreView) -> bool:
        """Note the days that the new blocks have changed; return whether they have ended any."""
        store, base = view.store, view.store.base()
        after = store.height() if self._height is None else self._height
        for item in store.stream_accepted([*_READINGS, *_DEFERRED], after):
            envelope = decode(Envelope, item.envelope)
            if envelope.kind in _DEFERRED:
                self._deferred.add(Kind(envelope.kind))
            elif self._days is not None:
                self._days.add(decode(ReportDay, envelope.public).day)
        self._height = store.height()
        applied: set[Kind] = set()
        if self._deferred and not view.pending(*self._deferred):
            applied, self._deferred = self._deferred, set()
        # A ledger that is fetched as a snapshot has a new base, and lacks the blocks before it.
        stamp = (
            *(get_witness(view), may_confirm(view.genesis, view), base and base.height),
            *(view.value(WITNESS_KEY), view.value(terms_key(MARKET))),
        )
        if stamp != self._ledger_stamp or applied - {Kind.END_DAY}:
            self._ledger_stamp, self._days = stamp, None
        return Kind.END_DAY in applied

    def _run_pass(self, number: int, changes: Changes) -> list[Request]:
        """Run a pass, and leave its requests to the duty, which withdraws each once it is sent."""
        with self._lock:  # A loop that is started again also starts its jobs again.
            if self._job is None or number != self._passes:
                return []
            statements, self._problems = self._worker.run(changes)
            requests = {}
            for day, members in statements.items():
                for first in range(0, len(members), MEMBERS_PER_TRANSACTION):
                    requests[day, first] = Request(
                        Kind.CONFIRM_READINGS,
                        CheckDay(MARKET, day),
                        Statements(members[first : first + MEMBERS_PER_TRANSACTION]),
                        f"confirm the readings of {day}",
                        on_verdict=partial(self._note_verdict, day, first),
                        # The office can change a day back, which needs the same statement again.
                        stage=self._accepted,
                    )
            self._requests, self._job = requests, None
        return []

    def _note_verdict(self, day: str, first: int, verdict: Verdict) -> None:
        self._requests.pop((day, first), None)
        if verdict == Verdict.ACCEPTED:
            self._accepted += 1
        elif self._days is not None:
            self._days.add(day)
