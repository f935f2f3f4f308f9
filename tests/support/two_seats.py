"""A trading community with two seats on a stepped clock, and transactions of its duty keys."""

import shutil
from unittest.mock import patch

from tests.support.trading_community import admit, init

from gridpact.community.office import LEDGER
from gridpact.community.trading.validators import Consortium
from gridpact.ledger.rules.genesis import GenesisParty
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.duty_key import DUTY_KEY, DUTY_ROLES
from gridpact.node.signer.keyfile import SigningKey, new_key, unlock_with

STANDBY = "standby"
_STANDBY_SEED = bytes(range(32))


def found_stepped_consortium(parent, market, *options):
    """Return the folder of a community with members and two seats, on a stepped clock.

    The second seat is the standby's, whose key is `STANDBY.json` in the same folder.
    """
    list_parties = Consortium.list_parties
    standby = GenesisParty(STANDBY, SigningKey(_STANDBY_SEED).public, int(DUTY_ROLES))
    with patch.object(Consortium, "list_parties", lambda self: [*list_parties(self), standby]):
        folder = init(parent, market, *options)
    new_key(folder / f"{STANDBY}.json", None, seed=_STANDBY_SEED)
    admit(folder)
    return folder


def act_as(folder, party):
    """Let another validator's key perform the duties, as if the office's node were down."""
    shutil.copyfile(folder / f"{party}.json", folder / DUTY_KEY)


def sign_as(folder, party, *transactions):
    """Send (kind, body, payload) triples with a validator's duty key, and return the verdicts."""
    key = unlock_with(folder / (DUTY_KEY if party == "operator" else f"{party}.json"))
    return send(
        folder / LEDGER,
        [TransactionRequest(Author(party, key.sign), *item) for item in transactions],
    )
