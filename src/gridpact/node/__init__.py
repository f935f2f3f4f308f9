"""Engines, storage, signing and networking: the programs that run the ledger.

The folders and modules form layers. Each imports only from those that are listed before it:

- A ledger in one process: `runtime`, `protobuf`, `storage`, `transactions`, `engine`,
  `verification`, `privacy`.
- Keys and connections: `rpc`, `signer`, `p2p`, `membership`, `client`, `duty_key`.
- The services of every validator, and its base class: `guard`, `office_copy`, `health`,
  `validator`.
- The two kinds of validator: `replica`, `cometbft`.
- Setting up and starting: `candidacy`, `relocation`, `devnet`, `launcher`.

The exported names are imported lazily, so that a signer, which needs none of them, starts faster.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from gridpact.node.engine.embedded import EmbeddedEngine
    from gridpact.node.engine.port import EnginePort, Refusal
    from gridpact.node.engine.signature_worker import verify_signature
    from gridpact.node.privacy.erasure import forget_participant
    from gridpact.node.privacy.export import export_participant
    from gridpact.node.storage.snapshot import restore_ledger, snapshot_ledger
    from gridpact.node.storage.store import LedgerStore
    from gridpact.node.transactions.keys import SimulatedKeys
    from gridpact.node.transactions.wallet import Wallet
    from gridpact.node.verification.audit import audit_ledger
    from gridpact.node.verification.prover import prove_bill, prove_state, prove_transaction

__all__ = [
    "EmbeddedEngine",
    "EnginePort",
    "LedgerStore",
    "Refusal",
    "SimulatedKeys",
    "Wallet",
    "audit_ledger",
    "export_participant",
    "forget_participant",
    "prove_bill",
    "prove_state",
    "prove_transaction",
    "restore_ledger",
    "snapshot_ledger",
    "verify_signature",
]
_MODULES = {
    "EmbeddedEngine": "engine.embedded",
    "EnginePort": "engine.port",
    "LedgerStore": "storage.store",
    "Refusal": "engine.port",
    "SimulatedKeys": "transactions.keys",
    "Wallet": "transactions.wallet",
    "audit_ledger": "verification.audit",
    "export_participant": "privacy.export",
    "forget_participant": "privacy.erasure",
    "prove_bill": "verification.prover",
    "prove_state": "verification.prover",
    "prove_transaction": "verification.prover",
    "restore_ledger": "storage.snapshot",
    "snapshot_ledger": "storage.snapshot",
    "verify_signature": "engine.signature_worker",
}


def __getattr__(name: str) -> object:
    """Load a name from its module when it is first used."""
    if name not in _MODULES:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    value: object = getattr(import_module(f"{__name__}.{_MODULES[name]}"), name)
    globals()[name] = value
    return value
