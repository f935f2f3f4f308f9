"""The names of the files and folders in a validator's home, beside its settings."""

ENDING = "predecessor-ending"
GENESIS = "genesis.json"
LINK_KEY = "link.key"
LEDGER = "ledger"
SIGNER = "signer"
WITNESS = "witness"
