"""The prices of the suppliers that some of the village's homes have chosen."""

from typing import TYPE_CHECKING

from gridpact.community.actions.members.supplier_prices import SetSupplierPrices
from gridpact.community.database.connection import write_database
from gridpact.community.database.supplier_prices import SupplierHistory, save_supplier_history
from gridpact.community.members.directory import read_people
from gridpact.community.trading.own_prices import sign_records
from gridpact.lab.demo_village.village import FIRST_TRADING_DAY, match_households

if TYPE_CHECKING:
    from gridpact.community.office import Office
    from gridpact.lab.demo_village.presets.preset import Preset
    from gridpact.node.signer.keyfile import SigningKey


def enter_supplier_prices(office: Office, preset: Preset, key: SigningKey) -> None:
    """Store the homes' own prices from the first trading day on, and sign those that bind."""
    if not preset.suppliers:
        return
    office.read()
    for person, home in match_households(read_people(office.folder)):
        if texts := preset.suppliers.get(home.number):
            action = SetSupplierPrices.from_texts(person.id, *texts)
            _, prices = action.plan(office, FIRST_TRADING_DAY).preview
            # Applying each action would take a block for each home.
            with write_database(office.folder) as db:
                history = SupplierHistory(((FIRST_TRADING_DAY, prices),), serial=1)
                save_supplier_history(db, person.id, history)
    sign_records(office, key)
