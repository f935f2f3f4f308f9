"""Page on which members verify their invoices, built by `checker_page`.

`scripts` holds its JavaScript modules, and `texts` the messages that they show.
"""

from gridpact.apps.web.checker.page import checker_page

__all__ = ["checker_page"]
