"""An upgrade corrects nothing, even if prices, fees and VAT were edited after invoicing."""

import json
import re

from tests.released import offices
from tests.released.community import bill_october, run_office
from tests.released.recordings import PASSPHRASE, copy_private, list_recordings, split_recordings
from tests.released.test_offices import resume_trading
from tests.support.searches import cases

RESUME = {
    "community": bill_october,
    "contracts": offices.resume_contracts,
    "trading": resume_trading,
}
EDITS = {"shared": 20, "delivered": 15, "fee_per_month": 4, "vat": '"standard"'}


@cases("recording", *split_recordings(list_recordings(*RESUME)))
def test_edited_settings_reach_no_invoiced_day(released, tmp_path, monkeypatch):
    monkeypatch.setenv("GRIDPACT_PASSPHRASE", PASSPHRASE)
    folder = copy_private(released, tmp_path / "copy")
    path = folder / "sonnfeld/community.toml"
    text = path.read_text("utf-8")
    for key, value in EDITS.items():
        text = re.sub(rf"(?m)^{key} = \S+", f"{key} = {value}", text)
    path.write_text(text, "utf-8")

    options = ["--accept", "first_day_missing", "--accept", "setting_differs"]
    if released.name == "trading":
        options += ["--accept", "retail_without_vat"]
    RESUME[released.name](folder, *options)

    bills = json.loads((folder / "sonnfeld/documents/2024-10/issued.json").read_bytes())
    lines = [line for bill in bills for item in bill["documents"] for line in item["lines"]]
    assert any(line["vat"]["rate_permille"] == 200 for line in lines)
    september = {
        (line["first_day"], line["price_micro"], line["vat"]["rate_permille"])
        for line in lines
        if (line.get("first_day") or "2024-10") < "2024-10"
    }
    # The sharing community corrects the readings of one day, which keeps its prices and its VAT.
    corrected = {("2024-09-26", price_micro, 0) for price_micro in (120_000, 100_000)}
    assert september == (corrected if released.name == "community" else set())
    assert json.loads(run_office(folder, "row list", "--json"))["rows"] == []
