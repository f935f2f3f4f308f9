"""Two levels with one thing wrong, each of which the checkers must catch."""

from __future__ import annotations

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
from gridpact.node.storage.tables import StoredTransaction


def _after_any(call: Call, body: AnchorBlocks, payload: AnchorPayload) -> Verdict:
    key = chain_key(body.chain)
    held = call.draft.require(key, SlaveChain)
    call.draft.put(key, replace(held, height=body.after, record=body.parent))
    return anchor_blocks(call, body, payload)


def _without_proof(call: Call, body: AnchorBlocks, payload: AnchorPayload) -> Verdict:
    key = chain_key(body.chain)
    held = call.draft.require(key, SlaveChain)
    call.draft.put(key, replace(held, validators=[]))
    verdict = anchor_blocks(call, body, payload)
    now_held = call.draft.require(key, SlaveChain)
    call.draft.put(key, replace(now_held, validators=held.validators))
    return verdict


class Skipping(LevelsTrial):
    """A substation that starts again goes on from the last decided block, not the last anchored."""

    def held(self, slave: SlaveRun, ledger: MasterLedger) -> SlaveChain:
        """See `LevelsTrial.held`."""
        held, height = super().held(slave, ledger), len(slave.records) // 2
        if self.world.now_us < self.plan.active_us // 2 or held.height >= height:
            return held
        return replace(held, height=height, record=slave.hashes[height - 1])


class WithoutPayloads(MasterLedger):
    """A ledger without what lies beside the chain."""

    def all_transactions(self) -> Iterator[StoredTransaction]:
        """See `LedgerStore.all_transactions`."""
        return (replace(row, sealed=None) for row in super().all_transactions())


AnyParent = with_parts(LevelsTrial, rule=staticmethod(_after_any))
Believing = with_parts(LevelsTrial, rule=staticmethod(_without_proof))
SkippingToAny = with_parts(Skipping, rule=staticmethod(_after_any))
Forgetting = with_parts(LevelsTrial, ledger_kind=WithoutPayloads)


@dataclass(frozen=True, slots=True)
class BrokenLevels:
    """Two levels with one thing wrong."""

    trial: type[LevelsTrial]
    rule: str
    """The property that must be found broken."""
    seeds: int
    """Within so many seeds from 0 on it must be caught."""


BROKEN_LEVELS = {
    "the master takes any parent": BrokenLevels(AnyParent, "blocks are anchored once", 3),
    "the master believes substations": BrokenLevels(Believing, "what is anchored was decided", 3),
    "a substation skips after a restart": BrokenLevels(Skipping, LIVENESS, 3),
    "it skips, and the master takes it": BrokenLevels(SkippingToAny, "no gap between anchors", 6),
    "records between anchors are lost": BrokenLevels(Forgetting, "rewritten blocks are named", 3),
}
"""By what is wrong."""
