"""A validator of a release that knows only the rules before proposals."""

import runpy

from gridpact.ledger.app import executor
from gridpact.ledger.rules.seats import GOVERNANCE_SINCE

if __name__ == "__main__":
    executor.RULES_VERSION = GOVERNANCE_SINCE - 1
    executor.KNOWN_RULES = range(executor.KNOWN_RULES[0], GOVERNANCE_SINCE)
    runpy.run_module("gridpact.node", run_name="__main__")
