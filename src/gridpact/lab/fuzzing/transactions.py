"""Transaction fuzzer: a rejected transaction gets a specific verdict and changes at most a nonce.

Hypothesis draws well-formed transactions from the types of each kind, and most then get one defect.
Each is submitted to an engine in the normal way, and is also executed in a block of its own, as if
a faulty proposer had committed it. Both paths must give the same verdicts and the same state. The
same seed and count produce the same bytes, so a mutant's number reproduces it.
"""

import asyncio
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime
from pathlib import Path
from random import Random
from time import perf_counter
from typing import Literal, cast

import msgspec

from gridpact.core.codec import decode, encode, sha256
from gridpact.core.errors import GridpactError, invariant
from gridpact.core.model import (
    OPEN_PHASES,
    OPERATOR,
    PRICE_AUTHORITY,
    Party,
    Phase,
    Role,
    Verdict,
    uses_nonce,
)
from gridpact.core.scratch import scratch_folder
from gridpact.core.units import INT64_MAX
from gridpact.lab.fuzzing.transaction_mutants import (
    ENVELOPE_VERDICTS,
    SILENT,
    SMALL_ORDER_KEYS,
    WRONG,
    Forge,
    Memory,
    Mutant,
    UnsignedTransaction,
)
from gridpact.lab.workload import (
    DEPOSIT_NANO,
    MARKET,
    SEALED_MARKET,
    TARIFF,
    Signed,
    Workload,
    send,
    start_of,
)
from gridpact.ledger.accounts.erasures import NameErasure
from gridpact.ledger.app.application import Application, Candidate, UndecodableTransaction
from gridpact.ledger.app.decoder import verify_payload_hash
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.governance.types import NO_CHANGES, Enact, Propose, RoleChange, Vote
from gridpact.ledger.kernel import Entry
from gridpact.ledger.kernel.blocks import FORMAT_VERSION, Proposal, Receipt
from gridpact.ledger.limits.types import DecideApproval, Purpose, RequestApproval, RequestedBooking
from gridpact.ledger.oversight.types import AcknowledgeNotices
from gridpact.ledger.policy.office import OfficePolicy, PolicyChanges, ProposePolicy
from gridpact.ledger.policy.oversight import (
    DeclareVat,
    OversightChanges,
    ProposeOversight,
    VatRate,
    VatTable,
)
from gridpact.ledger.policy.prices import PriceSet, PriceStep, PriceTable
from gridpact.ledger.rules.genesis import GenesisParty
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.ledger.rules.keys import closure_key, party_key
from gridpact.ledger.rules.transactions import Kind, MovePhase, SetTariff
from gridpact.node import EmbeddedEngine, LedgerStore, audit_ledger
from gridpact.node.engine.candidates import CandidateCache

Progress = Callable[[int, int], None]
"""Callback that receives (mutants sent, total mutants)."""

MUTANTS_PER_TRANSACTION = 2
"""Number of mutants derived from each drawn transaction."""
BATCHES = 10
"""Batches per ledger; it is then replaced, before random transactions make it unusable."""
SLOTS = 9
FIRST_SLOTS = {MARKET: 0, SEALED_MARKET: -96}
"""The markets trade on different days, because a ledger bills each period in one market only."""
SAME = {(verdict, verdict) for verdict in Verdict} | {(Verdict.NONCE_USED, Verdict.BAD_SIGNATURE)}
"""Consistent (engine, block) verdicts. The engine skips the signature check for a used nonce."""
WELL_FORMED = frozenset(
    verdict for verdict in Verdict if not verdict.name.startswith(("MALFORMED", "PAYLOAD"))
)
"""Verdicts that a well-formed transaction may receive."""
HELD_BACK = (Verdict.UNKNOWN_VERSION, Verdict.PATHS_WRONG, Verdict.SEATS_FIXED)
"""Verdicts of well-formed transactions that no honest proposer includes; they get no block here."""
TIME_S = INT64_MAX - 1
"""Timestamp of all blocks: the latest time at which a governance proposal can still be open."""


