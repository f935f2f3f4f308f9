"""The CometBFT engine: CometBFT orders envelopes, which the application executes over ABCI."""

from gridpact.node.cometbft.folders import begin_from_peers, write_homes
from gridpact.node.cometbft.process import find_program
from gridpact.node.cometbft.validator import CometbftValidator, serve

__all__ = [
    "CometbftValidator",
    "begin_from_peers",
    "find_program",
    "serve",
    "write_homes",
]
