"""A request id is recognised in later releases, whatever fields its action gains."""

from dataclasses import dataclass, field
from datetime import date
from shutil import copytree

import pytest
from tests.support.clock import move_clock
from tests.support.questions import AnsweringCommunity
from tests.support.sepa_office import TABLE, build_office, close_month

from gridpact.apps.api.request_values import build_request
from gridpact.community.actions.payments import bank
from gridpact.community.actions.requests import Request

TODAY = date(2026, 7, 20)
PAYMENT = "2026-0003", 10, TODAY
STORED_BY_0_7 = "ed1fb45fc216ec6d6c643099079e05f30ce0d48d8458c1db8cb7c12883e17edf"
"""The fingerprint that release 0.7.0 computes for this payment with the id "receipt 7"."""


@dataclass(frozen=True)
class RecordCashPayment(bank.RecordCashPayment):
    """The action as a later release may have it."""

    till: str = ""
    tags: list[str] = field(default_factory=list)


@pytest.fixture(scope="module")
def billed(tmp_path_factory):
    office = build_office(tmp_path_factory.mktemp("june"), TABLE.replace("M-3;11.01.2026", ";"))
    close_month(office, 6)
    return office.folder


@pytest.mark.parametrize("is_old", [False, True])
def test_an_id_is_recognised_after_its_action_has_gained_fields(
    billed, tmp_path, monkeypatch, is_old
):
    move_clock(TODAY)
    community = AnsweringCommunity(copytree(billed, tmp_path / "c"), author="script")
    with monkeypatch.context() as patch:
        if is_old:
            patch.setattr(Request, "fingerprint", STORED_BY_0_7)
        community.apply(bank.RecordCashPayment(*PAYMENT), request_id="receipt 7")

    for action in (bank.RecordCashPayment(*PAYMENT), RecordCashPayment(*PAYMENT)):
        assert community.apply(action, request_id="receipt 7").is_repeated
    other = RecordCashPayment(*PAYMENT, till="hall")
    assert not community.apply(other, request_id="receipt 7", accept=["cash_repeated"]).is_repeated
    assert [row.open_cents for row in community.list_invoices() if row.number == PAYMENT[0]] == [76]


def test_only_equal_actions_have_one_fingerprint():
    actions = [
        RecordCashPayment(*PAYMENT),
        RecordCashPayment(*PAYMENT, text="hall"),
        RecordCashPayment(*PAYMENT, till="hall"),
        RecordCashPayment(*PAYMENT, tags=["a", "b"]),
        RecordCashPayment(*PAYMENT, tags=["b", "a"]),
        bank.WriteOff(["2026-0003"]),
        bank.ConfirmRefunds(["2026-0003"]),
    ]
    requests = [build_request(action, "script", "July") for action in actions]
    for request in requests:
        assert [other for other in requests if request.has_fingerprint(other.fingerprint)] == [
            request
        ]
