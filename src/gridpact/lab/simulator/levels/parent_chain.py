"""A parent chain under faults, with one substation per child chain that anchors its blocks.

The parent's validators run PBFT and execute anchors with the ledger's real rule. Substations choose
anchors with the production code. Nonces are not enforced here: anchors arrive late, duplicated and
out of order, so the rule itself must reject the invalid ones.
"""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import msgspec

from gridpact.consensus.state_machine import Decide, Propose
from gridpact.core.codec import decode
from gridpact.core.errors import InputError
from gridpact.core.model import Role, Verdict
from gridpact.lab.simulator.faults import Action
from gridpact.lab.simulator.host import Host, Violation
from gridpact.lab.simulator.levels.child_chains import SlaveLedger, SlaveRun, genesis_of, slave_run
from gridpact.lab.simulator.network import Link
from gridpact.lab.simulator.schedule import Plan, traits_of
from gridpact.lab.simulator.subjects import MakeReplica
from gridpact.lab.simulator.trial import LIVENESS, PROBES_A_UNIT, Trial
from gridpact.ledger.anchoring.transactions import (
    ANCHORING_LEAVES,
    anchor_blocks,
    apply_register_chain,
    chain_key,
)
from gridpact.ledger.anchoring.types import AnchorBlocks, AnchorPayload, RegisterChain, SlaveChain
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.kernel import Entry, State
from gridpact.ledger.kernel.envelope import (
    SALT_BYTES,
    Envelope,
    open_payload,
    sealed_payload,
    unsigned_envelope,
)
from gridpact.ledger.rules.interfaces import Call, DeferredContext
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.storage.rows import StoredTransaction
from gridpact.node.storage.store import LedgerStore
from gridpact.node.verification.anchoring import compare_anchors, next_anchors

SLAVES = 8
REWRITTEN = 0.2
"""Probability that a substation reads a ledger with an altered block."""
MASTER = genesis_of("master")
RULES = rules_of(MASTER)
Rule = Callable[[Call, AnchorBlocks, AnchorPayload], Verdict]


class MasterLedger(LedgerStore):
    """In-memory ledger of a validator of the parent chain.

    Args:
        slaves: all child chains, keyed by genesis hash.
    """

    def __init__(self, slaves: Mapping[bytes, SlaveRun], rule: Rule) -> None:
        self.genesis, self.folder = MASTER, Path(MASTER.chain)
        self.state = State(ANCHORING_LEAVES)
        self.rows: list[StoredTransaction] = []
        self.heights = dict.fromkeys(slaves, 0)
        """Last anchored height of each chain, tracked independently of the rule under test."""
        self._slaves, self._rule, self._executed = slaves, rule, 0
        for chain, slave in slaves.items():
            draft, name = self.state.draft(0), slave.genesis.chain
            body = RegisterChain(chain, name, slave.engine, slave.validators, 0, 0)
            apply_register_chain(DeferredContext(RULES, draft, name, b""), body, None)
            draft.commit()

    def entries(
        self, known: Mapping[str, Entry] | None = None, encoded: Collection[str] = ()
    ) -> Iterator[tuple[str, Entry]]:
        """Return all state entries."""
        return iter(self.state.entries.items())

    def all_transactions(self) -> Iterator[StoredTransaction]:
        """Return all executed transactions, including rejected ones."""
        return iter(self.rows)

    def anchored_state(self, slave: SlaveRun) -> SlaveChain:
        """Return this ledger's state entry for a child chain."""
        return self.state.draft(0).require(chain_key(slave.chain), SlaveChain)

    def follow(self, payloads: Sequence[bytes]) -> None:
        """Execute the committed payloads that this ledger has not executed yet."""
        for payload in payloads[self._executed :]:
            if not payload.startswith(b"probe"):
                self._execute(*msgspec.msgpack.decode(payload, type=tuple[bytes, bytes]))
        self._executed = max(self._executed, len(payloads))

    def _execute(self, raw: bytes, sealed: bytes) -> None:
        envelope, payload = decode(Envelope, raw), open_payload(AnchorPayload, sealed)
        body, draft = decode(AnchorBlocks, envelope.public), self.state.draft(0)
        context = (
            envelope.sender,
            b"",
            Role.SUBSTATION,
            body,
            payload,
            sealed,
            b"",
            self._verify_signature,
        )
        verdict = self._rule(Call(RULES, draft, envelope, *context), body, payload)
        self.rows.append(StoredTransaction(0, 0, b"", raw, sealed, int(verdict), b""))
        if verdict == Verdict.ACCEPTED:
            draft.commit()
            self._check(body, payload)

    def _verify_signature(self, public_key: bytes, data: bytes, signature: bytes) -> bool:
        return any(
            slave.keys.verify(slave.public_keys[public_key], data, signature)
            for slave in self._slaves.values()
            if public_key in slave.public_keys
        )

    def _check(self, body: AnchorBlocks, payload: AnchorPayload) -> None:
        """Compare an accepted anchor with the blocks that the child chain committed.

        Raises:
            Violation: a block was skipped, anchored twice or altered.
        """
        slave, last = self._slaves[body.chain], self.heights[body.chain]
        words = (
            f"{slave.genesis.chain}: blocks {body.after + 1} to {body.height} were anchored when "
            f"the anchored height was {last}"
        )
        if body.after > last:
            raise Violation("no gap between anchors", words)
        if body.after < last:
            raise Violation("blocks are anchored once", words)
        if [*payload.records[:-1], body.record] != slave.hashes[body.after : body.height]:
            raise Violation("what is anchored was decided", words)
        self.heights[body.chain] = body.height


