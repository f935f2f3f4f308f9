"""The member table, export and erasure in an organiser's market."""

from contextlib import closing
from datetime import date
from pathlib import Path

import pytest
from tests.support.clock import move_clock
from tests.support.community_folder import join
from tests.support.contract_market import (
    POINTS,
    TABLE,
    act,
    import_days,
    new_market,
    person,
    sign_contract,
)
from tests.unit.apps.cli.small_run import call

from gridpact.apps.sites.folder import open_site
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.contracts import steps as actions
from gridpact.community.actions.members.erasure import forget
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.members.contract_parties import list_contracts
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, LEDGER, SETTINGS, Office
from gridpact.community.views.energy.retained_sales import read_retained_sales, retain_sales
from gridpact.community.views.members.export import export_member
from gridpact.community.views.members.table import tabulate_members, write_csv
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Translator
from gridpact.node.signer.keyfile import unlock
from gridpact.node.storage.store import delete_cache
from gridpact.operations.view import read_ledger


def add_column(table, header, **cells):
    head, *rows = table.splitlines()
    rows = [f"{row};{cells.get(row.partition(';')[0], '')}" for row in rows]
    return "\n".join([f"{head};{header}", *rows, ""])


@pytest.fixture
def market(tmp_path):
    office = new_market(tmp_path)
    sign_contract(office, "Ada", 50, 12)
    return office


def test_a_sellers_plant_survives_the_export_of_the_table(market):
    join(market, add_column(add_column(TABLE, "Anlage kWp", Rosa="9,9"), "Haushalt", Rosa="nein"))
    people, german = read_people(market.folder), Translator("de")
    assert (people[0].member.plant_w, people[0].member.is_household) == (9900, False)
    rows = tabulate_members(market, people, german)
    assert not {"Anteil", "Tarif", "Technologie"} & {*rows[0]}
    join(market, write_csv(rows, german).decode())
    assert read_people(market.folder) == people


def test_tables_that_contradict_the_contracts_change_nothing(market):
    people, leaving = read_people(market.folder), add_column(TABLE, "bis", Ada="31.12.2026")
    for table, reason in (
        (add_column(TABLE, "Preis ct/kWh", Ben="0"), "no effect"),
        (add_column(TABLE, "Anteil", Ben="10 %"), "no effect"),
        (leaving, "contract m1.1 runs"),
        (TABLE.replace("Erzeugung", "Verbrauch"), "contract m1.1 runs"),
    ):
        with pytest.raises(InputError, match=reason):
            join(market, table)
    assert read_people(market.folder) == people
    act(actions.end, market, "Ada", "m1.1", last_day=date(2026, 12, 31))
    join(market, leaving)


def test_a_party_sees_its_contracts_and_is_not_erased_while_they_run(market):
    move_clock(date(2026, 11, 10))
    exports = {name: export_member(market, person(market, name)) for name in ("Rosa", "Ada", "Ben")}
    assert [len(export["contracts"]) for export in exports.values()] == [1, 1, 0]
    for name in ("Rosa", "Ada"):
        with pytest.raises(InputError, match=r"Contract m1\.1 has not ended"):
            forget(market, name, unlock(market.folder / KEY))
    assert not any(member.is_forgotten for member in read_people(market.folder))


def read_history(folder, member):
    """Return a member's totals of November, and the energy in the slots of its second day."""
    site = open_site(folder)
    with closing(site.accounts), closing(site.folder.history) as history:
        slots = history.read_slots(member, date(2026, 11, 2))
        totals = history.sum_member(member, date(2026, 11, 1), date(2026, 11, 30))
        return totals, sum(slot.bought_wh + slot.sold_wh for slot in slots)


@pytest.mark.parametrize(("erased", "other"), [("Ada", "Rosa"), ("Rosa", "Ada")])
def test_after_an_erasure_the_audit_passes_and_the_invoice_verifies(tmp_path, erased, other):
    today = date(2026, 12, 10)
    move_clock(today)
    folder = new_market(tmp_path).folder
    settings = folder / SETTINGS
    settings.write_text(settings.read_text("utf-8").replace("days = 90", "days = 1"), "utf-8")
    office, key = Office.open(folder), unlock(folder / KEY)
    sign_contract(office, "Ada", 50, 12, last_day=date(2026, 11, 2))
    import_days(office, count=2, hourly_kwh={"Rosa": 4, "Ada": 1})
    with pytest.raises(InputError, match="2026-11"):
        forget(office, erased, key)
    (invoice,) = close(office, "2026-11", key, today)
    assert len(export_member(office, person(office, erased))["documents"]) == 1
    before = read_history(folder, person(office, other).id)
    assert before[0].bought_wh + before[0].sold_wh == 16_000
    assert before[0].saved_nano

    # Until validators have erased the buyer, its lines are both retained and on the ledger.
    with read_ledger(folder / LEDGER) as view:
        retain_sales(folder, view, person(office, erased))
    delete_cache(folder / LEDGER)
    assert read_history(folder, person(office, other).id) == before

    assert forget(office, erased, key, today).documents == [invoice]
    assert read_history(folder, person(office, other).id) == before
    assert list_contracts(office) == []
    for path in filter(Path.is_file, (folder / LEDGER).rglob("*")):
        assert POINTS[erased].lower().encode() not in path.read_bytes()
    assert call("ledger", "audit", folder / LEDGER).code == 0
    code = issued_documents(office)[0].document.check_code
    assert call("verify", invoice, "--root", code).code == 0
    export = export_member(office, person(office, other))
    assert len(export["documents"]) == 1
    assert sum(sale["energy_wh"] for sale in export.get("retained_sales", ())) == before[0].sold_wh
    assert call("community", "backup", folder, tmp_path / "backups").code == 0
    forget(office, other, key, today)
    assert [record.lines for record in read_retained_sales(folder)] == [[]]
