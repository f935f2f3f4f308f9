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

from typing import TYPE_CHECKING

from gridpact.core.lazy_exports import export_lazily

if TYPE_CHECKING:
    from gridpact.node.engine.embedded import EmbeddedEngine
    from gridpact.node.engine.port import EnginePort
    from gridpact.node.engine.signature_worker import verify_signature
    from gridpact.node.privacy.erasure import forget_participant
    from gridpact.node.privacy.export import export_participant
    from gridpact.node.storage.snapshot import restore_ledger
    from gridpact.node.storage.store import LedgerStore
    from gridpact.node.transactions.keys import SimulatedKeys
    from gridpact.node.transactions.wallet import Wallet
    from gridpact.node.verification.audit import audit_ledger
    from gridpact.node.verification.prover import prove_bill, prove_state, prove_transaction
else:
    __getattr__, __dir__ = export_lazily(__name__)

__all__ = [
    "EmbeddedEngine",
    "EnginePort",
    "LedgerStore",
    "SimulatedKeys",
    "Wallet",
    "audit_ledger",
    "export_participant",
    "forget_participant",
    "prove_bill",
    "prove_state",
    "prove_transaction",
    "restore_ledger",
    "verify_signature",
]
