"""A trading community with carbon, whose November is archived after one correction day.

It trades from 29 November. Sun (m2) leaves after the 30th, and the others stay.
"""

import shutil
from unittest.mock import patch

from tests.support.community_folder import ADA, BEN, SUN
from tests.support.trading_community import day, day_file, found, run
from tests.support.trading_invoices import catch_up, trade

from gridpact.community.actions.billing.issuance import close

PERIOD = "2026-11"
TABLE = (
    "Name;Zählpunkt;Richtung;bis;Anlage (kWp)\n"
    f"Ada Moser;{ADA};Verbrauch;;\nSun GmbH;{SUN};Erzeugung;30.11.2026;5\n"
    f"Ben Kern;{BEN};Verbrauch;;\n"
)


def archive_november(parent, market="auction", *options):
    """Return the community's folder just before and just after archiving."""
    terms = ("--term", "wait=2d", "--term", "correction_days=1")
    folder = found(parent, market, "--start", day(29), *terms, *options, table=TABLE).folder
    trade(folder, 31, 1)
    run("community", "import", folder, *(day_file(parent, day(number)) for number in (29, 30)))
    catch_up(folder, 33, 2)
    with patch.object(close, "archive_periods"):
        run("community", "close", folder, PERIOD)
    before = shutil.copytree(folder, parent / "before" / folder.name)
    run("community", "close", folder, PERIOD)
    return before, folder
