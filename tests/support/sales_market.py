"""An organiser's market whose November is billed on 3 December, for tests of its money.

| invoice | seller | buyer | kWh | net + VAT | paid |
| 2026-m5-0001 | Sol | Ada | 16 | 240 + 48 | through the organiser, by direct debit |
| 2026-m5-0002 | Sol | Ben | 16 | 160 + 32 | through the organiser, by transfer |
| 2026-m1-0001 | Rosa | Ben | 16 | 144 | directly |
| 2026-m1-0002 | Rosa | Cyd | 8 | gift | |
"""

import shutil
from datetime import date

import pytest
from tests.support.contract_market import new_market, sign_contract
from tests.support.seller_invoices import LAST_DAYS, PERIOD, TABLE, import_all
from tests.support.sepa_office import configure

from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.office import KEY, Office
from gridpact.node.signer.keyfile import unlock

ISSUED = date(2026, 12, 3)
ADA_TO_SOL, BEN_TO_SOL, BEN_TO_ROSA, GIFT = (
    f"2026-{number}" for number in ("m5-0001", "m5-0002", "m1-0001", "m1-0002")
)
_built = []


@pytest.fixture
def market(tmp_path_factory, tmp_path):
    """A copy of the market, which is built once for all modules that import this fixture."""
    if not _built:
        office = new_market(tmp_path_factory.mktemp("sales"), TABLE)
        office = configure(office, creditor_id='"AT61ZZZ01234567890"')
        sign_contract(office, "Ada", 25, 15, seller="Sol", through_organiser=True, **LAST_DAYS)
        sign_contract(office, "Ben", 25, 10, seller="Sol", through_organiser=True, **LAST_DAYS)
        sign_contract(office, "Ben", 25, 9, **LAST_DAYS)
        sign_contract(office, "Cyd", 12.5, 0, **LAST_DAYS)
        import_all(office)
        close(office, PERIOD, unlock(office.folder / KEY), ISSUED)
        _built.append(office.folder)
    return Office.open(shutil.copytree(_built[0], tmp_path / "c"))
