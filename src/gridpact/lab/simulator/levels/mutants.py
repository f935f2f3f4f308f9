"""Mutants of two-level anchoring with one bug each, which the checkers must detect."""

from collections.abc import Iterator
from dataclasses import dataclass

from msgspec.structs import replace

from gridpact.core.model import Verdict
from gridpact.lab.simulator.levels.child_chains import SlaveRun
from gridpact.lab.simulator.levels.parent_chain import LevelsTrial, MasterLedger
from gridpact.lab.simulator.subjects import with_parts
from gridpact.lab.simulator.trial import LIVENESS
from gridpact.ledger.anchoring.transactions import anchor_blocks, chain_key
from gridpact.ledger.anchoring.types import AnchorBlocks, AnchorPayload, SlaveChain
from gridpact.ledger.rules.interfaces import Call
from gridpact.node.storage.rows import StoredTransaction


def _after_any(call: Call, body: AnchorBlocks, payload: AnchorPayload) -> Verdict:
    key = chain_key(body.chain)
    stored = call.draft.require(key, SlaveChain)
    call.draft.put(key, replace(stored, height=body.after, record=body.parent))
    return anchor_blocks(call, body, payload)


def _without_proof(call: Call, body: AnchorBlocks, payload: AnchorPayload) -> Verdict:
    key = chain_key(body.chain)
    stored = call.draft.require(key, SlaveChain)
    call.draft.put(key, replace(stored, validators=[]))
    verdict = anchor_blocks(call, body, payload)
    updated = call.draft.require(key, SlaveChain)
    call.draft.put(key, replace(updated, validators=stored.validators))
    return verdict


class Skipping(LevelsTrial):
    """A restarted substation resumes at the last committed block, not the last anchored one."""

    def anchored_state(self, slave: SlaveRun, ledger: MasterLedger) -> SlaveChain:
        """In the second half of the run, claim that half of the blocks are already anchored."""
        stored, height = super().anchored_state(slave, ledger), len(slave.records) // 2
        if self.world.now_us < self.plan.active_us // 2 or stored.height >= height:
            return stored
        return replace(stored, height=height, record=slave.hashes[height - 1])


class WithoutPayloads(MasterLedger):
    """A ledger that has lost its off-chain payloads."""

    def all_transactions(self) -> Iterator[StoredTransaction]:
        """Return all transactions without their sealed payloads."""
        return (replace(row, sealed=None) for row in super().all_transactions())


AnyParent = with_parts(LevelsTrial, rule=staticmethod(_after_any))
Believing = with_parts(LevelsTrial, rule=staticmethod(_without_proof))
SkippingToAny = with_parts(Skipping, rule=staticmethod(_after_any))
Forgetting = with_parts(LevelsTrial, ledger_kind=WithoutPayloads)


@dataclass(frozen=True, slots=True)
class BrokenLevels:
    """A two-level mutant and the violation that it must cause."""

    trial: type[LevelsTrial]
    rule: str
    """The property that must be violated."""
    seeds: int
    """Number of seeds, starting at 0, within which the bug must be detected."""


BROKEN_LEVELS = {
    "the parent takes any parent": BrokenLevels(AnyParent, "blocks are anchored once", 3),
    "the parent believes substations": BrokenLevels(Believing, "what is anchored was decided", 3),
    "a substation skips after a restart": BrokenLevels(Skipping, LIVENESS, 3),
    "it skips, and the parent takes it": BrokenLevels(SkippingToAny, "no gap between anchors", 6),
    "records between anchors are lost": BrokenLevels(Forgetting, "rewritten blocks are named", 3),
}
"""Two-level mutants, keyed by a description of the bug."""
