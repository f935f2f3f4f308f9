"""The audit names what one key has booked under rules 6, and the limit prevents under rules 7."""

import json
import re

import pytest
from tests.support.consortium import found_consortium
from tests.support.trading_community import TABLE, admit, day_file, run
from tests.unit.community.governance.test_fees import DAY, PERIOD, configure

from gridpact.community.actions import founding
from gridpact.community.office import KEY, LEDGER, MARKET, OFFICE, Office, Task
from gridpact.core.errors import InputError
from gridpact.core.model import Verdict
from gridpact.ledger.days.types import Charge, Issued, IssuedDocument, IssueDocuments, SettleDay
from gridpact.ledger.kernel import Account, account_key
from gridpact.ledger.rules.transactions import Barrier, Deposit, Kind, MoneyPayload
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.duty_key import DUTY_KEY
from gridpact.node.signer.keyfile import unlock_with
from gridpact.node.verification.unusual_bookings import BookingSearch
from gridpact.operations.view import read_ledger

UNIT = 10**9


def found(parent, monkeypatch, rules):
    monkeypatch.setattr(founding, "RULES_VERSION", rules)
    folder = found_consortium(parent)
    admit(folder)
    return folder


def submit(folder, kind, body, payload=None, sender=OFFICE):
    key = unlock_with(folder / (KEY if sender == OFFICE else DUTY_KEY))
    written = TransactionRequest(Author(sender, key.sign), kind, body, payload)
    assert send(folder / LEDGER, [written]) == [Verdict.ACCEPTED]


def pass_barrier(folder):
    with read_ledger(folder / LEDGER) as view:
        number = view.phase + 1
    submit(folder, Kind.BARRIER, Barrier(number))


def pay_out(folder, member, units):
    submit(folder, Kind.PAYOUT, Deposit(member, 0), MoneyPayload(units * UNIT, ""))


def issue(folder, member, units, sender=OFFICE):
    amount = -units * UNIT
    issued = Issued(1, [Charge("VAT", amount)], [IssuedDocument(bytes(32), amount)])
    submit(folder, Kind.ISSUE_DOCUMENTS, IssueDocuments(MARKET, member, "x", 1, 0), issued, sender)


def test_the_audit_names_a_large_payout_and_a_node_s_document(tmp_path, monkeypatch):
    folder = found(tmp_path, monkeypatch, 6)
    pay_out(folder, "m2", 1_000_000)
    pay_out(folder, "m3", 20)
    issue(folder, "m1", 5, sender="operator")
    with read_ledger(folder / LEDGER) as view:
        search = BookingSearch(view.genesis)
        assert search.update(view.store) == []
    pass_barrier(folder)
    listed = json.loads(run("ledger", "audit", folder / LEDGER, "--json"))["unusual_bookings"]
    assert [(item["member"], item["amount_nano"], item["reasons"]) for item in listed] == [
        ("m2", -1_000_000 * UNIT, ["above_limit"]),
        ("m1", -5 * UNIT, ["node_key"]),
    ]
    assert "2 unusual bookings" in run("ledger", "audit", folder / LEDGER)
    with read_ledger(folder / LEDGER) as view:
        assert [item.member for item in search.update(view.store)] == ["m2", "m1"]
        assert len(search.update(view.store)) == 2


@pytest.mark.parametrize("book", [pay_out, issue])
def test_rules_7_reject_it_and_leave_nothing_to_name(tmp_path, monkeypatch, book):
    folder = found(tmp_path, monkeypatch, 7)
    book(folder, "m2", 251)
    pass_barrier(folder)
    with read_ledger(folder / LEDGER) as view:
        assert view.get(account_key("m2"), Account).available_nano == 0
        assert BookingSearch(view.genesis).update(view.store) == []


def test_a_shared_day_has_a_bounded_price_and_the_audit_names_its_absurd_readings(tmp_path):
    folder = found_consortium(tmp_path)
    configure(folder, {("sharing_from",): DAY})
    addresses = TABLE.replace("(kWp)\n", "(kWp);Straße;Ort\n").replace(";\n", ";;Weg 1;Linz\n")
    admit(folder, addresses.replace(";5\n", ";5;Weg 2;Linz\n"))
    path = day_file(tmp_path, DAY)
    header, *rows = path.read_text("utf-8").splitlines()
    rows = [re.sub(r";([12]),000", rf";\g<1>0000{n % 7},5", row) for n, row in enumerate(rows)]
    path.write_text("\n".join([header, *rows]), "utf-8")
    run(
        "community",
        "import",
        folder,
        path,
        "--set",
        "unit=kwh",
        "--set",
        "highest_w=900000000",
        "--accept=unusual_amount",
    )
    office, dear = Office.open(folder), SettleDay(MARKET, str(DAY), PERIOD, 10**7, 10**7, 0, 0)
    with pytest.raises(InputError, match="price out of band"):
        office.write([Task(Kind.SETTLE_DAY, dear, None, "day")], unlock_with(folder / KEY))
    run("community", "close", folder, PERIOD)
    with read_ledger(folder / LEDGER) as view:
        bookings = BookingSearch(view.genesis).update(view.store)
    assert [item.reasons for item in bookings] == [["large_bill"]] * 3
