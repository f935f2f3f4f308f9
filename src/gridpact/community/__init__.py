"""Energy communities: members, meter readings, invoices and payments, on a ledger of their own.

The folders form layers. Each imports only from those that are listed before it:

- Formats, which know nothing about a community's folder: `invoicing`, `banking`, `tariffs`,
  `settings`.
- Records, which are that folder with its ledger and its database: `ledger`, `database`, `office`,
  `creation`, `backups`.
- Rules, which are the calculations: `members`, `readings`, `mail`, `billing`, `trading`,
  `payments`, `contracts`, `governance`, `eda`, `witness`, `facts`.
- The differences between the kinds of community: `modes`.
- Queries and changes: `views`, `actions`. The front ends may read from every layer, but change the
  records through actions.
"""
