"""Members' carbon follows the readings that are corrected after their day became final."""

from tests.support.community_folder import ADA, BEN, SUN
from tests.support.trading_community import day, day_file, found, run

from gridpact.community.billing.carbon_note import note_carbon
from gridpact.community.invoicing.types import Day
from gridpact.community.office import Office
from gridpact.ledger.carbon.corrections import corrected_carbon_key, read_corrected_carbon

TABLE = (
    f"Name;Zählpunkt;Richtung;Anlage (kWp);technology;CO2 g/kWh\nAda Moser;{ADA};Verbrauch;;;\n"
    f"Sun GmbH;{SUN};Erzeugung;5;gas;600\nBen Kern;{BEN};Verbrauch;;;\n"
)


def read_grams(folder, member):
    """Return a member's traced and market-based carbon of the first day."""
    carbon = read_corrected_carbon(Office.open(folder).view, member, str(day(1)))
    return carbon.load_ug / 10**6, (carbon.bought_ug + carbon.supplied_ug) / 10**6


def test_a_correction_changes_the_carbon_of_all_consumers_and_can_be_undone(tmp_path):
    folder = found(tmp_path, "auction", "--carbon", "300", table=TABLE).folder
    run("community", "advance", folder, day(2))
    run("community", "import", folder, day_file(tmp_path, day(1)))
    run("community", "advance", folder, day(6))
    first = 16 * 300 + 8 * 600
    assert read_grams(folder, "m1") == (first, first)

    # The gas unit covered only half of the load, and Ada took three kWh in one night hour.
    path = day_file(tmp_path, day(1), sun=1)
    path.write_text(path.read_text("utf-8").replace("01:00;1,000", "01:00;3,000"), "utf-8")
    run("community", "import", folder, path)
    bens = 16 * 300 + 8 * 450
    assert read_grams(folder, "m3") == (bens, bens)
    assert read_grams(folder, "m1") == (bens + 600, bens + 600)
    assert note_carbon(Office.open(folder), "m1", [Day(day(1), 0, 0)]).parameters == {"mass": 9}

    run("community", "import", folder, day_file(tmp_path, day(1)), "--accept", "readings_replaced")
    assert read_grams(folder, "m1") == (first, first)
    assert Office.open(folder).entries.get(corrected_carbon_key("m1", str(day(1)))) is None
    run("ledger", "audit", folder / "ledger")
