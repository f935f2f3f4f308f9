"""The random sequences of sharing and contracts, on one computer and under a consortium's rules."""

from collections import Counter
from random import Random

import pytest
from tests.properties.office_contract_driver import MarketSequence
from tests.properties.office_contract_model import HOLDERS
from tests.properties.office_driver import Sequence, run_sequence
from tests.support.consortium import approve_by_partners
from tests.support.searches import seeds
from tests.support.sharing_consortium import compare_readings, create_consortium
from tests.support.trading_community import run

from gridpact.community.database.pseudonyms import Pseudonyms
from gridpact.community.governance.price_checks import check_agreed_prices
from gridpact.community.members.terms import point_id
from gridpact.community.office import Office


class Twin:
    """Draws each event from a seed of its own, since twins need different numbers of commands."""

    step = 0

    def check_step(self):
        self.step += 1
        self.rng.seed(f"{self.seed} {self.step}")

    def send_close(self, month, attempts=4, accept=()):
        state = self.rng.getstate()
        super().send_close(month, attempts, accept)
        self.rng.setstate(state)

    def write_member_table(self):
        """Keep the order of the rows, which the invoice numbers follow."""
        return self.community.write_table(self.with_numbers, Random(self.seed))

    def list_cents(self):
        return {
            number: (item["kind"], item["cancels"], [line["net_cents"] for line in item["lines"]])
            for number, item in self.documents.items()
        }


class OnValidators(Twin):
    """Before each close, the witness compares its files, and the partners agree to new prices."""

    def create(self, market):
        create_consortium(self.folder, self.write_settings(), market)

    def send_readings(self, days):
        super().send_readings(days)
        compare_readings(self.folder, self.home / "readings.csv")

    def send_close(self, month, attempts=4, accept=()):
        compare_readings(self.folder)
        if check_agreed_prices(Office.open(self.folder)):
            number = run("validator", "proposal", "new", self.folder, "--prices").split()[1]
            approve_by_partners(self.folder, number)
        super().send_close(month, attempts, accept)


@seeds(1, 8)
@pytest.mark.parametrize("kind", [Sequence, MarketSequence])
def test_a_consortium_bills_the_same_cents_as_one_computer(kind, seed, monkeypatch):
    if kind is MarketSequence:
        # The order of ids decides who gets a Wh that rounding leaves, so it is kept as in a move.
        pseudonyms = Pseudonyms.create(map(point_id, HOLDERS))
        monkeypatch.setattr(Pseudonyms, "create", lambda: pseudonyms)
    together, alone = (
        run_sequence(seed, Counter(), type(kind.__name__, (place, kind), {}))
        for place in (OnValidators, Twin)
    )
    assert alone.documents
    assert together.list_cents() == alone.list_cents()
