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
