"""A validator of a release that knows only the rules before the newest."""

import runpy

from gridpact.ledger.app import executor

if __name__ == "__main__":
    executor.RULES_VERSION -= 1
    executor.KNOWN_RULES = executor.KNOWN_RULES[:-1]
    runpy.run_module("gridpact.node", run_name="__main__")