class LevelsTrial(Trial):
    """A run of a parent chain whose clients are the substations of child chains."""

    rule: Rule = staticmethod(anchor_blocks)
    ledger_kind = MasterLedger

    def __init__(
        self,
        plan: Plan,
        actions: Collection[Action] | None = None,
        replica: MakeReplica | None = None,
    ) -> None:
        super().__init__(replace(plan, clients=0), actions, replica)
        self.world.executed = self._follow
        self._slaves: dict[bytes, SlaveRun] = {}
        self._ledgers: list[MasterLedger] = []
        """Ledgers of the parent's validators."""
        delays_us = [int(plan.unit_us * 0.05 * 60 ** (step / 20)) for step in range(20)]
        self._link = Link(delays_us, ordered=False)
        self._link.lost = self._link.duplicated = 0.2
        self._nonce = 0

    def _run(self) -> None:
        world, seed = self.world, self.plan.seed
        runs = [slave_run(number) for number in range(seed, seed + SLAVES)]
        self._slaves = {slave.chain: slave for slave in runs}
        self._ledgers = [self.ledger_kind(self._slaves, self.rule) for _ in world.hosts]
        for slave in runs:
            world.at(world.random.randrange(self.plan.unit_us), self._anchor, slave)
        super()._run()
        self._link.lost = self._link.duplicated = 0.0
        self._wait_until_anchored()
        for slave in runs:
            self._rewrite(slave)

    # Substations are stateless: after a restart they read their position from both chains.

    def _anchor(self, slave: SlaveRun) -> None:
        """Send anchors for a child chain's blocks that the parent chain has not anchored yet."""
        world, random = self.world, self.world.random
        pause_us = int(self.plan.unit_us * 0.3 * 12 ** random.random())
        world.at(world.now_us + pause_us, self._anchor, slave)
        share = world.now_us / self.plan.active_us
        ledger = slave.ledger(random.randrange(100), share)
        if share < 1 and random.random() < REWRITTEN:
            ledger = ledger.with_altered_block(random.randint(0, ledger.height()))
        try:
            anchors = next_anchors(ledger, self.anchored_state(slave, random.choice(self._ledgers)))
        except InputError:
            return  # Another validator will have the blocks that this one lacks.
        for body, payload in anchors:
            for at_us in self._link.arrivals(world.now_us, random):
                world.at(at_us, self._arrive, (slave.genesis.chain, body, payload))

    def anchored_state(self, slave: SlaveRun, ledger: MasterLedger) -> SlaveChain:
        """Return the anchoring state from which a substation continues."""
        return ledger.anchored_state(slave)

    def _arrive(self, sent: tuple[str, AnchorBlocks, AnchorPayload]) -> None:
        """Propose an anchor to the leader, which rejects it if it is busy."""
        world, (sender, body, payload) = self.world, sent
        sealed = sealed_payload(bytes(SALT_BYTES), payload)
        self._nonce += 1
        raw = unsigned_envelope(
            sender=sender,
            nonce=self._nonce,
            kind=Kind.ANCHOR,
            expiry_s=0,
            body=body,
            sealed=sealed,
        )
        for host in world.up():
            host.pending[self._nonce] = True
        leader = world.leader()
        if leader and leader.paused_until_us <= world.now_us:
            world.step(leader, Propose(self._nonce, msgspec.msgpack.encode((raw, sealed))))

    def _follow(self, host: Host, _: Decide) -> None:
        host.pending.clear()
        self._ledgers[host.index].follow(self.checker.payloads[: host.count])

    # After the faults

    def _wait_until_anchored(self) -> None:
        """Run until all blocks are anchored except the last, which only a successor could prove.

        Raises:
            Violation: anchoring exceeds the liveness bound.
        """
        world, plan = self.world, self.plan
        steps = traits_of(plan.protocol, plan.profile).live_units * PROBES_A_UNIT
        while missing := self._missing():
            if not steps:
                raise Violation(LIVENESS, f"not fully anchored after healing: {', '.join(missing)}")
            steps -= 1
            world.run(world.now_us + plan.unit_us // PROBES_A_UNIT)
        self.clients.acknowledged = sum(self._ledgers[0].heights.values())

    def _missing(self) -> list[str]:
        """Describe each chain that is not fully anchored on some parent validator."""
        lagging = {}
        for host, ledger in zip(self.world.hosts, self._ledgers, strict=True):
            ledger.follow(self.checker.payloads[: host.count])
            for chain, slave in self._slaves.items():
                height, last = ledger.heights[chain], len(slave.records) - 1
                if height < last:
                    lagging[chain] = (
                        f"{slave.genesis.chain} is anchored up to block {height} of {last}"
                    )
        return list(lagging.values())

    def _rewrite(self, slave: SlaveRun) -> None:
        """Alter an anchored block and compare the ledger with its anchors.

        Raises:
            Violation: the comparison misses the altered block, or reports an unaltered ledger.
        """
        random, last = self.world.random, len(slave.records) - 1
        master = random.choice(self._ledgers)
        intact = SlaveLedger(slave.genesis, slave.records, ())
        changed = random.randint(1, max(1, last))
        for ledger, words in (
            (intact, ""),
            (intact.with_altered_block(changed), f"block {changed} was"),
        ):
            _, difference = compare_anchors(ledger, master)
            if last > 0 and not (difference.startswith(words) if words else difference == ""):
                detail = f"{slave.genesis.chain}, block {changed}: {difference or 'no difference'}"
                raise Violation("rewritten blocks are named", detail)