@dataclass(slots=True)
class FuzzReport:
    """Counts and violations of a transaction-fuzzing run."""

    sent: int = 0
    by_verdict: dict[str, int] = field(default_factory=dict)
    """Number of engine verdicts, keyed by verdict name."""
    by_mutation: dict[str, int] = field(default_factory=dict)
    """Number of mutants sent, keyed by the mutation name up to the colon."""
    violations: list[str] = field(default_factory=list)
    """Violation messages, each with the seed and mutant number that reproduce it."""
    seconds: float = 0.0
    per_second: float = 0.0


def fuzz_transactions(count: int, seed: int, progress: Progress | None = None) -> FuzzReport:
    """Send corrupted and unusual transactions to new ledgers.

    Args:
        count: minimum number of mutants to send.

    Returns:
        A report. It has no violations if every mutant got an expected verdict, no exception
        escaped, and the state changed only as the verdict allows.
    """
    started = perf_counter()
    report = FuzzReport()
    verdicts: Counter[str] = Counter()
    mutations: Counter[str] = Counter()
    ledgers = 0
    while report.sent < count and not report.violations:
        run = _Run(seed, ledgers, report, verdicts, mutations)
        with scratch_folder() as folder:
            ledger = folder / "ledger"
            try:
                root = asyncio.run(run.campaign(count, ledger, progress))
                report.violations += _check_ledger(ledger, root)
            except Exception as error:  # noqa: BLE001 - that nothing escapes is being tested
                text = f"seed {seed}, mutant {report.sent}: run ended by {error!r}"
                report.violations.append(text)
        ledgers += 1
    report.by_verdict = dict(sorted(verdicts.items()))
    report.by_mutation = dict(sorted(mutations.items()))
    report.seconds = perf_counter() - started
    report.per_second = report.sent / report.seconds
    return report


def _check_ledger(folder: Path, root: bytes) -> list[str]:
    """Return the violations of a finished ledger, which must audit and reopen at the same root."""
    violations = [f"audit: {text}" for text in audit_ledger(folder).violations]

    async def reopen() -> bytes:
        engine = await EmbeddedEngine.start(LedgerStore.open(folder))
        try:
            return engine.application.state_map.root
        finally:
            await engine.close()

    try:
        if asyncio.run(reopen()) != root:
            violations.append("the ledger has a different market root after reopening")
    except GridpactError as error:
        violations.append(f"the ledger cannot be opened again: {error}")
    return violations


