"""An order book for goods that are counted, not delivered in a slot: allowances, certificates.

A good is a name and a quantity in whole units. Its register says who holds how many; `trading`
knows orders, money and a `Register`, and never what the units stand for.
"""
