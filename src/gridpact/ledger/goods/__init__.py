"""An order book for instruments (goods) without physical delivery: allowances, certificates.

A good has a name and trades in whole units. Its registry tracks the holdings; `trading` and
`matching` handle orders and money through the `Register` interface, and do not interpret the units.
"""
