"""Requests for erasure, and their confirmations."""

import pytest
from tests.support.erasure_cases import confirm, request, world

from gridpact.core.model import Verdict
from gridpact.ledger.accounts.erasures import ErasureRequest, erasure_key


def test_a_request_records_its_block_and_collects_confirmations():
    bench = world()
    height = bench.application.height
    bench.accept(confirm(bench, "val-1", "ann"), time_s=60)
    stored = bench.application.state.entries[erasure_key("ann")].value
    assert stored == ErasureRequest(height, 50, ["val-1", "val-2"])


@pytest.mark.parametrize("member", ["cy", "nobody"])
def test_only_a_closed_account_can_be_erased(member):
    bench = world()
    bench.refuse(request(bench, member), Verdict.ACCOUNT_OPEN)


@pytest.mark.parametrize("write", ["deposit", "withdraw", "reading"])
def test_no_block_takes_a_payload_about_an_erased_member(write):
    def check(member):
        bench = world()
        signed = getattr(bench, write)(member, *([] if write == "reading" else [1]))
        return bench.application.check_tx(bench.candidate(*signed))

    assert (check("ann"), check("bob")) == (Verdict.MEMBER_ERASED, Verdict.ACCEPTED)
