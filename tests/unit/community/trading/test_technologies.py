"""With certificates or carbon, no plant begins to count without a stated technology."""

import pytest
from tests.support.community_folder import ADA, BEN, SUN, new_office
from tests.support.trading_community import TABLE, admit, day, found, init, run, state_solar
from tests.support.web_forms import read_errors, submit
from tests.unit.apps.web.office_client import clicking

from gridpact.community.actions.members.edits import ImportMembers
from gridpact.community.actions.members.registration.editing import plan_refresh
from gridpact.community.database.connection import write_database
from gridpact.community.members.directory import read_people
from gridpact.community.office import SETTINGS, Office
from gridpact.community.trading.sites import read_sites
from gridpact.core.errors import InputError
from gridpact.core.model.certificates import Device
from gridpact.ledger.certificates.keys import device_key
from gridpact.ledger.rules.fuel_history import list_fuels
from gridpact.ledger.rules.keys import party_key

CARBON, CERTIFICATES = ("--carbon", 300), ("--certificates", "granular")
HYDRO = state_solar(TABLE).replace("pv-rooftop", "hydro")


def plan(folder, text):
    path = folder.parent / "members.csv"
    path.write_text(text, encoding="utf-8")
    return ImportMembers(path).plan(Office.open(folder), day(1)).preview


def list_rejected(folder, text):
    """Return the names of the members for whom a table is rejected."""
    with pytest.raises(InputError) as caught:
        plan(folder, text)
    texts = " ".join(map(str, caught.value.problems))
    return [name for name in ("Ada", "Sun", "Ben") if name in texts]


def read_technology(folder, member="m2"):
    return read_sites(Office.open(folder), read_people(folder))[member].technology


@pytest.mark.parametrize("options", [CARBON, CERTIFICATES])
def test_a_new_producer_needs_a_technology(tmp_path, options):
    folder = init(tmp_path, "auction", *options)
    for text in (TABLE, TABLE.replace(";5\n", ";\n"), HYDRO.replace("hydro", "")):
        assert list_rejected(folder, text) == ["Sun"]
    assert len(plan(folder, TABLE.replace(";5\n", ";0\n")).joined) == 3  # a battery
    admit(folder, HYDRO)
    again = plan(folder, TABLE)
    assert (again.changed, again.tasks, read_technology(folder)) == ([], [], "hydro")
    for gained in (f"{BEN};Erzeugung;;;", f"{BEN};Verbrauch;;;3"):
        assert list_rejected(folder, TABLE.replace(f"{BEN};Verbrauch;;;", gained)) == ["Ben"]


def test_a_producer_of_an_earlier_release_needs_none(tmp_path):
    folder = found(tmp_path, "auction", *CARBON).folder
    with write_database(folder) as db:
        db.execute("DELETE FROM technologies")
    assert not plan(folder, TABLE).changed
    admit(folder, HYDRO)
    assert read_technology(folder) == "hydro"


def test_certificates_begin_with_the_stated_technology(tmp_path):
    folder = found(tmp_path).folder
    settings = folder / SETTINGS
    plain = settings.read_text("utf-8")
    settings.write_text(f'certificates = "granular"\n{plain}', "utf-8")
    with pytest.raises(InputError):
        plan_refresh(Office.open(folder))
    settings.write_text(plain, "utf-8")
    admit(folder, HYDRO)
    run("community", "move", folder, "--market", "uniform", "--start", day(3), *CERTIFICATES)
    plant = Office.open(folder).value(device_key("m2", "m2-plant"), Device)
    assert plant.terms.technology == "hydro"


def test_an_excluded_plant_is_not_certified_as_solar_later(tmp_path):
    office = found(tmp_path, "auction", "--certificates", "cn-gec", table=HYDRO)
    assert not plan_refresh(office).tasks


@pytest.mark.parametrize("options", [CARBON, CERTIFICATES])
def test_a_market_moves_only_with_its_technologies(tmp_path, options):
    folder = found(tmp_path).folder
    move = "community", "move", folder, "--market", "uniform", "--start", day(3), *options
    with pytest.raises(AssertionError, match="Sun GmbH"):
        run(*move)
    assert Office.open(folder).market.mechanism == "auction"
    admit(folder, HYDRO)
    run(*move)
    assert Office.open(folder).market.mechanism == "uniform"


def test_a_sharing_community_trades_once_it_has_stated_its_technologies(tmp_path):
    folder = new_office(tmp_path, TABLE).folder
    assert "'technology'" in run("community", "move", folder, "--market", "auction", *CARBON)
    assert party_key("m2-meter1") not in Office.open(folder).entries
    assert list_rejected(folder, TABLE.replace(";5\n", ";\n")) == ["Sun"]
    admit(folder, HYDRO.replace("hydro", "gas"))
    office = Office.open(folder)
    assert party_key("m2-meter1") in office.entries
    assert [fuel.technology for fuel in list_fuels(office.view, "m2")] == ["gas"]


def test_the_form_preselects_no_technology(tmp_path):
    table = f"Name;Zählpunkt;Richtung\nAda Moser;{ADA};Verbrauch\n"
    folder = found(tmp_path, "auction", *CARBON, table=table).folder
    fields = {"name": "Mill", "point-0": SUN, "direction-0": "generation"}
    with clicking(folder) as client:
        form = client.get("/office/members/new")
        assert list(read_errors(submit(client, form, "Continue", **fields))) == ["technology"]
        preview = submit(client, form, "Continue", **fields, technology="hydro")
        assert "Hydropower" in preview.text
        submit(client, preview, "Add member", step="confirm")
        edit = client.get("/office/members/m2/edit")
        submit(client, edit, "Continue", technology="biomass")
    assert read_technology(folder) == "biomass"
