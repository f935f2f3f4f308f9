"""Energy communities: members, meter readings, invoices and payments, on a ledger of their own.

The folders form layers. Each imports only from those that are listed before it:

- Formats, which know nothing about a community's folder: `invoicing`, `banking`, `tariffs`,
  `settings`, `targets`.
- Records, which are that folder with its ledger and its database: `ledger_disk`, `ledger_state`,
  `ledger_trial`, `ledger_cache`, `database`, `witness_rules`, `office`, `creation`, `mail_server`.
- Rules, which are the calculations: `membership`, `readings`, `periods`, `trading`, `mailbox`,
  `payments`, `contracts`, `governance`, `eda`, `witness`.
- The differences between the kinds of community: `modes`.
- Queries and changes: `views`, `actions`. The front ends may read from every layer, but change the
  records through actions.
"""
