"""A validator of a release that knows only the rules before the newest."""

import runpy

from gridpact.ledger.app import application

if __name__ == "__main__":
    application.RULES_VERSION -= 1
    application.KNOWN_RULES = application.KNOWN_RULES[:-1]
    runpy.run_module("gridpact.node", run_name="__main__")
