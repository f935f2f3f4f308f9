"""Page on which members verify their invoices, built by `checker_page`.

`scripts` holds its JavaScript modules. `words` holds one translation file per language; adding a
language needs nothing else.
"""

from gridpact.apps.web.checker.page import checker_page

__all__ = ["checker_page"]
