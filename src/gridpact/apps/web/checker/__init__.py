"""The page on which members check their documents: `checker_page` returns it.

`scripts` has its JavaScript, a module for each job; `words` a file for each language, which is all
that another language needs.
"""

from gridpact.apps.web.checker.page import checker_page

__all__ = ["checker_page"]
