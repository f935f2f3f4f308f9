"""Broken and strange transactions: each is refused by name and changes nothing but its nonce.

Hypothesis draws well-formed ones from the types of each kind, and most are then broken in one
place. All go to an engine, as anybody's do, and one by one into blocks that a faulty proposer got
decided. Both ways must give the same verdicts and the same state. The same seed and count send the
same bytes, so that a mutant's number finds it again.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory
from time import perf_counter

import msgspec

from gridpact.core.codec import encode, sha256
from gridpact.core.errors import GridpactError, invariant
from gridpact.core.model import (
    OPEN_PHASES,
    PRICE_AUTHORITY,
    Party,
    Phase,
    Role,
    Verdict,
    uses_nonce,
)
from gridpact.core.units import INT64_MAX
from gridpact.lab.fuzzing.transaction_mutants import (
    ENVELOPE_VERDICTS,
    SILENT,
    SMALL_ORDER_KEYS,
    WRONG,
    Forge,
    Memory,
    Mutant,
)
from gridpact.lab.workload import SEALED_MARKET, TARIFF, Signed, Workload, send, start_of
from gridpact.ledger.app.application import Application, Candidate, Unreadable
from gridpact.ledger.app.decoder import judge_payload
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.kernel import Entry
from gridpact.ledger.kernel.blocks import FORMAT_VERSION, Proposal, Receipt
from gridpact.ledger.rules.genesis import GenesisParty
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.transactions import Kind, SetTariff
from gridpact.node import EmbeddedEngine, LedgerStore, audit_ledger
from gridpact.node.engine.candidates import Checked

Progress = Callable[[int, int], None]
"""Told (mutants sent, mutants in all)."""

BROKEN_EACH = 2
"""Mutants made of each transaction that is drawn."""
BATCHES = 10
"""Batches on one ledger. Then a new one begins, before strange transactions have ended it."""
SLOTS = 9
SAME = {(verdict, verdict) for verdict in Verdict} | {(Verdict.NONCE_USED, Verdict.BAD_SIGNATURE)}
"""(by the engine, in a block) that agree. The engine spends no check on a used nonce."""
WELL_FORMED = frozenset(
    verdict for verdict in Verdict if not verdict.name.startswith(("MALFORMED", "PAYLOAD"))
)
"""What may be said of a transaction of the right shape."""
HELD_BACK = (Verdict.UNKNOWN_VERSION, Verdict.PATHS_WRONG)
"""Well-formed, and still no honest proposer takes it: no block is made of it here either."""


@dataclass(slots=True)
class FuzzReport:
    """What a run sent and what was wrong."""

    sent: int = 0
    by_verdict: dict[str, int] = field(default_factory=dict)
    """What the engine said, by the verdict's name."""
    by_mutation: dict[str, int] = field(default_factory=dict)
    """How often each mutation was sent, by the part before the colon."""
    violations: list[str] = field(default_factory=list)
    """Each with the seed and the number of the mutant that reproduces it."""
    seconds: float = 0.0
    per_second: float = 0.0


def fuzz_transactions(count: int, seed: int, progress: Progress | None = None) -> FuzzReport:
    """Send broken and strange transactions to new ledgers.

    Args:
        count: mutants to send at least.
    Returns:
        A report without violations when every mutant met a verdict that it may meet, no exception
        escaped, and no state changed beyond what the verdict says.
    """
    started = perf_counter()
    report = FuzzReport()
    verdicts: Counter[str] = Counter()
    mutations: Counter[str] = Counter()
    ledgers = 0
    while report.sent < count and not report.violations:
        run = _Run(seed, ledgers, report, verdicts, mutations)
        with TemporaryDirectory() as folder:
            place = Path(folder) / "ledger"
            try:
                root = asyncio.run(run.campaign(count, place, progress))
                report.violations += _left_behind(place, root)
            except Exception as error:  # noqa: BLE001 - that nothing escapes is being tested
                text = f"seed {seed}, mutant {report.sent}: run ended by {error!r}"
                report.violations.append(text)
        ledgers += 1
    report.by_verdict = dict(sorted(verdicts.items()))
    report.by_mutation = dict(sorted(mutations.items()))
    report.seconds = perf_counter() - started
    report.per_second = report.sent / report.seconds
    return report


