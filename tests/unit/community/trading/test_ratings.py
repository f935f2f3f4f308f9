"""The member table registers plants and batteries, and agents stay within their power."""

import pytest
from tests.support.contract_days import instruct, list_accepted, list_orders
from tests.support.node_runs import count_verdicts
from tests.support.trading_community import TABLE, admit, day, init, run
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.member.member_client import browse, switch_member

from gridpact.community.actions.members.registration.editing import plan_edit, plan_refresh
from gridpact.community.members.directory import read_people
from gridpact.community.members.fields import format_member
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import Office
from gridpact.core.model import Side, Verdict
from gridpact.ledger.rules.device_limits import get_rating
from gridpact.ledger.rules.transactions import Kind


def with_power(plant, battery):
    """Return the table with these cells for Sun, who is the only member that feeds in."""
    header, *rows = TABLE.splitlines()
    rows = [row.replace(";5", f";{plant};{battery}") if "Sun" in row else f"{row};" for row in rows]
    return "\n".join([f"{header};Speicher (kW)", *rows, ""])


def read_output_w(folder, member="m2"):
    return get_rating(Office.open(folder).view, member).output_w


def test_the_table_limits_offers_only_where_it_knows_the_plant(tmp_path):
    folder = init(tmp_path, "auction")
    admit(folder, with_power("", ""))
    assert (read_output_w(folder, "m1"), read_output_w(folder)) == (0, None)
    # A member's own figure is shown in the office's form, but saving that sets no limit.
    instruct(folder, "m2", "plant_kw=90")
    office, sun = Office.open(folder), read_people(folder)[1]
    fields = format_member(sun.member, get_mode(office).read_sites([sun])["m2"])
    assert (fields["plant"], plan_edit(office, fields, "m2").update.tasks) == ("90", [])
    assert "battery of 0.1 kW" in admit(folder, with_power("0,3", "0,1"))
    admit(folder, with_power("", ""))
    assert (read_output_w(folder), plan_refresh(Office.open(folder)).tasks) == (400, [])
    instruct(folder, "m2", "plant_kw=90")
    run("community", "advance", folder, f"{day(0)}T13:00")
    assert max(order.energy_wh for _, order in list_orders(folder, "m2")) == 400
    assert set(count_verdicts(folder)) == {Verdict.ACCEPTED}
    with browse(folder, "m2") as client:
        assert "at most 0.4 kW" in client.get("/me/contracts").text
        switch_member(client, "m1")
        assert "offer-limit" not in client.get("/me/contracts").text
    # Ada starts to feed in, with a plant whose power nobody has entered.
    admit(folder, with_power("", "").replace("Verbrauch", "beides", 1))
    assert read_output_w(folder, "m1") is None


@pytest.mark.parametrize(("battery", "output_w"), [("", None), ("0", 5_000)])
def test_a_market_that_schedules_batteries_needs_their_power_too(tmp_path, battery, output_w):
    folder = init(tmp_path, "blocks")
    admit(folder, with_power("5", battery))
    assert (read_output_w(folder, "m1"), read_output_w(folder)) == (None, output_w)


def test_blocks_come_before_quotes_and_one_that_does_not_fit_is_reported(tmp_path):
    folder = init(tmp_path, "blocks")
    admit(folder, with_power("1", "0"))
    block = "{side='sell', power_kw=0.8, minutes=60, start='12:00', end='13:00'}"
    instruct(folder, "m2", "plant_kw=90", f"blocks=[{block}, {block}]")
    done = call("community", "advance", folder, f"{day(0)}T13:00")
    ((_, placed),) = list_accepted(folder, Kind.SLOT_QUOTES, "m2")
    offers_wh = [quote.energy_wh for quote in placed.quotes if quote.side == Side.OFFER]
    assert (placed.quotes[12].energy_wh, max(offers_wh)) == (200, 1_000)
    assert len(list_accepted(folder, Kind.BLOCK_ORDER, "m2")) == 1
    assert set(count_verdicts(folder)) == {Verdict.ACCEPTED}
    assert "place block 2" in done.out + done.err + call("community", "status", folder).out
