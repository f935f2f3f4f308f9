"""The deterministic state machine: kernel, transaction rules, settlement and registries.

The folders form layers. Each imports only from those that are listed before it:

- The foundation of every market: `kernel`, `settlement`, `rules`, `orderbook`.
- A real community's records: `days`, `policy`.
- The papers' subjects, which simulations and real markets share: `carbon`, `scores`.
- Features with their own transactions and state entries: `grid`, `supply`, `limits`, `goods`,
  `certificates`, `allowances`, `anchoring`.
- Procedures that span several features: `oversight`, `governance`, `accounts`, `billing`,
  `archive`, `succession`.
- The state machine that runs all of them: `execution`, `app`.
"""

from typing import TYPE_CHECKING

if not TYPE_CHECKING:  # the type checker must still reject these imports in our own code

    def __getattr__(name: str) -> object:
        """Serve the names that were released here and now live in `gridpact.ledger.kernel`."""
        from importlib import import_module

        kernel = import_module("gridpact.ledger.kernel")
        if name != "__all__" and name not in kernel.__all__:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(kernel, name)