def _left_behind(folder: Path, root: bytes) -> list[str]:
    """Return what is wrong with a ledger after its run: it must audit, and open where it was."""
    found = [f"audit: {text}" for text in audit_ledger(folder).violations]

    async def reopened() -> bytes:
        engine = await EmbeddedEngine.start(LedgerStore.open(folder))
        try:
            return engine.application.state_map.root
        finally:
            await engine.close()

    try:
        if asyncio.run(reopened()) != root:
            found.append("opened again, the ledger has another market root")
    except GridpactError as error:
        found.append(f"the ledger cannot be opened again: {error}")
    return found


class _Run:
    """One ledger, and a second application that executes the same in blocks of one."""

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
        self._genesis = msgspec.structs.replace(genesis, parties=[*genesis.parties, *parties])
        self._load.wallet.genesis_hash = genesis_hash(self._genesis)
        self._forge = Forge(self._load, Random(self._draws))
        self._memory = Memory()
        self._next_slot = SLOTS

    async def campaign(self, count: int, folder: Path, progress: Progress | None) -> bytes:
        """Send batches until there are enough, or the ledger has had its share.

        Returns:
            The market root at the end.
        """
        # A header time at the end of time, so that no phase is early and waits for ever.
        self._engine = await EmbeddedEngine.create(folder, self._genesis, lambda: INT64_MAX)
        try:
            for batch in self._beginning():
                invariant(await self._honest(batch), "a transaction of the beginning is refused")
            of = self._engine.application
            self._mirror = Application(of.genesis, of.engine, of.verify_signature)
            self._mirror.restore(of.state.entries.items(), of.height, of.last_hash)
            for _ in range(BATCHES):
                await self._batch()
                if progress is not None:
                    progress(min(count, self._report.sent), count)
                ended = self._report.sent >= count or bool(self._report.violations)
                if ended or not await self._barrier():
                    break
            return of.state_map.root
        finally:
            await self._engine.close()

    # Honest transactions

    def _beginning(self) -> Iterator[list[Signed]]:
        """Bring a new ledger to where its slots are in all phases."""
        load = self._load
        yield load.registrations() + self._tariffs(0, SLOTS)
        yield [load.move(Phase.OPEN, 0, SLOTS, market=each.market) for each in load.genesis.markets]
        yield load.orders(60)
        for fewer, phase in enumerate(OPEN_PHASES[1:], 1):
            if phase == Phase.METERED:
                yield load.readings(0, SLOTS - fewer)
            yield [load.move(phase, 0, SLOTS - fewer)]
            if phase == Phase.CLOSED:
                yield [load.move(phase, 0, market=SEALED_MARKET)]
        # Last, since what is latest is drawn again: into slots that are still open.
        yield load.orders(20) + load.cancels(3) + load.withdrawals(2)

    def _tariffs(self, first: int, slots: int) -> list[Signed]:
        return [
            self._load.sign(
                PRICE_AUTHORITY,
                Kind.TARIFF,
                SetTariff(each.market, start_of(first), slots, TARIFF, 0),
            )
            for each in self._load.genesis.markets
        ]

    async def _honest(self, batch: Sequence[Signed]) -> bool:
        """Send transactions that are in order, and learn from them; False when one is refused."""
        told = await send(self._engine, batch)
        for signed in batch:
            self._memory.learn(*signed)
        return set(told) == {Verdict.ACCEPTED}

    def _resume(self) -> dict[str, Role]:
        """Count on from the ledger's phase and nonces; return the roles of all who can sign."""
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
        """Open one more slot, so that all that waits takes effect; False when that is refused."""
        self._resume()
        slot, self._next_slot = self._next_slot, self._next_slot + 1
        batch = [*self._tariffs(slot, 1), self._load.move(Phase.OPEN, slot)]
        accepted = await self._honest(batch)
        for envelope, sealed in batch:
            self._execute(Mutant("honest", envelope, sealed))
        return accepted

    # Mutants

    async def _batch(self) -> None:
        """Send mutants both ways and compare."""
        parties = self._resume()
        self._draws += 1 << 8
        drawn = self._memory.drawn(parties, self._load.phase + 1, self._draws)
        # Bytes that wait already are refused for that, so each comes once.
        mutants: dict[bytes, Mutant] = {}
        for written in drawn:
            name = f"strange: {Kind(written.kind).name}"
            strange = Mutant(name, *self._forge.good(written), WELL_FORMED)
            for one in (strange, *(self._forge.mutant(written) for _ in range(BROKEN_EACH))):
                mutants.setdefault(one.envelope, one)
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
                self._wrong(mutant, f"a block with it raised {error!r}")
        if self._mirror.state_map.root != self._engine.application.state_map.root:
            text = f"mutants {first} to {self._report.sent} lead to another state one by one"
            self._report.violations.append(f"seed {self._seed}: {text}")

    def _wrong(self, mutant: Mutant, text: str) -> None:
        where = f"seed {self._seed}, mutant {mutant.number} ({mutant.mutation})"
        self._report.violations.append(f"{where}: {text}")

    async def _submit(self, mutants: list[Mutant]) -> None:
        """Send all to the engine, wait for all, and note what each was told."""
        waiting = []
        for one in mutants:
            try:
                verdict = await self._engine.submit(one.envelope, one.sealed)
            except Exception as error:  # noqa: BLE001 - see fuzz_transactions
                self._wrong(one, f"submit raised {error!r}")
                continue
            if verdict == Verdict.ACCEPTED:
                waiting.append(one)
            else:
                one.verdict = verdict
        outcomes = await self._engine.receipts([sha256(one.envelope) for one in waiting])
        for one, outcome in zip(waiting, outcomes, strict=True):
            one.verdict = Verdict(outcome.verdict)
            one.in_block = isinstance(outcome, Receipt)
            if one.verdict == Verdict.ACCEPTED:
                self._memory.learn(one.envelope, one.sealed)
        for one in mutants:
            if one.verdict is not None:
                self._verdicts[one.verdict.name] += 1
                if one.verdict not in one.expected:
                    names = " or ".join(sorted(verdict.name for verdict in one.expected))
                    self._wrong(one, f"told {one.verdict.name}, not {names}")

    def _execute(self, mutant: Mutant) -> None:
        """Execute a mutant as a decided block of its own, and compare verdict and state."""
        application = self._mirror
        candidate = self._candidate(mutant)
        if isinstance(candidate, Candidate) and mutant.verdict in HELD_BACK and not mutant.in_block:
            return
        height, parent = application.height + 1, application.last_hash
        proposal = Proposal(FORMAT_VERSION, height, INT64_MAX, parent, [mutant.envelope])
        honest = application.process_proposal(proposal, [candidate])
        before = dict(application.state.entries)
        result = application.finalize_block(proposal, [candidate])
        verdict = Verdict(result.receipts[0].verdict)
        if mutant.verdict is not None and (mutant.verdict, verdict) not in SAME:
            self._wrong(mutant, f"told {mutant.verdict.name} alone and {verdict.name} in a block")
        if honest == (verdict in ENVELOPE_VERDICTS | {Verdict.EXPIRED}):
            self._wrong(mutant, f"process_proposal says {honest}, the receipt {verdict.name}")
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
                self._wrong(mutant, f"{verdict.name}, but it changed {', '.join(sorted(changed))}")
        if verdict == Verdict.EXPIRED and not mutant.in_block:
            # Only a faulty proposer has its nonce used, so the engine's state is as before.
            for key in result.changes:
                application.state.put(key, before[key])
        else:
            application.commit(result)

    def _candidate(self, mutant: Mutant) -> Candidate | Unreadable:
        """Read a mutant as a host reads it from a decided block, signature checked."""
        found = Checked(lambda: self._mirror).candidate(mutant.envelope, mutant.sealed)
        if isinstance(found, Unreadable):
            return found
        verdict = judge_payload(found.transaction, mutant.sealed, self._mirror.rules)
        return found if verdict == Verdict.ACCEPTED else Unreadable(found.transaction.id, verdict)


def _use_nonce(entries: dict[str, Entry], sender: str, phase: int) -> None:
    """Change what a refusal by the rules may change."""
    key = party_key(sender)
    entry = entries[key]
    if isinstance(entry.value, Party):
        value = msgspec.structs.replace(entry.value, nonce=entry.value.nonce + 1)
        entries[key] = Entry(value, entry.salt, phase, encode(value))