class _Run:
    """A ledger, and a mirror application that executes each transaction in its own block."""

    def __init__(
        self,
        seed: int,
        ledger: int,
        report: FuzzReport,
        verdicts: Counter[str],
        mutations: Counter[str],
    ) -> None:
        self._seed, self._draws = seed, (seed << 32) + (ledger << 16)
        self._report, self._verdicts, self._mutations = report, verdicts, mutations
        self._load = Workload(seed, 12, orders_per_slot=3)
        genesis, keys = self._load.genesis, self._load.keys
        roles = {f"role-{int(role)}": role for role in Role} | {SILENT: Role(0), WRONG: Role(0)}
        parties = [
            GenesisParty(name, keys.pair(name)[0], int(role)) for name, role in roles.items()
        ]
        parties += [GenesisParty(name, key, 0) for name, key in SMALL_ORDER_KEYS.items()]
        # An operator changes roles, terms and rules directly only where there is one validator.
        validators = genesis.validators if (seed + ledger) % 2 else genesis.validators[:1]
        # Under the newest rules, so that every transaction type exists.
        self._genesis = msgspec.structs.replace(
            genesis,
            app_version=RULES_VERSION,
            parties=[*genesis.parties, *parties],
            validators=validators,
        )
        self._load.wallet.genesis_hash = genesis_hash(self._genesis)
        self._forge = Forge(self._load, Random(self._draws))
        self._memory = Memory()
        self._next_slot = SLOTS

    async def campaign(self, count: int, folder: Path, progress: Progress | None) -> bytes:
        """Send batches until `count` mutants are sent or this ledger has had `BATCHES` batches.

        Returns:
            The market root at the end.
        """
        self._engine = await EmbeddedEngine.create(folder, self._genesis, lambda: TIME_S)
        try:
            for batch in self._setup_batches():
                invariant(await self._send_valid(batch), "a setup transaction was rejected")
            application = self._engine.application
            self._mirror = Application(
                application.genesis, application.engine, application.verify_signature
            )
            self._mirror.restore(
                application.state.entries.items(), application.height, application.last_hash
            )
            for _ in range(BATCHES):
                await self._batch()
                if progress is not None:
                    progress(min(count, self._report.sent), count)
                ended = self._report.sent >= count or bool(self._report.violations)
                if ended or not await self._barrier():
                    break
            return application.state_map.root
        finally:
            await self._engine.close()

    # Honest transactions

    def _setup_batches(self) -> Iterator[list[Signed]]:
        """Yield batches that leave a new ledger with a slot in every phase."""
        load = self._load
        markets = FIRST_SLOTS.items()
        is_limited = len(self._genesis.validators) > 1
        if is_limited:
            yield from ([signed] for signed in self._sign_limit())
        yield load.registrations() + [self._sign_tariff(*market, SLOTS) for market in markets]
        yield [load.move(Phase.OPEN, first, SLOTS, market=market) for market, first in markets]
        yield from ([signed] for signed in self._sign_proposals(first=2 if is_limited else 1))
        if is_limited:
            member, booking = load.members[0], RequestedBooking(Purpose.PAYMENT, DEPOSIT_NANO)
            yield [load.sign(OPERATOR, Kind.REQUEST_APPROVAL, RequestApproval(member), booking)]
            partner = self._genesis.validators[-1].party
            yield [load.sign(partner, Kind.DECIDE_APPROVAL, DecideApproval(member, 1, 1))]
            yield from ([signed] for signed in self._sign_oversight())
        yield load.orders(60)
        for fewer, phase in enumerate(OPEN_PHASES[1:], 1):
            if phase == Phase.METERED:
                yield load.readings(0, SLOTS - fewer)
            yield [load.move(phase, 0, SLOTS - fewer)]
            if phase == Phase.CLOSED:
                yield [load.move(phase, FIRST_SLOTS[SEALED_MARKET], market=SEALED_MARKET)]
        # Orders for open slots come last, because the most recent values are drawn again.
        yield load.orders(20) + load.cancels(3) + load.withdrawals(2)

    def _sign_limit(self) -> Iterator[Signed]:
        """Yield the transactions of a first proposal, whose limit allows the initial deposits."""
        first, *others = (validator.party for validator in self._genesis.validators)
        changes = PolicyChanges(OfficePolicy([], [DEPOSIT_NANO], []), 0, [])
        yield self._load.sign(first, Kind.PROPOSE_POLICY, ProposePolicy(changes, 0, INT64_MAX, ""))
        yield from (self._load.sign(name, Kind.VOTE, Vote(1, 1)) for name in others)
        yield self._load.sign(first, Kind.ENACT, Enact(1, NO_CHANGES))

    def _sign_oversight(self) -> Iterator[Signed]:
        """Yield a first VAT status, the acknowledgement of its notice, a proposal, and prices."""
        load, partner = self._load, self._genesis.validators[-1].party
        standard, exempt = (VatTable([VatRate("", "status", permille)]) for permille in (200, 0))
        yield load.sign(OPERATOR, Kind.DECLARE_VAT, DeclareVat(standard))
        numbers = list(range(1, len(load.members) + 2))  # The initial deposits have taken some.
        yield load.sign(partner, Kind.ACKNOWLEDGE_NOTICES, AcknowledgeNotices(MARKET, numbers))
        proposal = ProposeOversight(OversightChanges([], 0, [exempt]), 0, INT64_MAX, "")
        yield load.sign(partner, Kind.PROPOSE_OVERSIGHT, proposal)
        prices = PriceSet(*([PriceStep("", price)] for price in (120_000, 100_000, 0, 0)))
        yield load.sign(OPERATOR, Kind.DECLARE_PRICES, PriceTable(prices, []))

    def _sign_proposals(self, first: int) -> Iterator[Signed]:
        """Yield transactions that approve four proposals and enact the first one."""
        load = self._load
        names = [validator.party for validator in self._genesis.validators]
        grant = RoleChange(load.members[0], cast("Literal[64]", Role.AUDITOR.value), 1)
        changes = msgspec.structs.replace(NO_CHANGES, roles=[grant])
        for number in range(first, first + 4):
            yield load.sign(names[0], Kind.PROPOSE, Propose(changes, 0, INT64_MAX, ""))
            yield load.sign(names[-1], Kind.VOTE, Vote(number, 1))
        yield load.sign(names[0], Kind.ENACT, Enact(first, changes))

    def _sign_tariff(self, market: str, first: int, slots: int) -> Signed:
        day = datetime.fromtimestamp(start_of(FIRST_SLOTS[market]), UTC).date().isoformat()
        tariff = msgspec.structs.replace(TARIFF, billing_day=day)
        body = SetTariff(market, start_of(first), slots, tariff, 0)
        return self._load.sign(PRICE_AUTHORITY, Kind.TARIFF, body)

    async def _send_valid(self, batch: Sequence[Signed]) -> bool:
        """Send valid transactions, kept for later mutation; return False if any is rejected."""
        verdicts = await send(self._engine, batch)
        for signed in batch:
            self._memory.learn(*signed)
        return set(verdicts) == {Verdict.ACCEPTED}

    def _resume(self) -> dict[str, Role]:
        """Resume the ledger's phase and nonces, and return the roles of all signing parties."""
        self._load.phase = self._engine.application.phase
        parties = {}
        for key, entry in self._engine.application.state.entries.items():
            if isinstance(entry.value, Party):
                name = key.removeprefix(party_key(""))
                self._load.wallet.resume(name, entry.value.nonce)
                if entry.value.roles and entry.value.public_key == self._load.keys.pair(name)[0]:
                    parties[name] = Role(entry.value.roles)
        return parties

    async def _barrier(self) -> bool:
        """Open another slot to apply all deferred transactions; return False on rejection."""
        self._resume()
        slot, self._next_slot = self._next_slot, self._next_slot + 1
        batch = [self._sign_tariff(MARKET, slot, 1), self._load.move(Phase.OPEN, slot)]
        accepted = await self._send_valid(batch)
        for envelope, sealed in batch:
            self._execute(Mutant("honest", envelope, sealed))
        return accepted

    # Mutants

    async def _batch(self) -> None:
        """Run mutated transactions through the engine and as single blocks; compare the results."""
        parties = self._resume()
        self._draws += 1 << 8
        drawn = self._memory.draw(parties, self._load.phase + 1, self._draws)
        # A duplicate of a pending transaction is rejected as such, so send each only once.
        mutants: dict[bytes, Mutant] = {}
        for unsigned in filter(self._is_comparable, drawn):
            name = f"strange: {Kind(unsigned.kind).name}"
            strange = Mutant(name, *self._forge.good(unsigned), WELL_FORMED)
            for variant in (
                strange,
                *(self._forge.mutant(unsigned) for _ in range(MUTANTS_PER_TRANSACTION)),
            ):
                mutants.setdefault(variant.envelope, variant)
        first = self._report.sent + 1
        for mutant in mutants.values():
            self._report.sent += 1
            mutant.number = self._report.sent
            self._mutations[mutant.mutation.partition(":")[0]] += 1
        await self._submit(list(mutants.values()))
        for mutant in mutants.values():
            try:
                self._execute(mutant)
            except Exception as error:  # noqa: BLE001 - see fuzz_transactions
                self._report_violation(mutant, f"executing it in a block raised {error!r}")
        if self._mirror.state_map.root != self._engine.application.state_map.root:
            text = (
                f"mutants {first} to {self._report.sent} give a different state in separate blocks"
            )
            self._report.violations.append(f"seed {self._seed}: {text}")

    def _is_comparable(self, unsigned: UnsignedTransaction) -> bool:
        """Return whether a transaction must give the same result in the engine and in a block."""
        if unsigned.kind == Kind.PHASE:  # the engine would wait until it is due
            return decode(MovePhase, unsigned.public).not_before_s <= TIME_S
        if unsigned.kind == Kind.REQUEST_ERASURE:  # if accepted, it stores its block's height
            member = decode(NameErasure, unsigned.public).participant
            return closure_key(member) not in self._mirror.state.entries
        return True

    def _report_violation(self, mutant: Mutant, text: str) -> None:
        where = f"seed {self._seed}, mutant {mutant.number} ({mutant.mutation})"
        self._report.violations.append(f"{where}: {text}")

    async def _submit(self, mutants: list[Mutant]) -> None:
        """Submit all mutants to the engine, then record and check their verdicts."""
        pending = []
        for mutant in mutants:
            try:
                verdict = await self._engine.submit(mutant.envelope, mutant.sealed)
            except Exception as error:  # noqa: BLE001 - see fuzz_transactions
                self._report_violation(mutant, f"submit raised {error!r}")
                continue
            if verdict == Verdict.ACCEPTED:
                pending.append(mutant)
            else:
                mutant.verdict = verdict
        outcomes = await self._engine.receipts([sha256(mutant.envelope) for mutant in pending])
        for mutant, outcome in zip(pending, outcomes, strict=True):
            mutant.verdict = Verdict(outcome.verdict)
            mutant.in_block = isinstance(outcome, Receipt)
            if mutant.verdict == Verdict.ACCEPTED:
                self._memory.learn(mutant.envelope, mutant.sealed)
        for mutant in mutants:
            if mutant.verdict is not None:
                self._verdicts[mutant.verdict.name] += 1
                if mutant.verdict not in mutant.expected:
                    names = " or ".join(sorted(verdict.name for verdict in mutant.expected))
                    self._report_violation(mutant, f"got {mutant.verdict.name}, not {names}")

    def _execute(self, mutant: Mutant) -> None:
        """Execute a mutant in a committed block of its own, and check its verdict and the state."""
        application = self._mirror
        candidate = self._candidate(mutant)
        if isinstance(candidate, Candidate) and mutant.verdict in HELD_BACK and not mutant.in_block:
            return
        height, parent = application.height + 1, application.last_hash
        proposal = Proposal(FORMAT_VERSION, height, TIME_S, parent, [mutant.envelope])
        honest = application.process_proposal(proposal, [candidate])
        before = dict(application.state.entries)
        result = application.finalize_block(proposal, [candidate])
        verdict = Verdict(result.receipts[0].verdict)
        if mutant.verdict is not None and (mutant.verdict, verdict) not in SAME:
            self._report_violation(
                mutant, f"got {mutant.verdict.name} from the engine, but {verdict.name} in a block"
            )
        if honest == (verdict in ENVELOPE_VERDICTS | {Verdict.EXPIRED}):
            self._report_violation(
                mutant,
                f"process_proposal returned {honest}, which contradicts the receipt's verdict "
                f"{verdict.name}",
            )
        if verdict != Verdict.ACCEPTED:
            expected = dict(before)
            if uses_nonce(verdict) and isinstance(candidate, Candidate):
                sender = candidate.transaction.envelope.sender
                _use_nonce(expected, sender, application.phase)
            state = application.state.entries
            if state != expected:
                changed = {
                    key for key in {*state, *expected} if state.get(key) != expected.get(key)
                }
                self._report_violation(
                    mutant,
                    f"was rejected with {verdict.name}, but changed the state keys "
                    f"{', '.join(sorted(changed))}",
                )
        if verdict == Verdict.EXPIRED and not mutant.in_block:
            # Only a faulty proposer consumes this nonce, so undo it to match the engine's state.
            for key in result.changes:
                application.state.put(key, before[key])
        else:
            application.commit(result)

    def _candidate(self, mutant: Mutant) -> Candidate | UndecodableTransaction:
        """Decode a mutant and check its signature, as a host does for a committed block."""
        candidate = CandidateCache(lambda: self._mirror).candidate(mutant.envelope, mutant.sealed)
        if isinstance(candidate, UndecodableTransaction):
            return candidate
        verdict = verify_payload_hash(candidate.transaction, mutant.sealed, self._mirror.rules)
        return (
            candidate
            if verdict == Verdict.ACCEPTED
            else UndecodableTransaction(candidate.transaction.id, verdict)
        )


def _use_nonce(entries: dict[str, Entry], sender: str, phase: int) -> None:
    """Increment the sender's nonce, the only change that a rejection by the rules may make."""
    key = party_key(sender)
    entry = entries[key]
    if isinstance(entry.value, Party):
        value = msgspec.structs.replace(entry.value, nonce=entry.value.nonce + 1)
        entries[key] = Entry(value, entry.salt, phase, encode(value))
