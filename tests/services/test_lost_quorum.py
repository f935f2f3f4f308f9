"""An office loses its quorum in the middle of each step of a month, and still bills it once."""

import signal
from contextlib import closing, contextmanager
from datetime import date

import pytest
from tests.support.community_folder import with_sender
from tests.support.running_community import Processes
from tests.support.trading_community import run

from gridpact import Community
from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.members.edits import ImportMembers
from gridpact.community.actions.payments.bank import BookPayments, RecordCashPayment
from gridpact.community.actions.readings.meter_files import ImportReadings
from gridpact.community.office import SETTINGS, Office
from gridpact.community.views.backups.unrecorded import list_unrecorded
from gridpact.core.errors import InputError
from gridpact.core.units import NANO_PER_CENT
from gridpact.ledger.kernel import Account, account_key
from gridpact.node.client import outages
from gridpact.node.client.submitter import Submitter
from gridpact.node.rpc.node_state import request_node_state

DAY = date(2025, 6, 30)
"""The last day of a past month. It has 24 hours, unlike some 31 March or 31 October."""


def found(parent, engine):
    folder = parent / "office"
    options = ("--market", "auction", "--slot-minutes", 60, "--unsealed", "--engine", engine)
    run("community", "init", folder, "--name", "Lindenhof", "--local-validators", 4, *options)
    settings = with_sender((folder / SETTINGS).read_text("utf-8"))
    (folder / SETTINGS).write_text(f"sharing_from = {DAY}\n{settings}", "utf-8")
    (parent / "members.csv").write_text(
        "Name,metering point,direction,from\n"
        f"Ruth,load_ruth,consumption,{DAY}\nSilas,pv_silas,generation,{DAY}\n"
    )
    rows = "".join(f"{DAY} {hour:02}:00,6,{5 * (8 <= hour < 16)}\n" for hour in range(24))
    (parent / "day.csv").write_text(f"start,load_ruth,pv_silas\n{rows}")
    return folder


@pytest.mark.parametrize("engine", ["pbft", "cometbft"])
def test_steps_that_lose_the_quorum_take_effect_once(tmp_path, engine, request):
    if engine == "cometbft":
        request.getfixturevalue("cometbft")
    folder = found(tmp_path, engine)
    community, partners = Community(folder), sorted(tmp_path.glob("office-validators/*"))

    def fail(action, request_id=""):
        with pytest.raises(InputError) as caught:
            community.apply(action, request_id=request_id)
        return caught.value.problems[0].code or str(caught.value)

    def repeat(action):
        try:
            community.apply(action)  # It races with the transactions of the first attempt.
        except outages.NodeDownError as error:
            assert error.problems[0].code == "ledger_changed"  # noqa: PT017 - either may win
            community.apply(action)

    def signal_partners(number):
        for home in partners[1:]:
            processes.send_signal(home.name, number)

    def is_ready():
        state = request_node_state(folder)
        return state and state.is_well

    @contextmanager
    def freeze_partners_at_next_write():
        async def freeze_and_submit(*arguments):
            signal_partners(signal.SIGSTOP)
            patch.setattr(outages, "QUORUM_S", 0)
            return await submit(*arguments)

        submit = Submitter.submit
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(Submitter, "submit", freeze_and_submit)
            yield
        signal_partners(signal.SIGCONT)

    with closing(Processes(tmp_path)) as processes:
        for home in (folder, *partners):
            processes.start(home.name, "node", home)
        processes.wait_until(is_ready)
        for action in (
            ImportMembers(tmp_path / "members.csv"),
            ImportReadings([tmp_path / "day.csv"], settings={"unit": "kwh"}),
            ClosePeriod(f"{DAY:%Y-%m}"),
        ):
            with freeze_partners_at_next_write():
                assert fail(action) == "commit_pending"
                assert fail(action) == "no_quorum"
            repeat(action)
        invoices = community.list_invoices()
        assert sorted(row.name for row in invoices) == ["Ruth", "Silas"]
        [invoice] = (row for row in invoices if row.name == "Ruth")
        payment = RecordCashPayment(invoice.number, 100, invoice.day)
        with freeze_partners_at_next_write():
            findings = community.apply(payment, request_id="cash").findings
        assert "ledger_behind" in {finding.code for finding in findings}
        assert community.apply(payment, request_id="cash").is_repeated
        repeat(BookPayments())
    office = Office.open(folder)
    assert community.summarize_money("m1").owed_cents == invoice.open_cents - 100 > 0
    account = office.value(account_key("m1"), Account)
    # In the afternoon, the member's agent has already reserved money for tomorrow's orders.
    balance_nano = account.available_nano + account.escrow_nano
    assert balance_nano == (100 - invoice.open_cents) * NANO_PER_CENT
    assert [len(office.entries.issued), list_unrecorded(office)] == [2, []]
    run("ledger", "audit", folder)
