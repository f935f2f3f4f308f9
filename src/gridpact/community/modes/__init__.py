"""The three kinds of community: sharing, trading and contracts.

`base.py` lists the questions that depend on the kind, such as which days are billed and who issues
an invoice. One module for each kind answers them.
"""
